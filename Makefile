# `make demo` runs a first drill and `make test` runs the quick tests. Every target sets up the
# virtual environment, and as root it installs the Debian packages in tests/packages.txt.

VENV    := .venv
BIN     := $(VENV)/bin
# Links are resolved, because the users of sandbox hosts cannot follow one through a home directory, such as pyenv's.
PYTHON  ?= $(shell for p in python3 python3.15; do \
	$$p -c 'import os, sys; sys.version_info < (3, 15) and sys.exit(1); print(os.path.realpath(sys.executable))' 2>/dev/null && break; done)
PANELS  := tests/grafana/js
INSTALL := sh tests/install_packages.sh
PIP     := $(BIN)/python -m pip install --quiet --constraint constraints.txt
SQLFLUFF := $(BIN)/sqlfluff lint --quiet
# tests/conftest.py orders the files.
PYTEST  := $(BIN)/python -m pytest --dist loadfile --no-loadscope-reorder
# The tests in these directories and files start no cluster.
NO_CLUSTER := $(addprefix tests/,cli conformance grafana inventory journal judge modules portability \
	commands/explore commands/observe commands/serve commands/validate \
	transport cluster/test_lock.py cluster/test_lock_hosts.py sandbox/test_create.py sandbox/test_hosts.py \
	sandbox/test_network.py sandbox/test_remove.py products/robustmq/adapter/test_recording.py features project session \
	products/etcd/adapter/test_versions.py simulator/test_core_safety.py simulator/test_core_elections.py audit playbook \
	selection stored_runs real_broker/test_recorded.py cluster/test_reservations.py cluster/api/test_host_queries.py test_packaging.py)
# A restarting Kafka broker needs both cores, and so do RabbitMQ's command-line tools during an audit.
ALONE := tests/products/kafka tests/products/rabbitmq
# Without cached bytecode, every command and every test worker would compile its modules again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: help demo test test-rest test-all test-judging lint docs release-check recordings portability soak real-broker published accuracy bench screenshots screenshots-dashboards clean \
	quick slow-alone slow-with-clusters slow-without-clusters set-up python packages
.DEFAULT_GOAL := help

help:
	@echo "make demo         run drills A-F on real etcd on three sandbox hosts (under a minute after set-up)"
	@echo "make test         lint, types, the quick tests and one drill on etcd (about 4 minutes)"
	@echo "make test-all     make test, then make test-rest"
	@echo "make test-rest    the slow tests, including an audit and a drill of every product"
	@echo "make test-judging replay the stored runs with BASE=HEAD and the work tree, and test the judging half"
	@echo "make lint         ruff, mypy, sqlfluff and shellcheck"
	@echo "make docs         build the manual as a site in site/, and check its links"
	@echo "make screenshots  regenerate the pictures of reports and dashboards in docs/images"
	@echo "make clean        remove the virtual environment and the caches"
	@echo
	@echo "As root:"
	@echo "make release-check  every product's drills and proofs, and its oldest and newest release: PRODUCTS=\"nats redis\" BROKER=/path/to/broker-server CHECKOUT=/path/to/robustmq"
	@echo "make recordings   record the products' responses to audits again: PRODUCTS=nats TESTS=test_weaknesses"
	@echo "make portability  tests with the oldest dependencies, and with an old Python and other distributions as hosts"
	@echo "make soak         long test repetitions, then raftfleet serve on etcd: SOAK_DRILLS=100"
	@echo "make real-broker  drills on the real RobustMQ: BROKER=/path/to/broker-server DRILLS=\"crash mix\" TIMES=3"
	@echo "make published    reproduce published defects of the products: NAMES=\"zookeeper_2332\""
	@echo "make accuracy     check that measured intervals contain the true times: TRIALS=200 BUSY=1"
	@echo "make bench        compare raftfleet's speed with that of other tools"

# Sandbox hosts see only the etcd in the system's directories. It is looked up again after the installation.
demo: ETCD = $$(PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin; command -v etcd)
demo: packages $(VENV)/.run
	@test -x "$(ETCD)" || $(INSTALL) none etcd-server || :
	@if test -x "$(ETCD)"; then $(BIN)/raftfleet demo etcd; else \
		echo "etcd is not installed, so this demo runs on raftfleet's simulator instead."; $(BIN)/raftfleet demo; fi

# The type checker uses one core, so it runs beside the tests, with a lower priority than their drill.
test: packages-test $(VENV)/.dev
	@$(MAKE) --no-print-directory --keep-going --jobs 2 lint quick

# Collecting all tests in every worker would take a fifth of the time.
quick:
	@$(PYTEST) -n 3 -m quick --dist each --split-files --max-worker-restart 0 -o console_output_style=classic

# pip and npm run in parallel. apt runs first, because it can replace their libraries and certificates.
set-up: packages-all
	@$(MAKE) --no-print-directory --jobs 2 $(VENV)/.dev $(PANELS)/node_modules/.evaluate

test-rest: set-up
	@$(BIN)/python -m tests.products.download
	@$(MAKE) --no-print-directory --keep-going --jobs 1 slow-alone slow-with-clusters slow-without-clusters

# Two clusters saturate two cores, so nothing runs beside them. On an overloaded machine, drills are inconclusive.
slow-with-clusters:
	@RAFTFLEET_TEST_AUDITS=1 $(PYTEST) -n 2 -m "not quick" $(addprefix --ignore=,$(NO_CLUSTER) $(ALONE))

slow-alone:
	@RAFTFLEET_TEST_AUDITS=1 $(PYTEST) -m "not quick" $(ALONE)

slow-without-clusters:
	@$(PYTEST) -n 3 -m "not quick" $(NO_CLUSTER)

