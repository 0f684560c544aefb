"""A small shop with faults that can be switched on, recorded by the OpenTelemetry SDKs."""
