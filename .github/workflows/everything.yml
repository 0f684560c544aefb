name: Everything

# The stages of CI with many new examples, and the extended stages.
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stage:
    strategy:
      fail-fast: false
      matrix:
        stage: [
          lint, workflows, unit, integration, credentials, wheel, demo,
          analysis, theory, probe, server, runtime, pythons, site, sdk, interpreted, bounds,
          java, languages, collector, clusters, arm, wine,
        ]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - uses: mamba-org/setup-micromamba@v2 # for other Pythons, Jaeger and the linters of workflows
      - name: Install the servers that tests of stores start
        run: sudo apt-get -q update && sudo apt-get -qy install postgresql redis-server mariadb-server-core
      - run: .ci/run --all ${{ matrix.stage }}
