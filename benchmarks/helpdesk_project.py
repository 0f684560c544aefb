"""A minimal project around django-helpdesk, on SQLite, for `dev_races.py`.

python helpdesk_project.py prepare
python helpdesk_project.py runserver 127.0.0.1:8000 --noreload
"""

import gc
import sys
from pathlib import Path

import django
from django.conf import settings
from django.core.management import call_command, execute_from_command_line
from django.core.signals import request_started
from django.urls import include, path

CONTRIB = [
    "admin",
    "auth",
    "contenttypes",
    "humanize",
    "messages",
    "sessions",
    "sites",
    "staticfiles",
]

settings.configure(
    DEBUG=True,
    SECRET_KEY="only-for-this-benchmark",
    ALLOWED_HOSTS=["127.0.0.1", "localhost"],
    ROOT_URLCONF=__name__,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "helpdesk.sqlite3"}},
    INSTALLED_APPS=[*(f"django.contrib.{name}" for name in CONTRIB), "rest_framework", "helpdesk"],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[
        {
            "BACKEND": "django.template.backends.django.DjangoTemplates",
            "APP_DIRS": True,
            "OPTIONS": {
                "context_processors": [
                    "django.template.context_processors.request",
                    "django.contrib.auth.context_processors.auth",
                    "django.contrib.messages.context_processors.messages",
                ]
            },
        }
    ],
    SITE_ID=1,
    TIME_ZONE="UTC",
    STATIC_URL="/static/",
    MEDIA_ROOT=Path.cwd() / "media",
    LOGIN_URL="/login/",
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],  # A quick login.
    HELPDESK_TEAMS_MODE_ENABLED=False,  # Teams need another package.
    # Nothing leaves the process: mail stays in memory, and there are no webhooks.
    EMAIL_BACKEND="django.core.mail.backends.locmem.EmailBackend",
    HELPDESK_GET_NEW_TICKET_WEBHOOK_URLS=lambda: None,
    HELPDESK_GET_FOLLOWUP_WEBHOOK_URLS=lambda: None,
)
django.setup()

from django.contrib import admin  # noqa: E402
from django.contrib.auth.models import User  # noqa: E402
from helpdesk.models import ChecklistTemplate, KBCategory, KBItem, Queue, Ticket  # noqa: E402

urlpatterns = [path("admin/", admin.site.urls), path("", include("helpdesk.urls"))]


def prepare():
    """Migrate, and seed an empty database. The requests rely on ids that count from 1."""
    call_command("migrate", verbosity=0)
    if User.objects.exists():
        return
    User.objects.create_superuser("alice", "alice@example.org", "password")
    User.objects.create_user("bob", "bob@example.org", "password", is_staff=True)
    queue = Queue.objects.create(
        title="Support", slug="support", email_address="support@example.org"
    )
    for title in ("Printer jams", "Order toner", "Old monitor"):
        Ticket.objects.create(
            queue=queue,
            title=title,
            description="Please help.",
            submitter_email="carol@example.org",
        )
    ChecklistTemplate.objects.create(name="Repair", task_list=["Find the cause", "Test the repair"])
    category = KBCategory.objects.create(
        name="Office", title="Office", slug="office", description="Devices"
    )
    KBItem.objects.create(
        category=category, title="Paper", question="Where is paper?", answer="In the cellar."
    )


def collect_garbage(environ: dict[str, str], **_rest: object) -> None:
    """A full collection is the worst case after a fork, since it writes to the whole heap.

    Python starts about one in a run, each time in another request. Here it is always in the same.
    """
    gc.set_threshold(*gc.get_threshold()[:2], 10**9)
    if environ["PATH_INFO"].endswith("/hold/"):
        gc.collect()


if __name__ == "__main__":
    if sys.argv[1:] == ["prepare"]:
        prepare()
    else:
        request_started.connect(collect_garbage)
        execute_from_command_line()
