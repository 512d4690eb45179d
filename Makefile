# Builds and tests pgbaton. `make help` lists the targets. Those that run pytest are in tests/scenarios.mk.
#
# MODE is debug (default), release, asan, tsan, cov or fuzz; each has its folder under build/.
# CC=clang OUT=build/clang builds with another compiler beside it. FOLDERS="base conf" builds
# and tests only these folders, for work on one part.

MODE    ?= debug
OUT     ?= build/$(MODE)
FOLDERS ?= base pgfiles raft peer ha node backup findings pgctl api conf cli daemon
PREFIX  ?= /usr/local
PYTHON  ?= /usr/bin/python3
SEED    ?= 1
SEEDS   ?= 200
YEARS   ?= 10
SECONDS ?= 60
CORES   := $(shell nproc)

# C23, by the name that the compilers of the oldest supported systems know too. See CONTRIBUTING.md.
C_STANDARD := c2x

CLANG_FORMAT ?= clang-format
CLANG_TIDY   ?= clang-tidy
PKG_CONFIG   ?= pkg-config

# --- Sources, found by pattern: adding a file is adding a file. ---

SUFFIXES_IO := uv lmdb pq msgpack yaml sys gnutls json curl
MAINS       := daemon/main.c pgctl/guard/main.c cli/main.c

