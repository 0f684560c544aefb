package spanproof.extension;

import static io.opentelemetry.api.common.AttributeKey.stringKey;

import io.opentelemetry.api.GlobalOpenTelemetry;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.opentelemetry.sdk.autoconfigure.spi.AutoConfigurationCustomizer;
import io.opentelemetry.sdk.autoconfigure.spi.AutoConfigurationCustomizerProvider;
import io.opentelemetry.sdk.common.Clock;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import io.opentelemetry.sdk.trace.ReadableSpan;
import io.opentelemetry.sdk.trace.SpanProcessor;
import io.opentelemetry.sdk.trace.internal.ExtendedSpanProcessor;
import spanproof.starter.Hooks;

/**
 * The extension of OpenTelemetry's agent. It adds facts to each span.
 *
 * <pre>
 * Stacks, Frames, Loops    the application's lines, and the library that they call
 * Relations, Step          what Hibernate loads, and the query that selected its owners
 * Transactions, Pools      the connection of a statement, its transactions, and who holds it
 * Batches                  the size of a batch
 * Starts, Tests            the start or the test during which a request or a job began
 * Bodies                   a hash of a request's body
 * Runners, Call            a span around code that runs outside any request
 * Delays                   the time that a busy machine takes
 * </pre>
 *
 * <p>It judges nothing, and keeps what it knows out of baggage, which would leave the process.
 * vocabulary/calls.py lists the attributes.
 */
public final class Recorder implements AutoConfigurationCustomizerProvider, ExtendedSpanProcessor {
  private static final String SCOPE = "spanproof.java";
  private static final AttributeKey<String> SYSTEM = stringKey("db.system.name");
  private static final AttributeKey<String> OLD_SYSTEM = stringKey("db.system");

  private volatile boolean isOff;

  @Override
  public void customize(AutoConfigurationCustomizer customizer) {
    customizer.addTracerProviderCustomizer((provider, settings) -> provider.addSpanProcessor(this));
    customizer.addSpanProcessorCustomizer(
        (exporting, settings) -> SpanProcessor.composite(new Runners.Ending(), exporting));
  }

  @Override
  public void onStart(Context parent, ReadWriteSpan span) {
    try {
      if (!isOff) {
        describe(parent, span);
      }
    } catch (RuntimeException | LinkageError error) {
      switchOff(error);
    }
  }

  /** Only now does a request have its route. */
  @Override
  public void onEnding(ReadWriteSpan span) {
    try {
      if (!isOff) {
        Delays.noteEnd(span, span.getKind() == SpanKind.CLIENT);
        Starts.markFirst(span);
      }
    } catch (RuntimeException | LinkageError error) {
      switchOff(error);
    }
  }

  private void switchOff(Throwable error) {
    isOff = true;
    Hooks.reportFailure("the lines of Java", error);
  }

  private static void describe(Context parent, ReadWriteSpan span) {
    Call.noteChild(parent);
    SpanContext above = span.getParentSpanContext();
    boolean isRoot = !above.isValid() || above.isRemote();
    if (span.getInstrumentationScopeInfo().getName().equals(SCOPE) && !isRoot) {
      return; // it is written afterwards
    }
    Delays.noteStart(span, isRoot);
    if (isRoot) {
      Starts.describe(span);
      Tests.describe(span, span.getKind());
    }
    boolean isCall = span.getKind() == SpanKind.CLIENT || span.getKind() == SpanKind.PRODUCER;
    if (!isCall) {
      return;
    }
    if (span.getAttribute(OLD_SYSTEM) == null && span.getAttribute(SYSTEM) == null) {
      Stacks.read().describe(span, null);
      return;
    }
    Relations.describe(span);
    Transactions.noteQuery(parent, span);
    Pools.noteQuery(span);
    Tests.describeQuery(span);
  }

  static SpanBuilder buildSpan(String name, Context parent) {
    return Own.TRACER.spanBuilder(name).setParent(parent);
  }

  /** It is loaded at its first use, when the SDK is complete. */
  private static final class Own {
    static final Tracer TRACER = GlobalOpenTelemetry.getTracer(SCOPE);
  }

  /**
   * Returns the time in ns since the epoch, by the clock of this span's trace.
   *
   * <p>The SDK reads the wall clock only at the root of a trace (`AnchoredClock`), and a time from
   * any other clock could put a span on the wrong side of its neighbor.
   */
  static long readClock(Object span) {
    if (span instanceof ReadableSpan && !((ReadableSpan) span).hasEnded()) {
      ReadableSpan running = (ReadableSpan) span;
      return running.toSpanData().getStartEpochNanos() + running.getLatencyNanos();
    }
    return Clock.getDefault().now();
  }

  @Override
  public CompletableResultCode shutdown() {
    Tests.reportUnknownTests();
    return CompletableResultCode.ofSuccess();
  }

  @Override
  public boolean isStartRequired() {
    return true;
  }

  @Override
  public boolean isOnEndingRequired() {
    return true;
  }

  @Override
  public void onEnd(ReadableSpan span) {}

  @Override
  public boolean isEndRequired() {
    return false;
  }
}
