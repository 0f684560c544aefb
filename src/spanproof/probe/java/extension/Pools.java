package spanproof.extension;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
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
 * <p>Transactions do not show who holds a connection: open-session-in-view keeps it between them. A
 * pool waits at least 250 ms before it fails, so a much shorter use gets no span. Source: HikariCP
 * 6 and 7, `HikariConfig`, `HikariDataSource` and `ProxyConnection`.
 */
final class Pools {
  private static final long USE_MIN = MILLISECONDS.toNanos(100);
  private static final Notes<Use> held = new Notes<>();
  private static final ThreadLocal<Use[]> WITHOUT_QUERY = ThreadLocal.withInitial(() -> new Use[1]);

  /** Its times are those of `System.nanoTime`. */
  private static final class Use {
    final Span parent = Span.current();
    final long asked = System.nanoTime();
    long acquired;
    ReadableSpan firstQuery;

    Span begin(long offset) {
      return Recorder.buildSpan("connection", Context.root().with(parent))
          .setStartTimestamp(asked + offset, NANOSECONDS)
          .startSpan();
    }

    long findClockOffset() {
      return Recorder.readClock(parent) - System.nanoTime();
    }
  }

  private Pools() {}

  static void addHooks(Instrumenter to) {
    var taking = named("getConnection").and(takesNoArguments());
    to.hook("HikariCP", named("com.zaxxer.hikari.HikariDataSource"), taking::matches, new Taking());
    var connections = named("com.zaxxer.hikari.pool.ProxyConnection");
    to.hook("HikariCP", connections::matches, named("close"), Pools::noteReturn);
  }

  /** The span of a connection gets the line of its first query. */
  static void noteQuery(ReadableSpan query) {
    Use[] last = WITHOUT_QUERY.get();
    if (last[0] != null) {
      last[0].firstQuery = query;
      last[0] = null;
    }
  }

  private static final class Taking implements Hooks.Hook {
    @Override
    public Object enter(Object pool, Object argument, String method) {
      return Span.current().isRecording() ? new Use() : null;
    }

    @Override
    public void exit(Object entered, Object outcome) {
      Use use = (Use) entered;
      if (outcome instanceof Throwable) {
        Span span = use.begin(use.findClockOffset());
        Stacks.read().describe(span, null);
        span.setStatus(StatusCode.ERROR).recordException((Throwable) outcome).end();
      } else {
        use.acquired = System.nanoTime();
        held.add(outcome, WITHOUT_QUERY.get()[0] = use);
      }
    }
  }

  private static Object noteReturn(Object connection, Object argument, String method) {
    Use use = held.remove(connection);
    if (use != null && System.nanoTime() - use.asked >= USE_MIN) {
      long offset = use.findClockOffset();
      Span span = use.begin(offset).addEvent("acquired", use.acquired + offset, NANOSECONDS);
      if (use.firstQuery != null) {
        Frames.copyLine(use.firstQuery, span);
      }
      span.end(System.nanoTime() + offset, NANOSECONDS);
    }
    return null;
  }
}
