#!/bin/sh
# Runs everything a change must pass and ends in one line, "N passed, N failed, N skipped": each
# lint step, each build, each test of a C program or of pytest, and the simulator's own count. The
# whole output of each step is in build/check/STEP.log; of a step that fails the end is shown.
#
# Tests with real servers wait most of the time. Steps that only compute run behind them, and get
# the time of the processors that is left.
#
# With the argument "quick" it runs only lint, the unit tests and a few seeds, in the usual debug
# build. Then the logs are in build/quick.
set -u
cd "$(dirname "$0")/.."

MAKE=${MAKE:-make}
python=${PYTHON:-/usr/bin/python3}
cores=$(nproc)
logs=build/${1:-check}
# The steps have their own modes and folders, whatever make was called with.
unset MAKEFLAGS MFLAGS MODE OUT FOLDERS CC CFLAGS LDFLAGS
export LC_ALL=C.UTF-8 PGBATON_BUILD="$PWD/build/check/gcc" MINUTES=1

# shellcheck source=tests/steps.sh
. tests/steps.sh

make_() { echo "$MAKE --no-print-directory -j$cores $*"; }

versions() {
    for major in 13 18; do # The oldest version, and the newest one that conda-forge has.
        postgres=$(tests/get-postgres.sh $major 2>"$logs/get-postgres.log")
        if [ -n "$postgres" ]; then
            pytest_step "e2e-$major" 900 env "PG=$postgres" \
                "$python" -m pytest -q -ra tests/e2e/platforms/versions.py
        else
            skip "e2e-$major" "$(cat "$logs/get-postgres.log")"
        fi
    done
}

# Without the history the script says why it builds nothing, and prints no path.
build_old() {
    run build-old 1800 tests/build-old.sh
    if [ "$code" -ne 0 ]; then
        count 0 1 0
    elif [ -x "$(tail -n 1 "$log")" ]; then
        count 1 0 0
    else
        skip build-old "$(cat "$log")"
    fi
}

builds() {
    # Optimised like a release, because the simulator runs long. gcc builds the tests for asan.
    step build-gcc 1800 $(make_ CC=gcc OUT=build/check/gcc CFLAGS=-g1 CFLAGS+=-O2 build-clusters)
    (runner='' && versions) & # Servers need the usual priority.
    versions_pid=$!
    behind unit
    build_old
    # The warnings of clang depend neither on optimisation nor on what a debugger is told.
    step build-clang 1800 $(make_ CC=clang OUT=build/check/clang CFLAGS=-g1 CFLAGS+=-O0 \
        build-clusters build-fuzz compile-tests)
    finish unit
    wait "$versions_pid"
}

unit() {
    counted unit 1800 $(make_ CC=gcc MODE=asan OUT=build/check/asan CFLAGS=-g1 unit)
}

# One build shows both that the code fits arm64 and that it links with -flto. `make portable` does more.
arm64() {
    run arm64-tools 900 tests/portable/emulate.sh build/portable # Without programs it only fetches.
    if [ "$code" -ne 0 ]; then
        skip arm64 "there are no tools or libraries for arm64: $(tail -n 1 "$log")"
        return
    fi
    step arm64-build 1800 tests/portable/build.sh arm64
    pytest_step arm64-start 300 env "PGBATON_BUILD=$PWD/build/portable/arm64/bin" \
        "$python" -m pytest -q -ra tests/e2e/platforms/other_build.py -k a_daemon_starts
}

rest() {
    step purity 300 $(make_ CC=gcc OUT=build/check/gcc purity)
    step layers 300 $(make_ CC=gcc OUT=build/check/gcc layers)
    step keys 600 $(make_ CC=gcc OUT=build/check/gcc keys)
    counted parsers 300 tests/fuzz/run.sh 0 build/check/clang
    step build-asan-rest 1800 $(make_ CC=gcc MODE=asan OUT=build/check/asan CFLAGS=-g1 build-all)
    counted linters 1800 $(make_ CC=gcc OUT=build/check/gcc lint)
    pytest_step linter-tests 900 "$python" -m pytest -q -ra tests/lint
    counted sim 2400 $(make_ CC=gcc OUT=build/check/gcc sim SEED=1 SEEDS=1000)
    arm64
}

lint() {
    step fmt-check 300 $(make_ fmt-check)
    step includes 300 $(make_ includes)
    step links 300 tests/lint/links.sh
    counted sizes 60 tests/lint/sizes.sh
    if command -v systemd-analyze >/dev/null; then
        step sandbox 60 tests/lint/sandbox.sh
    else
        skip sandbox 'this machine has no systemd-analyze'
    fi
    step mutants 60 "$python" tests/mutants.py --find-only
    pytest_step checkers 300 "$python" -m pytest -q -ra tests/jepsen/test_checkers.py
}

if [ "${1:-}" = quick ]; then
    lint
    step build 1800 $(make_ build-clusters)
    step purity 300 $(make_ purity)
    step layers 300 $(make_ layers)
    step keys 600 $(make_ keys)
    counted unit 1800 $(make_ unit)
    counted sim 2400 $(make_ sim SEED=1 SEEDS=200)
    counted linters 1800 $(make_ lint)
    sum_up
    exit
fi

lint >"$logs/lint.report" &
pid_lint=$!
# Only what the first tests need. The unit tests are built while those wait.
step build-asan 1800 $(make_ CC=gcc MODE=asan OUT=build/check/asan CFLAGS=-g1 build-io)
finish lint

behind builds
counted io 2400 $(make_ CC=gcc MODE=asan OUT=build/check/asan CFLAGS=-g1 io)
finish builds

behind rest
# Seven of the faults. The nodes are upgraded to the build of the other compiler.
pytest_step drill 900 env "OTHER_BUILD=$PWD/build/check/clang" SEED=1 HOURS=0 \
    "FAULTS=isolate kill-the-postmaster delay-packets set-the-clock upgrade cut-the-power damage-the-raft-store" \
    "$python" -m pytest -q -ra tests/jepsen/test_hardware.py tests/jepsen/drill.py
# These restart the daemon of a primary within its lease. Beside two other clusters that may take too long.
restarts="tests/e2e/security/test_access.py tests/e2e/clients/test_address.py
    tests/e2e/daemon/test_daemon.py"
pytest_step e2e-restarts 900 "$python" -m pytest -q -ra --durations=10 $restarts
# These leave the least time to the simulator, so they come when it has done most of its work.
pytest_step e2e 3000 env MINUTES=0.4 "$python" -m pytest -q -ra --durations=30 -n $((2 * cores)) \
    -m 'not long' --dist loadfile $(printf -- '--ignore=%s ' $restarts) \
    -o 'python_files=test_*.py soak_chores.py' tests/e2e
finish rest

# These leave no processor to others.
pytest_step soak 1200 "$python" -m pytest -q -ra -s tests/e2e/soak/soak.py
if [ "${FUZZ:-0}" = 1 ]; then
    counted fuzz 3600 $(make_ fuzz)
fi

sum_up
