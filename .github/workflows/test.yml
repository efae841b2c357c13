name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    name: Linux, make ${{ matrix.targets }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        targets: [test, test-rest, docs]
    container:
      # tests/packages.txt names the packages of Debian 12.
      image: python:3.15-bookworm
      # Sandbox hosts are Linux namespaces, and their exited processes need an init to reap them.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make ${{ matrix.targets }}
        env:
          RAFTFLEET_TEST_STRICT: "1"

  macos:
    name: macOS, controller
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: make .venv/.dev
      # Nodes run only on Linux, so this selects tests that start none. On macOS, raftfleet does not fork.
      - name: Test the controller
        run: >-
          .venv/bin/python -m pytest -n 3 -m quick --ignore tests/judge/checks/test_parallel.py
          tests/judge/analysis tests/judge/checks tests/compatibility tests/inventory tests/journal
          tests/playbook/syntax tests/playbook/templating tests/reference tests/judge/report
