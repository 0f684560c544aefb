"""The components that the real Collector runs. The model of all others rests on their source."""

RELEASE = "0.165.0"
RUN = {
    "receiver": ["otlp"],
    "processor": ["batch", "filter", "memory_limiter", "queue_batch", "tail_sampling"],
    "connector": ["forward"],
    "exporter": ["debug", "file", "otlp_grpc", "otlp_http"],
    "extension": ["file_storage"],
}
