#!/bin/sh
# run.sh PROGRAM holds|broken|back|stuck [STATES]: the runs of that kind in runs.txt, one line each.
# runs.txt says what each kind must find. Ends in "N passed, N failed"; what a run that fails has
# found is shown. V=1 shows the traces of the broken ones, too.
set -u
program=$1
kind=$2
passed=0
failed=0
found=$(mktemp)
trap 'rm -f "$found"' EXIT

case $kind in
holds) wanted=0 states=1000000 ;;
broken) wanted=1 states=4000000 ;; # It ends with the violation, so few runs need them all.
back) wanted=0 states=300000 ;;
stuck) wanted=1 states=300000 ;;
*) echo "usage: run.sh PROGRAM holds|broken|back|stuck [STATES]" >&2 && exit 2 ;;
esac
states=${3:-$states}
while read -r run arguments; do
    [ "$run" = "$kind" ] || continue
    case $arguments in
    "votes "*) model=$program-votes ;;
    *) model=$program ;;
    esac
    # shellcheck disable=SC2086 # One word each.
    "$model" states="$states" ${arguments#votes } >"$found" 2>&1
    code=$?
    if [ "$code" -eq "$wanted" ]; then
        passed=$((passed + 1))
        echo "ok      $arguments: $(head -n 1 "$found")"
        [ -z "${V:-}" ] || tail -n +2 "$found"
    else
        failed=$((failed + 1))
        echo "FAILED  $arguments:"
        cat "$found"
    fi
done <"$(dirname "$0")/runs.txt"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
