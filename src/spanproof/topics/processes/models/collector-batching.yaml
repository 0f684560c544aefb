# A Collector with limiter, batch processor and exporter at their defaults.
# An outage loses data in three ways: the retries run out, batch cannot report a full queue, and a
# shutdown discards the queue.
#
# assert lost: [batch.crash, batch.queue_full, otlp.crash, otlp.permanent, otlp.retry_exhausted, otlp.shutdown]
# assert refused: [otlp.limiter]
# assert duplicates: false
# assert deadlock_free: true
# assert safe: false
receivers:
  otlp: {protocols: {grpc: {}}}
processors:
  memory_limiter: {check_interval: 1s, limit_percentage: 75}
  batch:
exporters:
  otlp: {endpoint: "store.example:4317"}
service:
  pipelines:
    traces: {receivers: [otlp], processors: [memory_limiter, batch], exporters: [otlp]}
