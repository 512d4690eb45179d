# shellcheck shell=sh
# How run-check.sh runs and counts its steps. `logs` names the folder for their output.

humble=
all_begun=$(date +%s)
mkdir -p "${logs:?}"
rm -f "$logs"/*.log "$logs"/*.report "$logs/counts" "$logs/total"

# run NAME SECONDS COMMAND...: the output goes to the step's log; `code` and `log` tell the rest.
# A step hangs if it prints nothing for SECONDS, as limit.py counts them.
run() {
    name=$1
    limit=$2
    shift 2
    log=$logs/$name.log
    begun=$(date +%s)
    echo "begins  $name" >&2 # Also for a step whose report waits for `finish`.
    tests/limit.py --humbly-while="$humble" "$limit" "$log" "$@"
    code=$?
    seconds=$(($(date +%s) - begun))
    [ "$code" -ne 130 ] || { wait; exit 130; } # After Ctrl-C no further step begins.
}

# count OK BAD SKIPPED: adds to the totals and reports the step, with the reasons for what it skipped,
# and its lines that begin with "note: ".
count() {
    echo "$1 $2 $3" >>"$logs/counts"
    also=
    [ "$3" -eq 0 ] || also=", $3 skipped"
    if [ "$2" -gt 0 ]; then
        echo "FAILED  $name: $1 passed, $2 failed$also (${seconds} s), from $log:"
        grep -E '^(FAILED|ERROR|E) ' "$log" | sed 's/^/    /' # pytest's words for it.
        grep -v '^ok ' "$log" | tail -n 100 | sed 's/^/    /'
    elif [ "$1" -eq 0 ] && [ "$3" -gt 0 ]; then
        echo "skipped $name"
    else
        echo "ok      $name: $1 passed$also (${seconds} s)"
    fi
    [ "$3" -eq 0 ] || grep -E '^SKIPPED |skipped: ' "$log" | sed 's/^skipped: //; s/^/    /'
    sed -n 's/^note: /    /p' "$log"
}

# skip NAME REASON: for a step that cannot run on this machine.
skip() {
    name=$1
    log=$logs/$name.log
    echo "skipped: $2" >"$log"
    count 0 0 1
}

# A step that is one check: it succeeds or it does not.
step() {
    run "$@"
    if [ "$code" -eq 0 ]; then count 1 0 0; else count 0 1 0; fi
}

# Such a step that may also say, in a line "skipped: REASON", that it has checked nothing.
step_or_skip() {
    run "$@"
    if [ "$code" -ne 0 ]; then
        count 0 1 0
    elif grep -q '^skipped: ' "$log"; then
        count 0 0 1
    else
        count 1 0 0
    fi
}

# A step that counts for itself, in a line "N passed, N failed" or "N passed, N failed, N skipped".
counted() {
    run "$@"
    add_up "$(grep -E '^[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?$' "$log" | tail -n 1)"
}

# pytest says "3 failed, 40 passed, 1 skipped, 2 errors in 60.12s", in what order it likes.
# Finding no tests is a failure.
pytest_step() {
    run "$@"
    add_up "$(grep -E '(passed|failed|error|skipped|no tests ran).* in [0-9.]+s' "$log" | tail -n 1)"
}

# number LINE WORD: the number before the word, or 0.
number() { echo "$1" | grep -oE "[0-9]+ $2" | awk '{ sum += $1 } END { print sum + 0 }'; }

# add_up LINE: a step that has no such line, or that ends badly without having counted a failure,
# has one failure.
add_up() {
    bad=$(number "$1" '(failed|error)')
    if [ "$bad" -eq 0 ] && { [ -z "$1" ] || [ "$code" -ne 0 ]; }; then
        bad=1
    fi
    count "$(number "$1" passed)" "$bad" "$(number "$1" skipped)"
}

# behind FUNCTION: its steps run with the lowest priority, until `finish FUNCTION` waits for them.
behind() {
    : >"$logs/$1.humble"
    { humble=$logs/$1.humble; "$1"; } >"$logs/$1.report" &
    eval "pid_$1=$!"
}

finish() {
    rm -f "$logs/$1.humble"
    eval "wait \$pid_$1" || { name=$1 log=$logs/$1.report seconds=0 && count 0 1 0; }
    cat "$logs/$1.report"
}

# The last line, which the file `total` keeps. Fails if a step has failed.
sum_up() {
    echo "the steps took $(($(date +%s) - all_begun)) s; their logs are in $logs"
    awk '{ passed += $1; failed += $2; skipped += $3 }
        END { print passed " passed, " failed " failed, " skipped " skipped" }' \
        "$logs/counts" | tee "$logs/total"
    grep -q ' 0 failed' "$logs/total"
}
