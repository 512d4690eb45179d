#!/bin/sh
# Prints the address from which this machine gets Debian's packages.
set -eu

mirror() {
    # shellcheck disable=SC2016 # apt fills it in.
    apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | grep -m 1 .
}

mirror || { apt-get update -qq >&2; mirror; } || {
    echo 'apt knows no mirror of Debian: run "apt-get update" as root' >&2
    exit 1
}
