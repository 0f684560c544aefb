package spanproof.starter;

import java.lang.instrument.Instrumentation;

/**
 * Leads from an instrumented method to the extension.
 *
 * <p>The application's classes cannot see those of the extension, but both see the boot class path.
 * A hook that fails is switched off, and the application never gets its exception.
 */
public final class Hooks {
  /** What runs around a method. `self` is null in a static one, `argument` is its first one. */
  public interface Hook {
    /** Returns what `exit` gets as `entered`. With null, `exit` is not called. */
    Object enter(Object self, Object argument, String method) throws Exception;

    /** `outcome` is the result, or what the method has thrown. */
    default void exit(Object entered, Object outcome) throws Exception {}
  }

  /** The starter's, which lets the extension read what the JDK's modules hide. */
  public static volatile Instrumentation instrumentation;

  private static final Hook[] hooks = new Hook[64];
  private static final String[] subjects = new String[hooks.length];
  private static int count;

  private Hooks() {}

  /** Returns its number. All are added before the application starts. */
  public static synchronized int add(String subject, Hook hook) {
    hooks[count] = hook;
    subjects[count] = subject;
    return count++;
  }

  public static Object enter(int number, Object self, Object argument, String method) {
    try {
      return subjects[number] == null ? null : hooks[number].enter(self, argument, method);
    } catch (Exception | LinkageError error) {
      switchOff(number, error);
      return null;
    }
  }

  /** A hook that is switched off still ends what it has begun. */
  public static void exit(int number, Object entered, Object outcome) {
    try {
      hooks[number].exit(entered, outcome);
    } catch (Exception | LinkageError error) {
      switchOff(number, error);
    }
  }

  private static synchronized void switchOff(int number, Throwable error) {
    if (subjects[number] != null) {
      reportFailure(subjects[number], error);
      subjects[number] = null;
    }
  }

  /** The error's text is left out, since it may quote the user's data. */
  public static void reportFailure(String subject, Throwable error) {
    String cause = error.getClass().getSimpleName();
    Notices.reportUnseen(
        "the hook for " + subject + " failed and was switched off (" + cause + ")");
  }
}
