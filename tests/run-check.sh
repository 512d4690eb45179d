#!/bin/sh
# Usage: run-check.sh quick|check|check-rest
#
# Runs the steps of this target of make, and ends in one line, "N passed, N failed, N skipped": each
# lint step, each build, each test of a C program or of pytest, and the simulator's own count. The
# whole output of each step is in build/TARGET/STEP.log; of a step that fails the end is shown.
#
# Tests with real servers wait most of the time. Steps that only compute run behind them, and get
# the time of the processors that is left.
set -u
cd "$(dirname "$0")/.."

MAKE=${MAKE:-make}
python=${PYTHON:-/usr/bin/python3}
cores=$(nproc)
logs=build/${1:?name quick, check or check-rest}
# The steps have their own modes and folders, whatever make was called with.
unset MAKEFLAGS MFLAGS MODE OUT FOLDERS CC CFLAGS LDFLAGS FILES CHANGED CLUSTER ORIGIN REPLICATION TTL LAPS STEPS PGFILES_SEED PGFILES_COUNT
export LC_ALL=C.UTF-8 PGBATON_BUILD="$PWD/build/check/gcc" MINUTES=1
if [ -n "${CHECK_CACHE:-}" ] && [ -d /usr/lib/ccache ]; then
    export PATH="/usr/lib/ccache:$PATH" CCACHE_DIR="$CHECK_CACHE/ccache" CCACHE_MAXSIZE=2G \
        CCACHE_BASEDIR="$PWD" CCACHE_NOHASHDIR=1
fi

# What `make check` takes from the suites of which the rest has all others.
first_seeds=200
life=tests/e2e/soak/test_life.py
findings=tests/lint/test_findings.py

rotation_minutes=6 # By tests/e2e/durations.tsv. A slower machine needs up to ten.

# shellcheck source=tests/steps.sh
. tests/steps.sh
trap 'wait; exit 130' INT

make_() { echo "$MAKE --no-print-directory -j$cores $*"; }
# This build is optimised like a release, because the simulator runs long.
make_gcc() { make_ CC=gcc OUT=build/check/gcc CFLAGS=-g1 CFLAGS+=-O2 TEST_CFLAGS=-O1 "$@"; }
make_asan() { make_ CC=gcc MODE=asan OUT=build/check/asan CFLAGS=-g1 TEST_CFLAGS=-O0 "$@"; }

# --- make quick and make check ---

read_sources() {
    step_or_skip fmt-check 300 $(make_ fmt-check)
    step includes 300 $(make_ includes)
    step shells 300 "$python" tests/lint/shells.py
    step readers 300 "$python" tests/lint/readers.py
    step links 300 tests/lint/links.sh
    counted sizes 300 tests/lint/sizes.sh
    if command -v systemd-analyze >/dev/null; then
        step sandbox 300 tests/lint/sandbox.sh
    else
        skip sandbox 'this machine has no systemd-analyze'
    fi
    step mutants 300 "$python" tests/mutants.py --find-only
    pytest_step findings 300 "$python" -m pytest -q -ra "$findings"
    pytest_step checkers 300 "$python" -m pytest -q -ra tests/jepsen/test_checkers.py
}

# without_servers MAKE: MAKE is the function that chooses the build.
without_servers() {
    read_sources
    step purity 300 $($1 purity)
    step layers 300 $($1 layers)
    step keys 600 $($1 keys)
    counted unit 1800 $($1 unit)
    counted sim 900 $($1 sim SEED=1 SEEDS=$first_seeds)
    counted years 900 $($1 years SEED=1 YEARS=10)
    counted linters 900 $($1 lint CHANGED=20)
}

quick() {
    step build 600 $(make_ build-clusters)
    without_servers make_
}

compute() { without_servers make_gcc; }

drill_the_defaults() {
    pytest_step drill-defaults 900 env ORIGIN=grown SEED=1 HOURS=0 \
        "FAULTS=cut-off-the-primary switch-over" "$python" -m pytest -q -ra tests/jepsen/drill.py
}

check() {
    step build 600 $(make_gcc build-clusters)
    [ "$code" -eq 0 ] || { echo 'left out: all tests, because the build has failed'; return; }
    behind compute
    drill_the_defaults >"$logs/defaults.report" &
    pid_defaults=$!
    counted guard-and-store 1800 $(make_gcc io) \
        "IO_SRC=$(echo tests/io/test_guard.c tests/io/test_raft_*.c)"
    counted pgfiles 1800 $(make_gcc readers)
    pytest_step drill 900 env SEED=1 HOURS=0 "FAULTS=isolate kill-the-postmaster cut-the-power" \
        "$python" -m pytest -q -ra tests/jepsen/test_hardware.py tests/jepsen/drill.py
    finish defaults
    pytest_step life 1200 env SEED=1 "$python" -u -m pytest -q -ra -s "$life"
    finish compute
    cat <<END
left out, and part of "make check-all":
    the cluster tests, the other io tests, four more faults of the drill, and a soak
    the sanitizers, PostgreSQL 13 and 19, arm64 for some revisions, and the upgrade from the last release
    the seeds $((first_seeds + 1)) to 1000, the inputs of the fuzzers, and the site of the manual
    the linters and Clang's warnings on the files that have not changed, and the tests of the linters
END
}

