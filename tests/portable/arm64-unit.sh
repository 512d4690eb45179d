#!/bin/sh
# Builds the unit tests for arm64, where `char` has no sign, and runs them under qemu.
set -eu
cd "$(dirname "$0")/../.."
out=$PWD/build/portable/arm64-unit
tools=$(tests/portable/arm64-root.sh)/tools

set --
for source in tests/unit/test_*.c; do
    set -- "$@" "$out/${source%.c}"
done
${MAKE:-make} --no-print-directory -j"$(nproc)" OUT="$out" CC="$tools/cc" PKG_CONFIG="$tools/pkg-config" \
    AR=aarch64-linux-gnu-ar CFLAGS='-O0 -g0' "$@"
rm -rf "${out:?}/bin"
tests/portable/emulate.sh "$out/bin" "$@"
JOBS=$(nproc) tests/run-tests.sh 1800 "$out"/bin/*
