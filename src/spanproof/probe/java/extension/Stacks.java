package spanproof.extension;

import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import spanproof.starter.Hooks;

/**
 * Remembers the frames of each stack, since a walk takes longer than a quick query.
 *
 * <p>HotSpot fills in a `Throwable` many times faster, as nested arrays with the class, the method
 * and the position of each frame. They are only compared, so their layout does not matter. On any
 * other JVM, each stack is walked. Source: OpenJDK 11 to 25, `BacktraceBuilder` in javaClasses.cpp.
 */
final class Stacks {
  private static final int KNOWN_MAX = 4096;
  private static final Field BACKTRACE = findBacktrace();
  private static final Map<Backtrace, Frames> known = new ConcurrentHashMap<>();

  private Stacks() {}

  /** Returns null if there is none. Only this extension gets access, and not the application. */
  private static Field findBacktrace() {
    try {
      Map<String, Set<Module>> opens = Map.of("java.lang", Set.of(Stacks.class.getModule()));
      Hooks.instrumentation.redefineModule(
          Throwable.class.getModule(), Set.of(), Map.of(), opens, Set.of(), Map.of());
      Field field = Throwable.class.getDeclaredField("backtrace");
      field.setAccessible(true);
      return field;
    } catch (NoSuchFieldException | RuntimeException absent) {
      return null;
    }
  }

  static Frames read() {
    Object arrays = readBacktrace();
    if (!(arrays instanceof Object[])) {
      return Frames.read();
    }
    Backtrace backtrace = new Backtrace((Object[]) arrays);
    Frames frames = known.get(backtrace);
    if (frames == null) {
      if (known.size() >= KNOWN_MAX) {
        forget();
      }
      known.put(backtrace, frames = Frames.read());
    }
    return frames;
  }

  private static Object readBacktrace() {
    try {
      return BACKTRACE == null ? null : BACKTRACE.get(new Throwable());
    } catch (IllegalAccessException closed) {
      return null;
    }
  }

  /** A backtrace keeps its classes alive, and DevTools replace those. */
  static void forget() {
    known.clear();
  }

  private static final class Backtrace {
    private final Object[] arrays;
    private final int hash;

    Backtrace(Object[] arrays) {
      this.arrays = arrays;
      this.hash = hashPositions(arrays);
    }

    /** The hash of a class is a native call, and the positions tell most stacks apart. */
    private static int hashPositions(Object[] arrays) {
      int hash = 0;
      for (int nth = 0; nth < arrays.length && !(arrays[nth] instanceof Class); nth++) {
        if (arrays[nth] instanceof int[]) {
          hash = 31 * hash + Arrays.hashCode((int[]) arrays[nth]);
        } else if (arrays[nth] instanceof Object[]) {
          hash = 31 * hash + hashPositions((Object[]) arrays[nth]);
        }
      }
      return hash;
    }

    @Override
    public int hashCode() {
      return hash;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Backtrace && Arrays.deepEquals(arrays, ((Backtrace) other).arrays);
    }
  }
}
