"""Prepares an installed pretix for `large_races.py`: its tables, an organizer and an API token.

    python pretix_project.py TOKEN

It is configured by the environment. The tables are made from the models, since the migrations
take minutes.
"""

import os
import sys

import django
from django.conf import settings
from django.core.management import call_command

os.environ["DJANGO_SETTINGS_MODULE"] = "pretix.settings"


class _NoMigrations(dict):
    def __contains__(self, _label: object) -> bool:
        return True

    def __missing__(self, _label: str) -> None:
        return None


def prepare(token: str) -> None:
    settings.MIGRATION_MODULES = _NoMigrations()
    django.setup()
    from django.db import connection
    from pretix.base.models import Organizer
    from pretix.base.settings import GlobalSettingsObject

    with connection.cursor() as cursor:
        cursor.execute("CREATE EXTENSION IF NOT EXISTS pg_trgm")
    call_command("migrate", run_syncdb=True, verbosity=0)
    GlobalSettingsObject().settings.update_check_perform = False
    organizer = Organizer.objects.create(name="Hall", slug="hall")
    team = organizer.teams.create(
        name="All", all_events=True, all_event_permissions=True, all_organizer_permissions=True
    )
    team.tokens.create(name="benchmark", token=token)


if __name__ == "__main__":
    prepare(sys.argv[1])
