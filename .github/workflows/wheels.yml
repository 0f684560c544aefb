# One wheel a platform, kept as artifacts of the run. Settings: [tool.cibuildwheel] in pyproject.toml.
# Each wheel is installed, and runs tests/platforms on its own system.
name: Wheels

on:
  push:
    tags: ["v*"]
  schedule:
    - cron: "17 3 * * 2"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  wheel:
    strategy:
      fail-fast: false
      matrix:
        # manylinux x86-64 and aarch64, macOS on Arm, Windows x86-64
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: pypa/cibuildwheel@v4.2.0
      - uses: actions/upload-artifact@v6
        with:
          name: wheel-${{ matrix.runner }}
          path: wheelhouse/*.whl
          if-no-files-found: error
