package spanproof.extension;

import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.takesNoArguments;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.context.Context;
import io.opentelemetry.sdk.trace.ReadableSpan;
import spanproof.starter.Hooks;

/**
 * Writes a span `connection` from the wait for a connection of HikariCP until its return.
 *
 * <p>Transactions do not show who holds a connection: open-session-in-view keeps it between them.
 * Source: HikariCP 6 and 7, `HikariDataSource` and `ProxyConnection`.
 */
final class Pools {
  private static final Notes<Span> held = new Notes<>();
  private static final ThreadLocal<Span> UNUSED = new ThreadLocal<>();

  private Pools() {}

  static void addHooks(Instrumenter instrumenter) {
    instrumenter.hook(
        "HikariCP",
        named("com.zaxxer.hikari.HikariDataSource"),
        named("getConnection").and(takesNoArguments()),
        new Taking());
    instrumenter.hook(
        "HikariCP",
        named("com.zaxxer.hikari.pool.ProxyConnection"),
        named("close"),
        new Returning());
  }

  /** The span of a connection gets the line of its first query. */
  static void noteQuery(ReadableSpan query) {
    if (UNUSED.get() != null) {
      Frames.copyLine(query, UNUSED.get());
      UNUSED.set(null);
    }
  }

  private static final class Taking implements Hooks.Hook {
    @Override
    public Object enter(Object pool, Object argument, String method) {
      boolean isTraced = Span.current().isRecording();
      return isTraced ? Recorder.buildSpan("connection", Context.current()).startSpan() : null;
    }

    @Override
    public void exit(Object entered, Object outcome) {
      Span span = (Span) entered;
      if (outcome instanceof Throwable) {
        Stacks.read().describe(span, null);
        span.setStatus(StatusCode.ERROR).recordException((Throwable) outcome).end();
      } else {
        held.add(outcome, span.addEvent("acquired"));
        UNUSED.set(span);
      }
    }
  }

  private static final class Returning implements Hooks.Hook {
    @Override
    public Object enter(Object connection, Object argument, String method) {
      return held.remove(connection);
    }

    @Override
    public void exit(Object span, Object outcome) {
      ((Span) span).end();
    }
  }
}
