"""Queries of the store: Jaeger's API v3, and the older API that Grafana's data source uses."""
