# The hooks use the pinned tools in .venv, which `make lint` sets up. To enable them: pre-commit install
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: ruff check
        entry: .venv/bin/ruff check --fix --force-exclude
        language: system
        types: [python]
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --force-exclude
        language: system
        types: [python]
      - id: mypy
        name: mypy
        entry: .venv/bin/mypy
        language: system
        files: ^(raftfleet/.*\.py|pyproject\.toml)$
        pass_filenames: false
      - id: shellcheck
        name: shellcheck
        entry: shellcheck --severity=warning
        language: system
        files: ^(raftfleet/.*|tests/install_packages)\.sh$
      - id: reference
        name: regenerate docs/reference
        entry: .venv/bin/python -m tests.reference
        language: system
        files: ^(raftfleet|playbooks|roles|tests/reference|docs/reference)/
        pass_filenames: false
