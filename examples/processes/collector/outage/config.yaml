# A Collector v0.165.0 ran with this file while its backend was away for some seconds.
# collector.log and metrics.txt are what it wrote; the queue and the retries are small on purpose.
receivers:
  otlp:
    protocols:
      http: {endpoint: 127.0.0.1:24318}
processors:
  filter/health:
    traces:
      span: ['name == "GET /health"']
  batch:
exporters:
  otlp_http:
    endpoint: http://127.0.0.1:24319
    sending_queue: {queue_size: 2, num_consumers: 1}
    retry_on_failure: {initial_interval: 2s, max_interval: 2s, max_elapsed_time: 4s}
service:
  telemetry:
    logs: {disable_stacktrace: true}
    metrics:
      readers: [pull: {exporter: {prometheus: {host: 127.0.0.1, port: 28888}}}]
  pipelines:
    traces:
      receivers: [otlp]
      processors: [filter/health, batch]
      exporters: [otlp_http]
