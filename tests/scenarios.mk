# The targets that run pytest. The Makefile includes this file, so run them from the top of the tree.

HOURS   ?= 0.1
NODES   ?= 3
ORIGIN  ?= quickstart
MINUTES ?= 30
ROUNDS  ?= 20
LAPS    ?= 3

REPLICATION ?= quorum

SCENARIOS := drill e2e e2e-apps e2e-backup e2e-containers e2e-fresh e2e-install e2e-next-debian e2e-patroni \
	e2e-pgbackrest e2e-pooling e2e-releases e2e-systems failovers hangs life life-debian logins machines picture soak \
	switchovers vm

## Real clusters

# RESUME=FILE keeps the results there, and omits the test files that have passed.
run_e2e = PGBATON_BUILD=$(abspath $(OUT)) tests/as-root.sh $(PYTHON) -B tests/run_e2e.py \
	$(RESUME:%=--resume --record=%) $(if $(ONLY),-k "$(ONLY)")

# Run all cluster tests, or some: make e2e TESTS=tests/e2e/failover ONLY=standby PG=/usr/lib/postgresql/17
e2e:
	@$(call install_packages,build server check backup jdbc site deb releases)
	@$(MAKE) --no-print-directory -j$(CORES) all $(YEARS_SIM) $(DRILL)
	@$(CLUSTER:%=CLUSTER=%) $(run_e2e) $(if $(SLICE),--slice="$(SLICE)") $(TESTS)

# Start a stopped cluster of every release with this build, and replay the last release's usage.
e2e-releases: deps
	@$(call install_packages,releases)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) timeout 3000 $(PYTHON) -m pytest -q -ra -n $(CORES) \
		tests/e2e/upgrades/test_stopped_releases.py tests/e2e/upgrades/releases.py

# Migrate a running cluster from Debian's Patroni and etcd to pgbaton.
e2e-patroni: deps
	@$(call install_packages,patroni)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) timeout 600 $(PYTHON) -m pytest -q tests/e2e/setup/from_patroni.py

# Test Graphite, Kea, Minion and Redmine in each planned change and each fault.
e2e-apps:
	@$(call install_packages,build server check apps)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) tests/as-root.sh $(PYTHON) -m pytest -q -s --tb=short tests/e2e/apps/apps.py

# Test the backup recipes with Debian's pgBackRest, and all of the manual's recipes on one cluster.
e2e-backup: deps
	@$(call install_packages,backup)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) timeout 1200 $(PYTHON) -m pytest -q tests/e2e/backup/pgbackrest.py tests/e2e/backup/recipes.py

# Test backups, restores and S3 with Debian's newest pgBackRest.
e2e-pgbackrest: deps
	@$(MAKE) --no-print-directory all $(YEARS_SIM)
	@newest=$$(tests/get-program.sh pgbackrest) && PATH="$$newest:$$PATH" $(run_e2e) tests/e2e/backup

# Run the lifecycle test and the disaster scenarios: make life SEED=1 LAPS=3
life: STORIES ?= $(addprefix tests/e2e/soak/,test_life.py life_full_disk.py life_offsite.py)
life:
	@$(call install_packages,build server check)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) SEED=$(SEED) LAPS=$(LAPS) tests/as-root.sh \
		$(PYTHON) -m pytest -q -s $(STORIES)

# Regenerate docs/status-page.png from a real cluster.
picture:
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) $(PYTHON) -m pytest -q tests/e2e/monitoring/picture.py

## Long runs

