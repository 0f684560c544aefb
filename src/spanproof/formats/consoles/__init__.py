"""Spans as the SDKs hold and print them, and as the Collector's `debug` exporter does."""
