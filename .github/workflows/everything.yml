name: Everything

# CI reruns only the kernels that changed since the last release. This reruns all of them.
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  everything:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - name: Install the servers that tests of stores start
        run: sudo apt-get -q update && sudo apt-get -qy install postgresql redis-server mariadb-server-core
      - run: .ci/run --all
