"""The shop's processes, and what they share: `clock`, `telemetry`, `network` and `database`."""
