#!/bin/sh
# Runs everything a change must pass and ends in one line, "N passed, N failed": each lint step,
# each build, each test of a C program or of pytest, and the simulator's own count. The whole
# output of each step is in build/check/STEP.log; of a step that fails the end is shown.
#
# Tests with real servers wait most of the time. Steps that only compute run behind them, and get
# the time of the processors that is left.
set -u
cd "$(dirname "$0")/.."

MAKE=${MAKE:-make}
python=${PYTHON:-/usr/bin/python3}
logs=build/check
runner=
# The steps have their own modes and folders, whatever make was called with.
unset MAKEFLAGS MFLAGS MODE OUT FOLDERS CC CFLAGS LDFLAGS
export LC_ALL=C.UTF-8 PGBATON_BUILD="$PWD/build/check/gcc" MINUTES=1

mkdir -p "$logs"
rm -f "$logs"/*.log "$logs"/*.report "$logs/counts"

# run NAME SECONDS COMMAND...: the output goes to the step's log; `code` and `log` tell the rest.
run() {
    name=$1
    limit=$2
    shift 2
    log=$logs/$name.log
    begun=$(date +%s)
    $runner timeout -k 10 "$limit" "$@" >"$log" 2>&1
    code=$?
    seconds=$(($(date +%s) - begun))
    [ "$code" -ne 124 ] || echo "$name did not end within $limit s" >>"$log"
}

# count OK BAD: adds to the totals and reports the step.
count() {
    echo "$1 $2" >>"$logs/counts"
    if [ "$2" -eq 0 ]; then
        echo "ok      $name: $1 passed (${seconds} s)"
    else
        echo "FAILED  $name: $1 passed, $2 failed (${seconds} s), from $log:"
        grep -E '^(FAILED|ERROR|E) ' "$log" | sed 's/^/    /' # pytest's words for it.
        grep -v '^ok ' "$log" | tail -n 100 | sed 's/^/    /'
    fi
}

# A step that is one check: it succeeds or it does not.
step() {
    run "$@"
    if [ "$code" -eq 0 ]; then count 1 0; else count 0 1; fi
}

# A step that counts for itself, in a last line "N passed, N failed". If it ends badly without
# having counted a failure, that is one.
counted() {
    run "$@"
    add_up
}

add_up() {
    totals=$(sed -n 's/^\([0-9][0-9]*\) passed, \([0-9][0-9]*\) failed$/\1 \2/p' "$log" | tail -n 1)
    ok=${totals%% *}
    bad=${totals##* }
    if [ -z "$totals" ] || { [ "$code" -ne 0 ] && [ "$bad" -eq 0 ]; }; then
        bad=$((${bad:-0} + 1))
    fi
    count "${ok:-0}" "$bad"
}

# pytest says "3 failed, 40 passed, 1 skipped, 2 errors in 60.12s", in what order it likes.
# Finding no tests is a failure.
pytest_step() {
    run "$@"
    summary=$(grep -E '(passed|failed|error|skipped|no tests ran).* in [0-9.]+s' "$log" | tail -n 1)
    number() { echo "$summary" | sed -n "s/.*[^0-9]*\b\([0-9][0-9]*\) $1.*/\1/p"; }
    ok=$(number passed)
    bad=$(($(number failed | grep . || echo 0) + $(number error | grep . || echo 0)))
    if [ "$code" -ne 0 ] && [ "$bad" -eq 0 ]; then
        bad=1
    fi
    count "${ok:-0}" "$bad"
}

make_() { echo "$MAKE --no-print-directory -j2 $*"; }

# The kernel may share the processors among sessions first (autogroup). Then nice alone is too little.
humbly() {
    setsid --wait sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"' sh "$@"
}

# behind FUNCTION: its steps run with the lowest priority. `finish FUNCTION` waits for them.
behind() {
    { runner=humbly; "$1"; } >"$logs/$1.report" &
    eval "pid_$1=$!"
}

finish() {
    eval "wait \$pid_$1" || { name=$1 log=$logs/$1.report seconds=0 && count 0 1; }
    cat "$logs/$1.report"
}

versions() {
    for major in 13 18; do # The oldest and the newest version that is supported.
        postgres=$(tests/get-postgres.sh $major 2>"$logs/get-postgres.log")
        if [ -n "$postgres" ]; then
            pytest_step "e2e-$major" 900 env "PG=$postgres" \
                "$python" -m pytest -q -ra tests/e2e/versions.py
        else
            echo "NOT RUN e2e-$major: $(cat "$logs/get-postgres.log")"
        fi
    done
}

builds() {
    # Optimised like a release, because the simulator runs long. gcc builds the tests for asan.
    step build-gcc 1800 $(make_ CC=gcc OUT=build/check/gcc CFLAGS=-g1 CFLAGS+=-O2 build-clusters)
    (runner='' && versions) & # Servers need the usual priority.
    versions_pid=$!
    behind unit
    step build-old 1800 tests/build-old.sh
    # The warnings of clang do not depend on optimisation.
    step build-clang 1800 $(make_ CC=clang OUT=build/check/clang CFLAGS=-O0 build-all build-fuzz)
    finish unit
    wait "$versions_pid"
}

unit() {
    counted unit 1800 $(make_ CC=gcc MODE=asan OUT=build/check/asan CFLAGS=-g1 unit)
}

rest() {
    step purity 300 $(make_ CC=gcc OUT=build/check/gcc purity)
    step keys 600 $(make_ CC=gcc OUT=build/check/gcc keys)
    counted parsers 300 tests/fuzz/run.sh 0 build/check/clang
    step build-asan-rest 1800 $(make_ CC=gcc MODE=asan OUT=build/check/asan CFLAGS=-g1 build-all)
    counted sim 2400 $(make_ CC=gcc OUT=build/check/gcc sim SEED=1 SEEDS=2000)
}

lint() {
    step fmt-check 300 $(make_ fmt-check)
    step includes 300 $(make_ includes)
    step links 300 tests/lint/links.sh
    step sandbox 60 tests/lint/sandbox.sh
    step mutants 60 "$python" tests/mutants.py --find-only
    pytest_step checkers 300 "$python" -m pytest -q -ra tests/jepsen/test_checkers.py
}

lint >"$logs/lint.report" &
pid_lint=$!
step build-asan 1800 $(make_ CC=gcc MODE=asan OUT=build/check/asan CFLAGS=-g1 build-tests)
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
restarts="tests/e2e/test_access.py tests/e2e/test_address.py tests/e2e/test_daemon.py"
pytest_step e2e-restarts 900 "$python" -m pytest -q -ra --durations=10 $restarts
# These leave the least time to the simulator, so they come when it has done most of its work.
pytest_step e2e 3000 "$python" -m pytest -q -ra --durations=30 -n 4 \
    --dist loadfile $(printf -- '--ignore=%s ' $restarts) tests/e2e
finish rest

# These leave no processor to others.
pytest_step soak 1200 "$python" -m pytest -q -ra -s tests/e2e/soak.py
if [ "${FUZZ:-0}" = 1 ]; then
    counted fuzz 3600 $(make_ fuzz)
fi

awk '{ passed += $1; failed += $2 } END { print passed " passed, " failed " failed"; exit failed > 0 }' \
    "$logs/counts"
