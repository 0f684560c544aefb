package spanproof.extension;

import static net.bytebuddy.matcher.ElementMatchers.isAnnotatedWith;
import static net.bytebuddy.matcher.ElementMatchers.isEnum;
import static net.bytebuddy.matcher.ElementMatchers.isPrivate;
import static net.bytebuddy.matcher.ElementMatchers.isRecord;
import static net.bytebuddy.matcher.ElementMatchers.isSynthetic;
import static net.bytebuddy.matcher.ElementMatchers.nameContains;
import static net.bytebuddy.matcher.ElementMatchers.nameMatches;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.not;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import java.lang.reflect.Method;
import java.util.regex.Pattern;
import net.bytebuddy.description.method.MethodDescription;
import net.bytebuddy.description.type.TypeDescription;
import net.bytebuddy.matcher.ElementMatcher;
import spanproof.starter.Hooks;
import spanproof.starter.Notices;

/**
 * Names the running test, and gives a span to each method of the application that it calls.
 *
 * <p>Without that span, each query would be a trace of its own. One span for the whole test would
 * make the test's loops look like the application's. Only a JVM that runs tests gets these hooks.
 */
final class Tests {
  static final String TRANSACTIONS =
      "org.springframework.transaction.interceptor.TransactionAspectSupport";

  private static final String SUBJECT = "tests in Java";
  static final boolean RUNS_TESTS =
      Pattern.compile(
              "surefirebooter|surefire\\.booter|GradleWorkerMain|org\\.(?:junit|testng)\\.|junit-platform")
          .matcher(System.getProperty("sun.java.command", ""))
          .find();
  private static final String ANNOTATION = "org\\.(?:junit|testng)\\..*Test(?:Template|Factory)?";
  private static final String LAMBDA = "lambda$";
  private static final String DATA = "\\w+\\.persistence\\.(?:Entity|Embeddable|MappedSuperclass)";

  private static final ThreadLocal<String> OWN_TEST = new ThreadLocal<>();
  private static volatile String lastTest; // for the threads of a server that the test calls
  private static final ThreadLocal<Boolean> OWN_TRANSACTION = new ThreadLocal<>();
  private static final ThreadLocal<Boolean> IS_FLUSHING = new ThreadLocal<>();
  private static volatile boolean hasRun; // a test
  private static volatile boolean hasWork; // outside tests and requests

  private Tests() {}

  static void addHooks(Instrumenter instrumenter) {
    if (!RUNS_TESTS) {
      return;
    }
    instrumenter.hook(
        SUBJECT, type -> Sources.exists(type.getName(), true), Tests::isTest, new Running());
    ElementMatcher.Junction<TypeDescription> generated = nameContains("$$");
    ElementMatcher<TypeDescription> passive =
        generated
            .or(nameContains("$Mockito"))
            .or(nameContains("$Hibernate"))
            .or(isEnum())
            .or(isRecord())
            .or(isAnnotatedWith(nameMatches(DATA)));
    instrumenter.hook(
        SUBJECT,
        type -> Sources.exists(type.getName(), false) && !passive.matches(type),
        not(isPrivate().or(isSynthetic())),
        new Calling());
    // A bean's proxy begins its transaction before the method, and writes only after it.
    instrumenter.hook(
        SUBJECT, named(TRANSACTIONS), named("invokeWithinTransaction"), new Calling());
    instrumenter.hook(
        SUBJECT, named(Transactions.OF_HIBERNATE), named("begin"), Tests::noteTransaction);
    instrumenter.hook(
        SUBJECT,
        named("org.hibernate.event.internal.AbstractFlushingEventListener"),
        named("performExecutions"),
        new Flushing());
  }

  /** The last one that begins outside any span is the test's, as with `@Transactional` on it. */
  private static Object noteTransaction(Object transaction, Object argument, String method) {
    OWN_TRANSACTION.set(Span.current().getSpanContext().isValid() ? null : true);
    return null;
  }

  private static final class Flushing implements Hooks.Hook {
    @Override
    public Object enter(Object listener, Object session, String method) {
      IS_FLUSHING.set(true);
      return listener;
    }

    @Override
    public void exit(Object listener, Object outcome) {
      IS_FLUSHING.remove();
    }
  }

  private static boolean isTest(MethodDescription method) {
    ElementMatcher.Junction<TypeDescription> ofTest = nameMatches(ANNOTATION);
    if (!method.getName().startsWith(LAMBDA)) {
      return isAnnotatedWith(ofTest.or(isAnnotatedWith(ofTest))).matches(method);
    }
    // It may run later or on another thread, as a dynamic test does, or under a timeout.
    var siblings = method.getDeclaringType().getDeclaredMethods();
    return siblings.filter(named(dropLambda(method.getName()))).stream().anyMatch(Tests::isTest);
  }

  /** Turns `lambda$counts$0` into `counts`. */
  private static String dropLambda(String method) {
    return method.startsWith(LAMBDA) ? method.split("\\$")[1] : method;
  }

  /** For the first span of a request or a job in this process. */
  static void describe(Span span, SpanKind kind) {
    boolean isRequest = kind == SpanKind.SERVER || kind == SpanKind.CONSUMER;
    String test = OWN_TEST.get() == null && isRequest ? lastTest : OWN_TEST.get();
    if (test != null) {
      span.setAttribute("test.case.name", test);
    } else if (RUNS_TESTS && lastTest == null && !isRequest) {
      span.setAttribute(Starts.START_UP, true); // a fixture
      hasWork = true;
    }
  }

  /** In a test's own transaction, the application's first query flushes what the test has saved. */
  static void describeQuery(Span query) {
    if (RUNS_TESTS && IS_FLUSHING.get() != null && OWN_TRANSACTION.get() != null) {
      query.setAttribute(Frames.IS_TEST, true);
    }
  }

  /** At the end of the JVM. */
  static void reportUnknownTests() {
    if (hasWork && !hasRun) {
      Notices.reportUnseen(
          "tests without an annotation such as @Test have run, and the methods that they call"
              + " were not checked");
    }
  }

  /** The name is that of `mvn -Dtest=…`. The class may have inherited the method. */
  private static final class Running implements Hooks.Hook {
    @Override
    public Object enter(Object test, Object argument, String method) {
      if (OWN_TEST.get() != null) {
        return null;
      }
      int dot = method.lastIndexOf('.');
      String type = test == null ? method.substring(0, dot) : test.getClass().getName();
      String name = type + "#" + dropLambda(method.substring(dot + 1));
      OWN_TEST.set(name);
      lastTest = name.equals(lastTest) ? lastTest : name; // its own thread ends it
      hasRun = true;
      return name;
    }

    @Override
    public void exit(Object name, Object outcome) {
      OWN_TEST.remove();
      lastTest = name == lastTest ? null : lastTest;
    }
  }

  private static final class Calling implements Hooks.Hook {
    @Override
    public Object enter(Object self, Object argument, String method) {
      if (OWN_TEST.get() == null || Span.current().getSpanContext().isValid()) {
        return null;
      }
      String name = method;
      if (method.startsWith(TRANSACTIONS)) {
        Class<?> bean = ((Method) argument).getDeclaringClass();
        if (!Sources.exists(bean.getName(), false)) {
          return null;
        }
        name = bean.getName() + "." + ((Method) argument).getName();
      }
      return new Call(name.substring(name.lastIndexOf('.', name.lastIndexOf('.') - 1) + 1));
    }

    @Override
    public void exit(Object call, Object outcome) {
      ((Call) call).finish();
    }
  }
}
