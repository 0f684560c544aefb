# `dev --races` from macOS or Windows. See docs/races-in-a-container.md.
#
#   docker compose run --rm --service-ports app
#
# Add no `platform:`. A replay cannot be confined under emulation.
services:
  app:
    build:
      context: .
      additional_contexts:
        spanproof: ../.. # your clone of spanproof
    # --insecure: the page has no password. Keep its port on 127.0.0.1, as below.
    command: >-
      spanproof dev --races --http 0.0.0.0:23000 --insecure --
      flask --app website run --reload --host 0.0.0.0 --port 8000
    environment:
      DATABASE_URL: postgresql+psycopg://app:only-for-development@db/app
      SPANPROOF_RACE_HOSTS: db # replays may make their copies there
    ports:
      - 127.0.0.1:8000:8000 # the application
      - 127.0.0.1:23000:23000 # the page of `dev`
    volumes:
      - .:/app
    init: true # it passes signals on, and collects the processes of replays
    stop_grace_period: 2m # `dev` finishes its replays, and drops their copies
    depends_on:
      db:
        condition: service_healthy

  db:
    image: docker.io/library/postgres:17
    environment:
      POSTGRES_USER: app
      POSTGRES_PASSWORD: only-for-development
      POSTGRES_DB: app
    healthcheck: # by TCP, since the server that prepares the database has only a socket
      test: [CMD, pg_isready, --host=127.0.0.1, --username=app]
      interval: 2s
      retries: 30