SRC_DIRS  := $(sort $(shell find $(FOLDERS) -type d))
SRC       := $(wildcard $(addsuffix /*.c,$(SRC_DIRS)))
GUARD_SRC := $(filter-out $(MAINS),$(filter pgctl/guard/%,$(SRC)))
CLI_SRC   := $(filter-out $(MAINS),$(filter cli/%,$(SRC)))
LIB_SRC   := $(filter-out $(MAINS) $(GUARD_SRC) $(CLI_SRC),$(SRC))
SIM_SRC   := $(wildcard tests/sim/*.c)
YEARS_SRC := $(wildcard tests/years/*.c)

# The fakes stand in for parts of these two folders, and need them.
TEST_LIB_SRC := $(wildcard tests/lib/*.c) $(if $(filter raft ha,$(FOLDERS)),$(wildcard tests/fake/*.c))

# All tests; or those of the folders named on the command line.
tests_of = $(foreach f,$(FOLDERS) $(if $(filter pgctl,$(FOLDERS)),guard), \
	$(wildcard tests/$(1)/test_$(f)*.c))
ifeq ($(origin FOLDERS),file)
UNIT_SRC := $(wildcard tests/unit/test_*.c)
IO_SRC   := $(wildcard tests/io/test_*.c)
else
UNIT_SRC := $(sort $(call tests_of,unit))
IO_SRC   := $(sort $(call tests_of,io))
endif

UNIT := $(UNIT_SRC:%.c=$(OUT)/%)
IO   := $(IO_SRC:%.c=$(OUT)/%)
FUZZ_SRC := $(wildcard tests/fuzz/fuzz_*.c)
LIBS := $(OUT)/libcli.a $(OUT)/libguard.a $(OUT)/libpgbaton.a

# A program is built as soon as it has a main.
PROGRAMS := $(if $(filter daemon/main.c,$(SRC)),$(OUT)/pgbaton) \
	$(if $(filter pgctl/guard/main.c,$(SRC)),$(OUT)/pgbaton-guard) \
	$(if $(filter cli/main.c,$(SRC)),$(OUT)/pgbatonctl)
SIM := $(if $(SIM_SRC),$(OUT)/pgbaton-sim)
YEARS_SIM := $(if $(YEARS_SRC),$(OUT)/pgbaton-years)
DRILL := $(OUT)/tests/jepsen/hardware.so $(OUT)/tests/jepsen/pgbaton-guard

# What a pure file may not do is proved by `make purity`. act.c, assert.c and log.c
# end in the outside world on purpose; the commands of a user are not pure.
PURE := $(filter-out $(foreach s,$(SUFFIXES_IO),%_$(s).c) base/act.c base/assert.c base/log.c \
	daemon/% cli/%, $(LIB_SRC) $(GUARD_SRC))

FORMATTED := $(wildcard $(foreach f,$(SRC_DIRS) tests/unit tests/io tests/lib tests/fake tests/sim \
	tests/fuzz tests/jepsen tests/model tests/model/votes tests/vm tests/years,$(f)/*.c $(f)/*.cpp $(f)/*.h))

# --- Flags. The compiler and pkg-config are asked only when something is to be compiled, so ---
# --- that `make deps` works on a machine that has neither. ---

# The container image is built without this file.
include $(wildcard tests/scenarios.mk)

NO_BUILD := bench campaign check check-all check-release check-rest clean deb demo demo-stop deps deps-check \
	deps-server fmt fmt-check fuzz help includes install model mutants portable quick rpm site smoke $(SCENARIOS)
ifneq ($(filter-out $(NO_BUILD),$(or $(MAKECMDGOALS),all)),)
FLAGS := $(OUT)/flags-$(notdir $(lastword $(CC))).mk
include $(FLAGS)
endif

# msgpack is called msgpack-c since version 6. libunistring has no file for pkg-config.
PACKAGES = libuv lmdb libpq gnutls jansson libcurl libmnl yaml-0.1 \
	$(shell $(PKG_CONFIG) --exists msgpack-c && echo msgpack-c || echo msgpack)
CODE_FLAGS := -fno-omit-frame-pointer -fno-common -fstack-protector-strong
HARDENING  := -fstack-clash-protection -fcf-protection -mbranch-protection=standard -fPIE \
	-ftrivial-auto-var-init=zero

# One line for each: the flags this compiler knows out of a list, and where the libraries are.
$(OUT)/flags-$(notdir $(lastword $(CC))).mk: tests/lint/warnings.txt Makefile
	@mkdir -p $(@D)
	@probe() { \
		for flag in "$$@"; do \
			$(CC) -Werror $$flag -c -x c /dev/null -o /dev/null >/dev/null 2>&1 && printf ' %s' $$flag; \
		done; echo; \
	}; \
	set -e; \
	$(PKG_CONFIG) --exists --print-errors $(PACKAGES) || { echo 'run "make deps"' >&2; exit 1; }; \
	{ \
		printf 'WARN :='; probe $$(sed 's/#.*//' tests/lint/warnings.txt); \
		printf 'HARD :='; probe $(HARDENING); \
		printf 'FORTIFY := '; $(CC) -Werror -O2 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -include features.h \
			-fsyntax-only -x c /dev/null 2>/dev/null && echo 3 || echo 2; \
		printf 'PKG_CFLAGS := %s\n' "$$($(PKG_CONFIG) --cflags $(PACKAGES))"; \
		printf 'PKG_LIBS := %s -lunistring\n' "$$($(PKG_CONFIG) --libs $(PACKAGES))"; \
		printf 'TEST_LIBS := %s\n' "$$($(PKG_CONFIG) --libs cmocka 2>/dev/null)"; \
		! command -v ld.gold >/dev/null || echo 'TEST_LINKER := -fuse-ld=gold'; \
	} >$@.new
	@mv $@.new $@

# -Werror in every mode but that of a release: a newer compiler must not break a build from source.
# The flags of an rpm bring their own _FORTIFY_SOURCE.
CFLAGS_debug   := -O1 -Werror
CFLAGS_release := -O2 $(HARD) \
	$(if $(findstring _FORTIFY_SOURCE,$(CFLAGS)),,-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=$(FORTIFY))
CFLAGS_asan    := -O1 -Werror -fsanitize=address,undefined -fno-sanitize-recover=all
CFLAGS_tsan    := -O1 -Werror -fsanitize=thread
CFLAGS_cov     := -O0 -Werror --coverage
CFLAGS_fuzz    := -O1 -Werror -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
LDFLAGS_release := -pie -Wl,-z,relro,-z,now,-z,noexecstack
ifeq ($(origin CFLAGS_$(MODE)),undefined)
$(error MODE is debug, release, asan, tsan, cov or fuzz, not "$(MODE)")
endif

ALL_CFLAGS  = -std=$(C_STANDARD) -D_GNU_SOURCE -I. -g -pthread -MMD -MP $(CODE_FLAGS) $(PKG_CFLAGS) $(WARN) \
	$(CFLAGS_$(MODE)) $(CFLAGS)
ALL_LDFLAGS = -pthread -Wl,--as-needed $(CFLAGS_$(MODE)) $(LDFLAGS_$(MODE)) $(CFLAGS) $(LDFLAGS)

# Only the command line sets these. DEPS=skip installs and checks no packages. BIN_DIR has the
# programs of a PostgreSQL that fits no layout. Below SCRATCH `make smoke` has its files.
DEPS    :=
BIN_DIR :=
SCRATCH :=

# Installs what this machine lacks of the lists in packages/ that have these names.
install_packages = $(if $(filter skip,$(DEPS)),:,tests/install-packages.sh $(2) $(1:%=packages/%.txt))

# --- Targets for people. `make help` shows each `##` heading, and the comment line above each target. ---

.DEFAULT_GOAL := all
.SECONDARY:
.DELETE_ON_ERROR:
.PHONY: $(NO_BUILD) all always build-all build-clusters build-fuzz build-io build-tests \
	docs io keys layers lint one purity readers replay sim tidy unit years

## Start here

# Start a cluster of three nodes on this machine.
demo:
	@$(call install_packages,build $(if $(BIN_DIR),,server) demo)
	@$(MAKE) --no-print-directory -j$(CORES) MODE=release OUT=build/release all
	@PGBATON_BUILD=$(abspath build/release) tests/demo.sh start $(if $(BIN_DIR),--bin-dir "$(BIN_DIR)")

# Stop that cluster.
demo-stop:
	@tests/demo.sh stop

# Build pgbaton, pgbaton-guard and pgbatonctl (the default).
all: $(LIBS) $(PROGRAMS)

# Run the most important tests, within ten minutes.
check: deps-check
	@tests/as-root.sh tests/run-check.sh check

# Run the linters, the unit tests and 200 simulated clusters.
quick: deps-check
	@tests/run-check.sh quick

# Run everything that a change must pass: check and check-rest.
check-all:
	@.ci/run

# Run every test, which takes more than a day, or continue that run. A subset: make check-release ONLY="sim model"
check-release: deps
	@env -u MAKEFLAGS -u ONLY $(PYTHON) -B tests/check_release.py $(ONLY)

# Build a Debian package in build/deb. For arm64: DEB_ARCH=arm64
deb:
	@$(call install_packages,build deb site)
	@debian/build.sh

# On a system of an unknown family, the build dependencies must be installed already.
# Build an rpm package in build/rpm.
rpm:
	@$(if $(shell packages/layout.sh installer 2>/dev/null),$(call install_packages,build rpm site))
	@rpm/build.sh

# Install a release build under DESTDIR and PREFIX.
install: TO = $(DESTDIR)$(PREFIX)
install: DOC = $(TO)/share/doc/pgbaton
install: MAN = $(TO)/share/man
install: HELP_FROM ?= build/release
install:
	@$(MAKE) --no-print-directory MODE=release OUT=build/release all
	install -d $(TO)/bin $(TO)/lib/systemd/system $(DOC)/examples $(MAN)/man1 $(MAN)/man8 \
		$(TO)/share/bash-completion/completions
	install -m 755 build/release/pgbaton build/release/pgbaton-guard build/release/pgbatonctl $(TO)/bin
	for unit in $(notdir $(wildcard conf/pgbaton*.service conf/pgbaton*.timer)); do \
		sed 's|/usr/local/|$(PREFIX)/|' conf/$$unit >$(TO)/lib/systemd/system/$$unit || exit; done
	install -d $(TO)/lib/systemd/system/multi-user.target.wants
	ln -sf ../pgbaton-backup-clean.service $(TO)/lib/systemd/system/multi-user.target.wants
	install -m 644 LICENSE README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md $(DOC)
	for page in $$(find docs -name '*.md' -o -name '*.png'); do install -D -m 644 $$page $(DOC)/$$page || exit; done
	for file in $$(find deploy/ansible -type f); do install -D -m 644 $$file $(DOC)/$$file || exit; done
	ln -sfn examples $(DOC)/conf
	install -m 644 $(wildcard conf/*.yaml conf/*.cfg conf/*.conf conf/*.json) $(DOC)/examples
	docs/man/page.sh docs/man/pgbatonctl.1 $(HELP_FROM)/pgbatonctl >$(MAN)/man1/pgbatonctl.1
	docs/man/page.sh docs/man/pgbaton.8 $(HELP_FROM)/pgbaton >$(MAN)/man8/pgbaton.8
	docs/man/page.sh docs/man/pgbaton-guard.8 $(HELP_FROM)/pgbaton-guard >$(MAN)/man8/pgbaton-guard.8
	install -m 644 cli/completion.bash $(TO)/share/bash-completion/completions/pgbatonctl
# firewalld and ufw read nothing below /usr/local. So from there the files go to /etc, if that has the firewall.
	install -m 644 conf/firewalld.xml conf/ufw.ini $(DOC)/examples
ifeq ($(PREFIX),/usr)
	install -D -m 644 conf/firewalld.xml $(TO)/lib/firewalld/services/pgbaton.xml
	install -D -m 644 conf/ufw.ini $(DESTDIR)/etc/ufw/applications.d/pgbaton
else ifeq ($(PREFIX),/usr/local)
	[ ! -w $(DESTDIR)/etc/firewalld/services ] || install -m 644 conf/firewalld.xml $(DESTDIR)/etc/firewalld/services/pgbaton.xml
	[ ! -w $(DESTDIR)/etc/ufw/applications.d ] || install -m 644 conf/ufw.ini $(DESTDIR)/etc/ufw/applications.d/pgbaton
endif

# Install the Debian packages that developers need.
deps:
	@$(call install_packages,build server demo check lint site deb dev)
	@list=$$(mktemp) && trap 'rm -f "$$list"' EXIT && postgres=$$(tests/find-postgres.sh) && \
		sed "s/MAJOR/$${postgres##*/}/" packages/extensions.txt >"$$list" && tests/install-packages.sh "$$list"

# Remove everything that was built.
clean:
	rm -rf build

# Show this list.
help:
	@awk '/^## / { printf "%s%s:\n", groups++ ? "\n" : "", substr($$0, 4) } \
		/^# / { text = substr($$0, 3); next } \
		/^[a-z][a-z0-9-]*:/ && text { sub(/:.*/, "", $$1); printf "  %-15s %s\n", $$1, text } \
		{ text = "" }' Makefile $(wildcard tests/scenarios.mk)

## Unit and integration tests

# The limits of unit and io, and those in tests/run-check.sh, are seconds without progress: see
# tests/limit.py. A busy machine must not fail a test.

# Test single files, without I/O.
unit: $(UNIT)
	@JOBS=$(CORES) tests/run-tests.sh 900 $(UNIT)

# These stories take longest, so they begin first.
LONGEST_IO := $(OUT)/tests/io/test_pgctl_local_%

# Test each adapter against its real library.
io: $(IO) $(PROGRAMS)
	@PGBATON_BUILD=$(abspath $(OUT)) JOBS=$(CORES) tests/run-tests.sh 1200 \
		$(filter $(LONGEST_IO),$(IO)) $(filter-out $(LONGEST_IO),$(IO))

# Run one unit or io test, or one case: make one TEST=test_base_text CASE='test_builder_*'
one: $(filter %/$(TEST),$(UNIT) $(IO)) $(if $(filter %/$(TEST),$(IO)),$(PROGRAMS))
	@[ -n "$<" ] || { echo 'TEST names a file of tests/unit or tests/io, without .c' >&2; exit 2; }
	@PGBATON_BUILD=$(abspath $(OUT)) tests/run-one.sh $< '$(CASE)'

# Compare our file readers with PostgreSQL's: make readers PG=/usr/lib/postgresql/17 PGFILES_COUNT=5000
readers: $(patsubst tests/io/%.c,$(OUT)/readers/%,$(wildcard tests/io/test_pgfiles_*.c))
	@JOBS=$(CORES) tests/run-tests.sh 1200 $^

# Run the part of check-all that check omits.
check-rest: deps
	@tests/as-root.sh tests/run-check.sh check-rest

## Simulation, models and fuzzing

# Run the simulator and report its coverage: make sim SEED=1 SEEDS=200. SEEDS=1 replays one seed.
sim: $(SIM)
	@$(SIM) --seed=$(SEED) --seeds=$(SEEDS) $(if $(filter-out 1,$(SEEDS)),--coverage)

# Run the backup simulator, one year per seed: make years SEED=1 YEARS=100
years: $(YEARS_SIM)
	@$(YEARS_SIM) --seed=$(SEED) --years=$(YEARS)

# The process of a seed ends with _exit(), which would write no profile. Other builds show the warnings.
CAMPAIGN       := build/campaign/pgbaton-sim
CAMPAIGN_FLAGS := -O3 -march=native -flto=auto -fno-stack-protector -fomit-frame-pointer -g0 -w -D_exit=exit

# Run many seeds with a profile-optimized simulator: make campaign SEED=1 SEEDS=200000
campaign:
	@rm -rf build/campaign
	@$(MAKE) --no-print-directory OUT=build/campaign CFLAGS="$(CAMPAIGN_FLAGS) -fprofile-generate \
		-fprofile-update=single" $(CAMPAIGN)
	@$(CAMPAIGN) --seed=1 --seeds=100
	@find build/campaign -type f ! -name '*.gcda' -delete
	@$(MAKE) --no-print-directory OUT=build/campaign CFLAGS="$(CAMPAIGN_FLAGS) -fprofile-use" sim

# Model-check the protocol. BROKEN=1 removes each rule in turn, V=1 prints traces, BACK=1 checks recovery.
model: MODEL_RUNS := $(if $(BACK),$(if $(BROKEN),stuck,back),$(if $(BROKEN),broken,holds))
model: $(if $(BACK),$(OUT)/model-back,$(OUT)/model $(OUT)/model-votes)
	@tests/model/run.sh $< $(MODEL_RUNS) $(MODEL_STATES)

# Check that the tests catch each deliberate bug (slow).
mutants: SEEDS := 400
mutants:
	@$(PYTHON) tests/mutants.py --seeds=$(SEEDS)

# Fuzz each parser for SECONDS: make fuzz SECONDS=3600 TARGETS="http wire"
fuzz:
	@$(MAKE) --no-print-directory CC=clang MODE=fuzz OUT=build/fuzz build-fuzz
	@tests/fuzz/run.sh $(SECONDS) build/fuzz $(TARGETS)

# Run each parser once with its saved inputs, which needs no clang: make replay MODE=asan TARGETS="http wire"
replay: build-fuzz
	@JOBS=$(CORES) tests/fuzz/run.sh 0 $(OUT) $(TARGETS)

build-fuzz: $(FUZZ_SRC:%.c=$(OUT)/%)

## Formatting and linters

# Format all C files in place. Requires the supported version of clang-format.
fmt:
	@$(PYTHON) -B tests/lint/tool_versions.py \
		--require='No file was changed. Name that version with CLANG_FORMAT=PROGRAM.' clang-format $(CLANG_FORMAT)
	$(CLANG_FORMAT) -i $(FORMATTED)

# Fail if a C file is not formatted.
fmt-check:
	@why=$$($(PYTHON) -B tests/lint/tool_versions.py clang-format $(CLANG_FORMAT)) && \
	if [ -n "$$why" ]; then echo "skipped: $$why"; else $(CLANG_FORMAT) --dry-run -Werror $(FORMATTED); fi

# Lint the files added after revision be2ee98, or a subset: make lint CHANGED=20, or FILES="a.c b.py"
lint: $(FLAGS)
	@$(PYTHON) -B tests/lint/linters.py --since=be2ee98 --clang-tidy=$(CLANG_TIDY) \
		--cflags='-D_GNU_SOURCE $(PKG_CFLAGS)' --warnings=tests/lint/warnings.txt --jobs=$(CORES) \
		$(CHANGED:%=--changed=%) $(FILES)

# Run clang-tidy on all sources.
tidy: $(FLAGS)
	@command -v $(CLANG_TIDY) >/dev/null || { echo 'run "make deps"' >&2; exit 1; }
	@printf '%s\n' $(SRC) | xargs -P $(CORES) -n 4 sh -c '$(CLANG_TIDY) --quiet "$$@" -- \
		-std=$(C_STANDARD) -D_GNU_SOURCE -I. $(PKG_CFLAGS) 2>/dev/null' tidy

# Fail if a file has an include that its directory or suffix does not allow.
includes:
	@tests/lint/includes.sh

# Fail if pure code calls impure code.
purity: $(PURE:%.c=$(OUT)/%.o)
	@tests/lint/purity.sh $^

# Fail on circular calls between directories, or an upward call in pgctl/local/.
layers: $(SRC:%.c=$(OUT)/%.o)
	@$(PYTHON) tests/lint/layers.py $(OUT) $(SRC)

# Fail if no code reads a setting that should have an effect.
keys: $(SRC:%.c=$(OUT)/%.o)
	@$(PYTHON) tests/lint/keys.py $(OUT) $(SRC) -- $(CC) -std=$(C_STANDARD) -D_GNU_SOURCE $(PKG_CFLAGS)

## Documentation and measurements

# Regenerate conf/pgbaton.yaml and docs/reference.
docs: $(OUT)/tests/io/test_conf_load_sys $(OUT)/tests/io/test_conf_limits $(OUT)/tests/io/test_base_layout all
	@REWRITE=1 tests/run-tests.sh 300 $(filter $(OUT)/tests/%,$^)
	@PGBATON_BUILD=$(abspath $(OUT)) $(PYTHON) -B docs/reference/generate.py

# Build the manual as a website in build/site.
site:
	@$(call install_packages,site)
	@docs/site/build.sh build/site

# Measure downtime and resource use, for docs/dev/benchmark.md: make bench BENCH="--runs 3 --with-patroni".
bench:
	@$(MAKE) --no-print-directory deps
	@$(call install_packages,bench)
	@$(MAKE) --no-print-directory MODE=release OUT=build/release all
	@PGBATON_BUILD=$(abspath build/release) timeout -k 60 14400 $(PYTHON) -B tests/bench/bench.py $(BENCH)

## Other builds and systems

# Build the programs and all tests, without running them.
build-all: build-tests build-clusters

# Build what the simulators, the end-to-end tests and the drills need.
build-clusters: all $(SIM) $(YEARS_SIM) $(DRILL)

build-tests: build-io $(UNIT)

build-io: all $(IO)

# Install only the packages that `make check` and `make quick` need.
deps-check:
	@$(call install_packages,build server check $(if $(wildcard .git),lint))

# Install only the packages that a server needs.
deps-server:
	@$(call install_packages,build server)

# Build this system's package and test it, without affecting running services. To skip the build: make smoke PACKAGE=FILE
smoke: FORMAT = $(if $(filter dnf,$(shell packages/layout.sh installer 2>/dev/null)),rpm,deb)
smoke: LISTS = $(if $(PACKAGE),,build $(FORMAT) site) $(if $(BIN_DIR),,server) demo smoke
smoke:
	@$(call install_packages,$(LISTS),$(if $(BIN_DIR),--only-print,--spare-postgresql))
	@exec $(PYTHON) -B -E tests/smoke/smoke.py $(if $(PACKAGE),--package "$(PACKAGE)") \
		$(if $(BIN_DIR),--bin-dir "$(BIN_DIR)") $(if $(SCRATCH),--scratch "$(SCRATCH)")

# Test arm64, old libraries, Debian 13 and PostgreSQL 13 to 19, or a subset: make portable PARTS="rhel9 pg19"
portable: deps
	@$(call install_packages,arm64 machines portable)
	@tests/portable/run.sh $(PARTS)

# --- Rules. V=1 shows the whole commands. ---

say = $(if $(V),,@echo "  $(1) $@";)

$(OUT)/%.o: %.c $(FLAGS)
	@mkdir -p $(@D)
	$(call say,CC) $(CC) $(ALL_CFLAGS) -c $< -o $@

# The time of a test goes into the libraries, so its own file may be optimised less than they are.
$(OUT)/tests/unit/%.o: ALL_CFLAGS += $(TEST_CFLAGS)
$(OUT)/tests/io/%.o: ALL_CFLAGS += $(TEST_CFLAGS)

# These start the PostgreSQL of this machine, see tests/lib/postgres.h.
postgres_flags = -DTEST_POSTGRES='"$(1)"' -DTEST_POSTGRES_MAJOR=$(notdir $(1))
$(OUT)/tests/io/%.o: ALL_CFLAGS += $(call postgres_flags,$(shell tests/find-postgres.sh))
$(OUT)/tests/lib/%.o: ALL_CFLAGS += $(call postgres_flags,$(shell tests/find-postgres.sh))

# These tests are compiled for one PostgreSQL, and the next call may name another one.
$(OUT)/readers/%: tests/io/%.c tests/lib/postgres.c $(OUT)/libtest.a $(LIBS) always
	@mkdir -p $(@D)
	$(call say,CC) $(CC) $(filter-out -MMD -MP,$(ALL_CFLAGS)) $(TEST_CFLAGS) \
		$(call postgres_flags,$(or $(PG),$(shell tests/find-postgres.sh))) \
		$(LDFLAGS) $(TEST_LINKER) -o $@ $(filter %.c %.a,$^) $(PKG_LIBS) $(TEST_LIBS) -lm

# The compiler does not list the files that base/embed.h includes.
embedded = $(shell sed -n 's/^EMBED.*"\(.*\)".;$$/\1/p' $(1))
$(foreach source,$(shell grep -l '^EMBED' $(SRC)),$(eval $(OUT)/$(source:.c=.o): $(call embedded,$(source))))

# Made anew each time: ar would keep members whose source is gone.
define archive
	@mkdir -p $(@D)
	@rm -f $@
	$(call say,AR) $(AR) rcs $@ $(filter %.o,$^)
endef

$(OUT)/libpgbaton.a: $(LIB_SRC:%.c=$(OUT)/%.o)
	$(archive)
$(OUT)/libguard.a: $(GUARD_SRC:%.c=$(OUT)/%.o)
	$(archive)
$(OUT)/libcli.a: $(CLI_SRC:%.c=$(OUT)/%.o)
	$(archive)
$(OUT)/libtest.a: $(TEST_LIB_SRC:%.c=$(OUT)/%.o)
	$(archive)

# Written only when the revision has changed.
$(OUT)/revision.txt: always
	@mkdir -p $(@D)
	@revision=$$(base/revision.sh) && \
		{ [ -e $@ ] && [ "$$revision" = "$$(cat $@)" ] || echo "$$revision" >$@; }

# In a program it takes the place of the library's base/revision.o, which knows no revision.
$(OUT)/revision.o: base/revision.c base/revision.h base/name.h $(OUT)/revision.txt $(FLAGS)
	$(call say,CC) $(CC) $(ALL_CFLAGS) -DREVISION="\"$$(cat $(OUT)/revision.txt)\"" -c $< -o $@

$(OUT)/pgbaton: $(OUT)/daemon/main.o $(OUT)/revision.o $(OUT)/libpgbaton.a
	$(call say,LD) $(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS) -lm

# No libraries: the guard is locked into memory and has to stay small. Static, which halves it, and
# because nothing on a disk may be needed any more when it kills. The sanitizers cannot have it so.
GUARD_LDFLAGS_debug   := -static-pie
GUARD_LDFLAGS_release := -static-pie

$(OUT)/pgbaton-guard: $(OUT)/pgctl/guard/main.o $(OUT)/revision.o $(OUT)/libguard.a $(OUT)/libpgbaton.a
	$(call say,LD) $(CC) $(filter-out -pie,$(ALL_LDFLAGS)) $(GUARD_LDFLAGS_$(MODE)) -o $@ $^

# The clock of a node that is drilled can be set, which a static program would not notice.
$(OUT)/tests/jepsen/pgbaton-guard: $(OUT)/pgctl/guard/main.o $(OUT)/libguard.a $(OUT)/libpgbaton.a
	@mkdir -p $(@D)
	$(call say,LD) $(CC) $(ALL_LDFLAGS) -o $@ $^

$(OUT)/tests/jepsen/hardware.so: tests/jepsen/hardware.c $(FLAGS)
	@mkdir -p $(@D)
	$(call say,CC) $(CC) $(filter-out -fPIE -MMD -MP,$(ALL_CFLAGS)) -fPIC -shared -o $@ $<

# This one runs where there are no libraries either.
$(OUT)/tests/vm/daemon: $(OUT)/tests/vm/daemon.o $(OUT)/libpgbaton.a
	$(call say,LD) $(CC) $(filter-out -pie,$(ALL_LDFLAGS)) -static-pie -o $@ $^

$(OUT)/tests/vm/syn_queue: $(OUT)/tests/vm/syn_queue.o $(OUT)/libpgbaton.a
	$(call say,LD) $(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS)

$(OUT)/pgbatonctl: $(OUT)/cli/main.o $(OUT)/revision.o $(OUT)/libcli.a $(OUT)/libpgbaton.a
	$(call say,LD) $(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS) -lm

# There are very many of these, and gold links one in a third of the time.
$(OUT)/tests/unit/%: $(OUT)/tests/unit/%.o $(OUT)/libtest.a $(LIBS)
	$(call say,LD) $(CC) $(ALL_LDFLAGS) $(TEST_LINKER) -o $@ $^ $(PKG_LIBS) $(TEST_LIBS) -lm
$(OUT)/tests/io/%: $(OUT)/tests/io/%.o $(OUT)/libtest.a $(LIBS)
	$(call say,LD) $(CC) $(ALL_LDFLAGS) $(TEST_LINKER) -o $@ $^ $(PKG_LIBS) $(TEST_LIBS) -lm

# Only MODE=fuzz has libFuzzer. In the other builds a target can only replay saved inputs.
ifeq ($(MODE),fuzz)
FUZZ_LDFLAGS := -fsanitize=fuzzer
else
FUZZ_LDFLAGS = $(TEST_LINKER)
FUZZ_MAIN    := $(OUT)/tests/fuzz/replay.o
$(OUT)/tests/fuzz/%.o: ALL_CFLAGS += $(TEST_CFLAGS)
endif
$(OUT)/tests/fuzz/fuzz_%: $(OUT)/tests/fuzz/fuzz_%.o $(FUZZ_MAIN) $(LIBS)
	$(call say,LD) $(CC) $(ALL_LDFLAGS) $(FUZZ_LDFLAGS) -o $@ $^ $(PKG_LIBS) -lm

$(OUT)/pgbaton-sim: $(SIM_SRC:%.c=$(OUT)/%.o) $(OUT)/libtest.a $(OUT)/libguard.a $(OUT)/libpgbaton.a
	$(call say,LD) $(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS) -lm

$(OUT)/pgbaton-years: $(YEARS_SRC:%.c=$(OUT)/%.o) $(OUT)/libpgbaton.a
	$(call say,LD) $(CC) $(ALL_LDFLAGS) -o $@ $^ $(PKG_LIBS) -lm

# Always for speed: what is checked is the protocol, not this program.
# Service may need many epochs to come back, and they make the states larger.
$(OUT)/model-back: MODEL_FLAGS := -DMODEL_EPOCHS=7
$(OUT)/model $(OUT)/model-back: tests/model/lease.cpp $(wildcard tests/model/*.h)
$(OUT)/model-votes: tests/model/votes/votes.cpp tests/model/explore.h $(wildcard tests/model/votes/*.h)
$(OUT)/model $(OUT)/model-back $(OUT)/model-votes:
	@mkdir -p $(@D)
	$(call say,CXX) $(CXX) -std=c++23 -O2 -Wall -Wextra -Wshadow -Werror -I. $(MODEL_FLAGS) -o $@ $(filter %.cpp,$^)

ifdef FLAGS
-include $(patsubst %.c,$(OUT)/%.d,$(SRC) $(TEST_LIB_SRC) $(SIM_SRC) $(YEARS_SRC) $(UNIT_SRC) $(IO_SRC) \
	$(wildcard tests/fuzz/*.c))
endif
