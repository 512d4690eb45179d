#!/bin/sh
# Usage: job.sh start ARGUMENT... | wait | wait-for-port | stop
#
# Runs one pgbatonctl that waits for other machines. The command is a unit of systemd, so a lost
# connection does not end it. A wait prints the command's output, and has the status 75 while the
# command runs.
set -eu
unit=pgbaton-ansible
dir=/run/$unit

runs() {
    [ "$(systemctl show --value --property SubState $unit)" = running ]
}

# The kernel writes port 2223 as 08AF, and 0A for a socket that listens.
listens() {
    grep -qs ':08AF 0*:0000 0A' /proc/net/tcp /proc/net/tcp6
}

forget() {
    case $(systemctl show --value --property ActiveState $unit) in
    inactive) ;;
    failed) systemctl reset-failed $unit ;;
    *) systemctl stop $unit ;;
    esac
}

case $1 in
start)
    shift
    if runs; then
        [ "$*" != "$(cat $dir/arguments)" ] || exit 0
        echo "\"pgbatonctl $(cat $dir/arguments)\" is still running. Wait for it, or run: systemctl stop $unit"
        exit 1
    fi
    forget
    printf '%s\n' "$*" >$dir/arguments
    : >$dir/output
    systemd-run --quiet --unit $unit --remain-after-exit --property "StandardOutput=append:$dir/output" \
        --service-type exec pgbatonctl "$@" --code-file $dir/code
    ;;
wait | wait-for-port)
    for _ in $(seq 10); do
        runs || break
        if [ "$1" = wait-for-port ] && listens; then
            echo listens
            exit 0
        fi
        sleep 1
    done
    status=0
    if runs; then
        status=75
    elif [ "$(systemctl show --value --property SubState $unit)" != exited ]; then
        status=1
    fi
    cat $dir/output
    exit $status
    ;;
stop)
    forget
    rm -rf $dir
    ;;
*)
    echo "job.sh has no command \"$1\"" >&2
    exit 2
    ;;
esac