# Without PG, the first half of the time is for the usual PostgreSQL, and the second for the newest.
# Inject random faults while clients write: make drill HOURS=1 SEED=1 REPLICATION=quorum|sync|async|control NODES=5 ORIGIN=minimal|setup|grown
drill:
	@$(call install_packages,backup)
	@$(MAKE) --no-print-directory all $(DRILL)
	@old=$$(tests/build-old.sh) && \
	PGBATON_BUILD=$(abspath $(OUT)) OTHER_BUILD=$${old%/*} HOURS=$(HOURS) SEED=$(SEED) NODES=$(NODES) \
		REPLICATION=$(REPLICATION) ORIGIN=$(ORIGIN) FAULTS="$(FAULTS)" tests/as-root.sh \
		tests/jepsen/each-postgres.sh $(PYTHON) -m pytest -q -ra \
		-p no:cacheprovider tests/jepsen/$(if $(filter control,$(REPLICATION)),control,drill).py

# Check stability under full load and maintenance: make soak MINUTES=30 REPLICATION=async SOAK=load|chores|healthy|life
soak: SOAK_load := tests/e2e/soak/soak.py
soak: SOAK_healthy := tests/e2e/soak/soak_healthy.py
soak: SOAK_life := tests/e2e/soak/soak_life.py
soak: SOAK_chores := tests/e2e/soak/soak_chores.py
soak:
	@$(call install_packages,backup)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) MINUTES=$(MINUTES) REPLICATION=$(REPLICATION) SEED=$(SEED) $(PYTHON) -m pytest -q -s \
		$(foreach name,$(or $(SOAK),load chores),$(or $(SOAK_$(name)),$(error SOAK is load, chores, healthy or life, not "$(name)")))

# Check a logical subscriber across many changes of primary: make failovers ROUNDS=20
failovers:
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) ROUNDS=$(ROUNDS) $(PYTHON) -m pytest -q -s tests/e2e/soak/failovers.py

# Check that planned changes cause no errors through PgBouncer: make switchovers ROUNDS=100
switchovers: ROUNDS := 100
switchovers:
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) ROUNDS=$(ROUNDS) $(PYTHON) -m pytest -q -s tests/e2e/soak/switchovers.py

# Check that no login fails in planned changes: make logins ROUNDS=100
logins: ROUNDS := 100
logins:
	@$(call install_packages,build server check)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) ROUNDS=$(ROUNDS) tests/as-root.sh $(PYTHON) -m pytest -q -s tests/e2e/soak/logins.py

# Check that no request at the virtual IP hangs after a power cut or a hung daemon: make hangs CUTS=30 HANGS=10
hangs:
	@$(call install_packages,build server check)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) CUTS=$(CUTS) HANGS=$(HANGS) tests/as-root.sh $(PYTHON) -m pytest -q -s tests/e2e/soak/hangs.py

## Packages and whole machines

# Test the packages, the quick start and the Ansible role on new systems with systemd.
e2e-install: deps deb rpm
	@$(call install_packages,machines)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) $(PYTHON) -m pytest -q \
		$(addprefix tests/e2e/packages/,install.py appliance.py in_production.py playbook.py role_chores.py \
			sources.py weekly.py last_wal.py)

# Run the README's commands on an empty Debian 12 and 13, or a subset: make e2e-fresh DEBIAN=13 ONLY=demo
e2e-fresh:
	@$(call install_packages,machines)
	@DEBIAN="$(DEBIAN)" $(PYTHON) -m pytest -q -ra --durations=0 -k "$(ONLY)" tests/e2e/packages/fresh.py

# Test the image and compose.yaml with Debian's Podman.
e2e-containers:
	@$(call install_packages,containers)
	@$(PYTHON) -m pytest -q tests/e2e/packages/containers.py

# PACKAGE=file.deb skips the build. PGBOUNCER=newest uses the PgBouncer of Debian's unstable suite.
# Test `pgbouncer enable` on three machines with Debian 13 and systemd.
e2e-pooling: deps
	@$(call install_packages,machines)
	@$(MAKE) --no-print-directory all
	@PGBATON_BUILD=$(abspath $(OUT)) PACKAGE=$(PACKAGE) PGBOUNCER=$(PGBOUNCER) \
		$(PYTHON) -m pytest -q tests/e2e/packages/pooling.py

# Upgrade three machines from Debian 12 to 13, then to PostgreSQL 17. PACKAGE and NEXT_PACKAGE skip the builds.
e2e-next-debian:
	@$(call install_packages,server check machines)
	@PACKAGE="$(PACKAGE)" NEXT_PACKAGE="$(NEXT_PACKAGE)" tests/as-root.sh \
		$(PYTHON) -m pytest -q -s --tb=short tests/e2e/soak/next_debian.py

# Run the lifecycle test on simulations of other systems: make e2e-systems SYSTEM=pgdg|redhat|ubuntu22 PACKAGE=file
e2e-systems:
	@$(call install_packages,server check machines systems)
	@SYSTEM="$(SYSTEM)" PACKAGE="$(PACKAGE)" STEPS="$(STEPS)" tests/as-root.sh \
		$(PYTHON) -m pytest -q -s --tb=short $(addprefix tests/e2e/systems/,life_systems.py role.py) \
		$(if $(PACKAGE)$(STEPS),,tests/e2e/systems/smoke_systems.py)

# Test the package under systemd, with typical administration tasks: make life-debian DEBIAN=13 MINUTES=60 SEED=1
life-debian:
	@$(call install_packages,server check machines)
	@DEBIAN=$(DEBIAN) MINUTES=$(MINUTES) SEED=$(SEED) PACKAGE="$(PACKAGE)" STEPS="$(STEPS)" tests/as-root.sh \
		$(PYTHON) -m pytest -q -s --tb=short tests/e2e/soak/life_debian.py

# Test the watchdog and the queue for waiting logins in a virtual machine.
vm:
	@$(call install_packages,vm)
	@$(MAKE) --no-print-directory all $(OUT)/tests/vm/daemon $(OUT)/tests/vm/syn_queue
	@PGBATON_BUILD=$(abspath $(OUT)) $(PYTHON) -m pytest -q tests/vm

# Test machine faults on three virtual machines, or one fault: make machines ONLY=snapshot
machines: deps deb
	@$(call install_packages,vm virtual)
	@$(PYTHON) -m pytest -v -s -k "$(ONLY)" tests/vm/hardware_faults.py
