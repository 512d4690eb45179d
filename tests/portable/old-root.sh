#!/bin/sh
# Prints a folder with gcc 11 and old libraries from conda-forge, and makes it once, below build/.
# A library has the version of RHEL 9 or of Ubuntu 22.04, whichever is older, as far as conda-forge has it.
set -eu
cd "$(dirname "$0")/../.."
root=$PWD/build/portable/old-root
packages='gcc_impl_linux-64=11 sysroot_linux-64=2.34 libcurl=7.76.1 libpq=13 libuv=1.42 gnutls=3.7.6'
packages="$packages gmp jansson=2.14 lmdb=0.9.24 msgpack-c=3.3 yaml=0.2.2 libunistring=0.9.10"

if ! grep -qsxF "$root $packages" "$root/complete"; then
    command -v micromamba >/dev/null || { echo 'install micromamba: it gets the old libraries' >&2; exit 1; }
    rm -rf "$root"
    # shellcheck disable=SC2086 # A list of names, to be split.
    micromamba create -y -q -p "$root" -c conda-forge $packages >&2
    # The distributions add this file, and LMDB itself has none.
    printf 'Name: lmdb\nDescription: LMDB\nVersion: 0.9\nLibs: -L%s/lib -llmdb\n' "$root" \
        >"$root/lib/pkgconfig/lmdb.pc"
    # libmnl is this machine's: Debian 12 has the version of both systems.
    cp -r /usr/include/libmnl "$root/include"
    cp -P "$(pkg-config --variable=libdir libmnl)"/libmnl.so* "$root/lib"
    printf 'Name: libmnl\nDescription: libmnl\nVersion: 1.0\nLibs: -lmnl\n' >"$root/lib/pkgconfig/libmnl.pc"
    echo "$root $packages" >"$root/complete"
fi
echo "$root"
