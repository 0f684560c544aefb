name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # to see what changed
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - uses: mamba-org/setup-micromamba@v2 # for other Pythons, Jaeger and the linters of workflows
      - name: Install the servers that tests of stores start
        run: sudo apt-get -q update && sudo apt-get -qy install postgresql redis-server mariadb-server-core
      - run: .ci/run
        env:
          SPANPROOF_CI_BASE: ${{ github.event.pull_request.base.sha }}