# --- make check-rest ---

newest_programs() {
    if pgbackrest=$(tests/get-program.sh pgbackrest 2>"$logs/get-pgbackrest.log"); then
        pytest_step e2e-newest 900 env "PG=$1" "PATH=$pgbackrest:$PATH" \
            "$python" -m pytest -q -ra tests/e2e/platforms/newest.py
    else
        skip e2e-newest "$(tail -n 1 "$logs/get-pgbackrest.log")"
    fi
}

versions() {
    for major in 13 19; do # The oldest version, and the newest.
        postgres=$(tests/get-postgres.sh $major 2>"$logs/get-postgres.log")
        if [ -n "$postgres" ]; then
            pytest_step "e2e-$major" 900 env "PG=$postgres" \
                "$python" -m pytest -q -ra tests/e2e/platforms/versions.py
            [ $major -eq 13 ] || newest_programs "$postgres"
            counted "pgfiles-$major" 1800 $(make_gcc readers) "PG=$postgres"
        else
            skip "e2e-$major" "$(cat "$logs/get-postgres.log")"
        fi
    done
    pytest_step chores 900 env MINUTES=0.4 "$python" -m pytest -q -ra tests/e2e/soak/soak_chores.py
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
    step build-asan 600 $(make_asan build-io)
    build_old
}

# The same revision always gets the same answer. A tree without one always builds.
is_the_turn_of_arm64() {
    case ${ARM64:-}:$(git rev-parse --quiet --verify HEAD 2>/dev/null) in
    1:* | : | :*[048c]) return 0 ;;
    *) return 1 ;;
    esac
}

# One build shows both that the code fits arm64 and that it links with -flto. `make portable` does more.
arm64() {
    if ! is_the_turn_of_arm64; then
        echo 'left out: arm64, which is built if the hash of the revision ends in 0, 4, 8 or c.'
        echo '    To build it, set ARM64=1, or run "make portable PARTS=arm64".'
        return
    fi
    run arm64-tools 900 tests/portable/emulate.sh build/portable # Without programs it only fetches.
    if [ "$code" -ne 0 ]; then
        skip arm64 "there are no tools or libraries for arm64: $(tail -n 1 "$log")"
        return
    fi
    step arm64-build 1800 tests/portable/build.sh arm64
    pytest_step arm64-start 300 env "PGBATON_BUILD=$PWD/build/portable/arm64/bin" \
        "$python" -m pytest -q -ra tests/e2e/platforms/other_build.py -k a_daemon_starts
}

compute_the_rest() {
    counted unit-asan 1800 $(make_asan unit)
    counted parsers 600 $(make_asan replay)
    counted years-asan 900 $(make_asan years SEED=11 YEARS=3)
    counted all-linters 900 $(make_gcc lint)
    pytest_step linter-tests 900 "$python" -m pytest -q -ra --ignore="$findings" tests/lint
    counted more-seeds 900 $(make_gcc sim SEED=$((first_seeds + 1)) SEEDS=$((1000 - first_seeds)))
    arm64
    step site 900 $(make_ site)
}

check_rest() {
    run build 600 $(make_gcc build-clusters) # After `make check` there is nothing to do.
    [ "$code" -eq 0 ] || { count 0 1 0; return; }

    behind builds
    # These restart the daemon of a primary within its lease. Beside two other clusters that may take too long.
    restarts="tests/e2e/security/test_access.py tests/e2e/clients/test_address.py
        tests/e2e/daemon/test_daemon.py"
    counted e2e-restarts 900 "$python" -B tests/run_e2e.py --record="$logs/e2e-restarts.jsonl" \
        --workers=1 $restarts
    finish builds

    behind compute_the_rest
    versions >"$logs/versions.report" & # Servers need the usual priority.
    pid_versions=$!
    counted io-asan 2400 $(make_asan io)
    finish versions
    # The fault `upgrade` alternates between this build and the last release. Without the history it
    # installs this build again. The seed names the files in build/drill.
    old=$(tail -n 1 "$logs/build-old.log")
    [ -x "$old" ] || old=$PGBATON_BUILD/pgbaton
    pytest_step more-faults 900 env "OTHER_BUILD=${old%/*}" SEED=7 HOURS=0 \
        "FAULTS=delay-packets set-the-clock upgrade damage-the-raft-store" \
        "$python" -m pytest -q -ra tests/jepsen/drill.py
    # These leave the least time to the simulator, so they come when it has done most of its work.
    counted e2e 2400 "$python" -B tests/run_e2e.py --record="$logs/e2e.jsonl" \
        --rotate=$rotation_minutes $(printf -- '--ignore=%s ' $restarts "$life")
    finish compute_the_rest

    # This leaves no processor to others.
    pytest_step soak 1200 "$python" -m pytest -q -ra -s tests/e2e/soak/soak.py
    cat <<END
left out, and part of "make check-release":
    the rotating cluster tests outside this slice, the system tests, and the long runs
    the model, the mutants, and fuzzing
END
}

case $1 in
quick) quick ;;
check) check ;;
check-rest) check_rest ;;
*) echo "there are no steps for \"$1\"; name quick, check or check-rest" >&2; exit 2 ;;
esac
sum_up
