"""A plugin for pytest that prepares Django's database."""

import django
from django.test.utils import setup_databases, setup_test_environment


def pytest_configure():
    django.setup()
    setup_test_environment()
    setup_databases(0, interactive=False)
