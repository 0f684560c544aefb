package spanproof.extension;

import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static net.bytebuddy.matcher.ElementMatchers.isStatic;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.not;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import spanproof.starter.Hooks;

/**
 * Records when the application last started, by which `dev` knows the edits that it has.
 *
 * <p>Spring Boot's DevTools start it again within one JVM, by calling its `main`. Source: Spring
 * Boot 3.5 and 4, `RestartLauncher`.
 */
final class Starts {
  static final String APPLICATION = "org.springframework.boot.SpringApplication";
  static final String START_UP = "spanproof.start_up";

  /** In ns since the epoch, as text, which serve/dev/restarts.py finds without decoding. */
  static final AttributeKey<String> STARTED = stringKey("spanproof.code.started");

  private static final ThreadLocal<Boolean> IS_STARTING = new ThreadLocal<>();
  private static final int SEEN_MAX = 100_000;

  /** Each start, alone and with its routes. */
  private static final Set<String> seen = ConcurrentHashMap.newKeySet();

  private static volatile String started = readClock();

  private Starts() {}

  static void addHooks(Instrumenter instrumenter) {
    instrumenter.hook(
        "Spring Boot", named(APPLICATION), named("run").and(not(isStatic())), new Run());
  }

  private static String readClock() {
    return System.currentTimeMillis() + "000000";
  }

  /** For the first span of a request or a job in this process. */
  static void describe(Span span) {
    span.setAttribute(STARTED, started);
    if (IS_STARTING.get() != null) {
      span.setAttribute(START_UP, true);
    }
  }

  /** The first request of each route loads classes, and is slow for that. */
  static void markFirst(ReadWriteSpan span) {
    boolean isRequest = span.getKind() == SpanKind.SERVER || span.getKind() == SpanKind.CONSUMER;
    String start = isRequest ? span.getAttribute(STARTED) : null;
    if (start != null && seen.size() < SEEN_MAX && seen.add(start + span.getName())) {
      span.setAttribute("spanproof.request.first_of", seen.add(start) ? "process" : "route");
    }
  }

  private static final class Run implements Hooks.Hook {
    @Override
    public Object enter(Object application, Object arguments, String method) {
      if (IS_STARTING.get() != null) {
        return null; // Spring Cloud runs a second one within the first
      }
      IS_STARTING.set(true);
      // Any other thread starts the code that this JVM has had all along.
      if (Thread.currentThread().getName().equals("restartedMain")) {
        started = readClock();
        Sources.forget();
        Stacks.forget();
      }
      return application;
    }

    @Override
    public void exit(Object application, Object outcome) {
      IS_STARTING.remove();
    }
  }
}
