extensions:
  file_storage: {directory: /var/lib/otelcol/queue, create_directory: true}
exporters:
  otlp:
    sending_queue:
      storage: file_storage
      sizer: bytes
      queue_size: 500000000  # well below the free disk space
      batch: {sizer: bytes, min_size: 1000000, max_size: 3145728}
    retry_on_failure: {max_elapsed_time: 0}
service:
  extensions: [file_storage]
  pipelines:
    traces:
      processors: [memory_limiter]
