name: release-check

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  product:
    name: ${{ matrix.product }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        product: [etcd, galera, general, kafka, nats, patroni, rabbitmq, redis, robustmq, vault, zookeeper, core]
    container:
      # test.yml explains the image and the options.
      image: python:3.15-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make release-check PRODUCTS=${{ matrix.product }}
      - name: Show the versions that differ from the manual
        run: git diff docs/products.md
