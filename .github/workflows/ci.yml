name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  stage:
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, workflows, unit, integration, credentials, wheel, demo]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # the lint compares the list of dense code with its first version
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - uses: mamba-org/setup-micromamba@v2 # for other Pythons, Jaeger and the linters of workflows
      - name: Install the servers that tests of stores start
        if: matrix.stage == 'integration'
        run: sudo apt-get -q update && sudo apt-get -qy install postgresql redis-server mariadb-server-core
      - run: .ci/run ${{ matrix.stage }}
