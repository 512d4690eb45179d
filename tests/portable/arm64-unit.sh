#!/bin/sh
# Builds the unit tests for arm64, where `char` has no sign, and runs them under qemu.
set -eu
cd "$(dirname "$0")/../.."
out=$PWD/build/portable/arm64-unit
tools=$(tests/portable/arm64-root.sh)/tools

build() {
    ${MAKE:-make} -s -j"$(nproc)" OUT="$out" CC="$tools/cc" PKG_CONFIG="$tools/pkg-config" \
        AR=aarch64-linux-gnu-ar "$@"
}

# Some tests simulate hours in the life of a cluster, so what they call in each step is optimised.
# The rest is not, which keeps the build short.
set --
for source in $(find base findings ha raft tests/fake -name '*.c') pgctl/*.c tests/lib/ha_lab.c; do
    set -- "$@" "$out/${source%.c}.o"
done
build CFLAGS='-O2 -g0' "$@"

set --
for source in tests/unit/test_*.c; do
    set -- "$@" "$out/${source%.c}"
done
build CFLAGS='-O0 -g0' "$@"
rm -rf "${out:?}/bin"
tests/portable/emulate.sh "$out/bin" "$@"
JOBS=$(nproc) tests/run-tests.sh 1800 "$out"/bin/*
