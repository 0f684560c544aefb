"""OpenTelemetry's OTLP, as protobuf and JSON, to which other trace formats are converted."""
