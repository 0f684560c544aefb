package spanproof.extension;

import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.data.DelegatingSpanData;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Marks the first request of each route after a start, which loads classes and is slow for that.
 *
 * <p>A request has its route only at its end, so this stands before the agent's exporter.
 */
final class FirstRequests implements SpanExporter {
  private static final int SEEN_MAX = 100_000;

  private final SpanExporter exporter;
  private final Set<String> seen = new HashSet<>(); // each start, alone and with its routes

  FirstRequests(SpanExporter exporter) {
    this.exporter = exporter;
  }

  @Override
  public CompletableResultCode export(Collection<SpanData> spans) {
    List<SpanData> marked = new ArrayList<>(spans);
    marked.replaceAll(span -> isRequest(span) ? mark(span) : span);
    return exporter.export(marked);
  }

  private static boolean isRequest(SpanData span) {
    return span.getKind() == SpanKind.SERVER || span.getKind() == SpanKind.CONSUMER;
  }

  private synchronized SpanData mark(SpanData request) {
    String start = request.getAttributes().get(Starts.STARTED);
    if (start == null || seen.size() > SEEN_MAX || !seen.add(start + request.getName())) {
      return request;
    }
    String kind = seen.add(start) ? "process" : "route";
    Attributes attributes =
        request.getAttributes().toBuilder().put("spanproof.request.first_of", kind).build();
    return new DelegatingSpanData(request) {
      @Override
      public Attributes getAttributes() {
        return attributes;
      }

      @Override
      public int getTotalAttributeCount() {
        return request.getTotalAttributeCount() + 1;
      }
    };
  }

  @Override
  public CompletableResultCode flush() {
    return exporter.flush();
  }

  @Override
  public CompletableResultCode shutdown() {
    return exporter.shutdown();
  }
}
