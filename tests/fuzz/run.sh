#!/bin/bash
# Usage: run.sh SECONDS BUILD [TARGET...]
#
# Runs each fuzz target, or those that are named, for SECONDS. 0: only the inputs that we have,
# which any build can replay. With JOBS=2 in the environment, two run at the same time.
#
# A run begins with the inputs of tests/fuzz/corpus, which people wrote, and of found.tar.gz, which
# earlier campaigns found. What it finds is kept in BUILD/corpus, and the next run goes on from
# there. An input that ends a target is in BUILD/found. The last line is "N passed, N failed".
set -u
cd "$(dirname "$0")/../.."

seconds=$1
build=$2
shift 2
[ $# -gt 0 ] || set -- $(ls tests/fuzz/corpus)
mkdir -p "$build/found" "$build/corpus"
tar -xf tests/fuzz/found.tar.gz -C "$build/corpus" || exit 1

run_target() {
    local target=$1 log=$build/$1.log kept=$build/corpus/$1
    local limit=-max_total_time=$seconds TIMEFORMAT='processor %0U'

    [ "$seconds" -ne 0 ] || limit=-runs=0
    mkdir -p "$kept"
    if { time "$build/tests/fuzz/fuzz_$target" "$limit" -timeout=120 -rss_limit_mb=4096 \
        -artifact_prefix="$build/found/$target-" "$kept" "tests/fuzz/corpus/$target"; } >"$log" 2>&1
    then
        awk -v target="$target" '
            $2 == "DONE" { runs = substr($1, 2); edges = $3 == "cov:" ? $4 " edges, " : "" }
            $1 == "processor" { print "ok      " target ": " runs " runs, " edges $2 " s of a processor" }
        ' "$log"
    else
        printf 'FAILED  %s, from %s:\n%s\n' "$target" "$log" "$(tail -n 40 "$log" | sed 's/^/    /')"
    fi
}

for target in "$@"; do
    while [ "$(jobs -rp | wc -l)" -ge "${JOBS:-1}" ]; do
        wait -n
    done
    run_target "$target" &
done | awk -v count=$# '
    { print; fflush() }
    /^ok / { passed++ }
    END { print passed + 0 " passed, " count - passed " failed"; exit passed != count }'