test-all: test
	@$(MAKE) --no-print-directory test-rest

# The replay is last, because it also fails for intended differences.
test-judging: packages-test $(VENV)/.dev
	@$(PYTEST) -n 3 -m "not hosts" tests/judge tests/features tests/stored_runs tests/real_broker/test_recorded.py
	@$(BIN)/python -m tests.stored_runs $(BASE)

lint: packages-test $(VENV)/.dev
	@$(BIN)/ruff check --quiet .
	@$(BIN)/ruff format --check --quiet .
	@nice -n 5 $(BIN)/mypy --no-error-summary
	@$(SQLFLUFF) --dialect postgres raftfleet/products/patroni/scripts
	@$(SQLFLUFF) --dialect mariadb raftfleet/products/galera/scripts
	@if command -v shellcheck >/dev/null; then \
		find raftfleet tests/install_packages.sh -name '*.sh' -exec shellcheck --severity=warning {} +; \
	else echo "skipped shellcheck: run apt-get install shellcheck"; fi

docs: $(VENV)/.docs
	@NO_MKDOCS_2_WARNING=1 DISABLE_MKDOCS_2_WARNING=true $(BIN)/mkdocs build
	@echo "open site/index.html"

# Resumes after an interruption. OPTIONS=--help lists the options.
release-check: packages-soak $(VENV)/.dev
	@$(if $(CHECKOUT),RAFTFLEET_TEST_CHECKOUT="$(CHECKOUT)") $(BIN)/python -m tests.products.release_check $(PRODUCTS) $(if $(BROKER),--broker "$(BROKER)") $(OPTIONS)

recordings: packages-soak $(VENV)/.dev
	@$(BIN)/python -m tests.products.release_check $(PRODUCTS) --record --again -k "$(TESTS)"

# Needs micromamba, which downloads Python 3.6 from conda-forge.
portability: packages-all $(VENV)/.dev
	@$(BIN)/python -m tests.portability $(CHECKS)

# Runs the test files that have soak-only tests or more repetitions in a soak, then the soak itself.
soak: packages-soak $(VENV)/.dev
	@RAFTFLEET_SOAK=1 $(BIN)/python -m pytest --release default $(shell grep -rlE "only_in_soak|SOAK|@given" tests --include="test_*.py")
	@$(BIN)/python -m tests.soak --drills $(or $(SOAK_DRILLS),100)

# Takes an hour. RECORD=1 stores the runs with correct verdicts as test data and updates docs/products/robustmq.md.
real-broker: packages $(VENV)/.dev
	@$(BIN)/python -m tests.real_broker $(DRILLS) $(if $(TIMES),--times $(TIMES)) \
		$(if $(CLUSTERS),--clusters $(CLUSTERS)) $(if $(BROKER),--broker $(BROKER)) $(if $(RECORD),--record)

# Downloads the affected releases from package registries and updates docs/published-defects.md.
published: packages-soak $(VENV)/.dev
	@$(BIN)/python -m tests.published $(NAMES)

# Takes twelve minutes on an idle machine.
accuracy: packages-test $(VENV)/.dev
	@$(BIN)/python -m tests.accuracy --trials $(or $(TRIALS),200) $(if $(BUSY),--busy)
	@$(BIN)/python -m tests.accuracy.systemd_exits

bench: packages-all $(VENV)/.dev
	@missed=; for name in $(basename $(notdir $(wildcard tests/bench/bench_*.py))); do \
		echo "== $$name"; $(BIN)/python -m tests.bench.$$name || missed="$$missed $$name"; \
	done; test -z "$$missed" || { echo "benchmarks that missed their target:$$missed"; exit 1; }

screenshots: screenshots-dashboards
	@$(BIN)/python -m tests.judge.report.page.screenshots

screenshots-dashboards: packages-all $(VENV)/.dev $(PANELS)/node_modules/.draw
	@$(BIN)/python -m tests.grafana.screenshots
	@echo "the pictures are in dist/dashboards"

clean:
	rm -rf $(VENV) $(PANELS)/node_modules site .mypy_cache .pytest_cache .ruff_cache

# The demo cannot run without its packages. Tests can: those that need a missing package are skipped.
packages:
	@$(INSTALL) demo

packages-%:
	@$(INSTALL) $* || test $$? = 1

python:
ifeq ($(PYTHON),)
	@echo "Python 3.15 or newer is required. Put it on the PATH, or pass PYTHON=/path/to/python3.15"; exit 1
endif

$(VENV)/.pip: | python
	@echo "setting up $(VENV)"
	@$(PYTHON) -m venv $(VENV)
	@$(BIN)/python -m pip install --quiet --upgrade "pip>=25.1"
	@touch $@

$(VENV)/.run: pyproject.toml constraints.txt | $(VENV)/.pip
	@$(PIP) --editable .
	@touch $@

$(VENV)/.dev: pyproject.toml constraints.txt | $(VENV)/.pip
	@$(PIP) --editable . --group dev
	@touch $@ $(VENV)/.run

# Without npm, the tests of the panels are skipped.
$(PANELS)/node_modules/.evaluate: $(PANELS)/package-lock.json
	@if command -v npm >/dev/null; then npm ci --prefix $(PANELS) --loglevel error --omit dev && touch $@; fi

$(PANELS)/node_modules/.draw: $(PANELS)/package-lock.json | packages-all
	@npm ci --prefix $(PANELS) --loglevel error --include dev
	@touch $@ $(@D)/.evaluate

$(VENV)/.docs: pyproject.toml constraints.txt | $(VENV)/.pip
	@$(PIP) --group docs
	@touch $@
