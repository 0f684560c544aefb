"""One process of the shop. It runs until its standard input is closed."""

import os
from importlib import import_module

from examples.shop.services import clock

clock.install()  # before the SDK is imported, which binds `time.time_ns`
import_module("examples.shop.services.telemetry").install()
service = import_module(f"examples.shop.services.{os.environ['OTEL_SERVICE_NAME']}")
import_module("examples.shop.services.network").exchange_ports()
service.main()
