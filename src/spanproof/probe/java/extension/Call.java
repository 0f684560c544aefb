package spanproof.extension;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.ContextKey;
import io.opentelemetry.context.Scope;

/**
 * A span around a method of the application that runs outside any request.
 *
 * <p>Most make no query. Their span is never ended, and so never exported.
 */
final class Call {
  private static final ContextKey<Call> CURRENT = ContextKey.named("spanproof call");

  final Span span;
  private final Scope scope;
  private long end;
  private boolean hasChild;

  Call(String name) {
    span = Recorder.buildSpan(name, Context.current()).startSpan();
    scope = Context.current().with(span).with(CURRENT, this).makeCurrent();
  }

  static void noteChild(Context parent) {
    Call call = parent.get(CURRENT);
    if (call != null) {
      call.noteOwnChild();
    }
  }

  /** A task that it has started may make the first query after its end. */
  private synchronized void noteOwnChild() {
    hasChild = true;
    if (end > 0) {
      span.end(end, NANOSECONDS);
    }
  }

  /** On the thread that began it. */
  void finish() {
    scope.close();
    endSpan();
  }

  synchronized void endSpan() {
    if (hasChild) {
      span.end();
    } else {
      end = Recorder.readClock(span);
    }
  }
}
