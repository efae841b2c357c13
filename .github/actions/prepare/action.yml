name: prepare
description: Installs the tools that the tests need and the make targets do not install.

runs:
  using: composite
  steps:
    - name: Let root use the checkout
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: actions/setup-go@v6
      with:
        go-version-file: tests/products/etcd/adapter/server/go.mod
        cache: false
    - uses: actions/setup-node@v5
      with:
        node-version-file: tests/grafana/js/package.json
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
