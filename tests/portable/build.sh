#!/bin/sh
# Usage: build.sh arm64|rhel9|ubuntu22
#
# Builds the programs as a package for that system would, and fails at any warning. Afterwards
# build/portable/SYSTEM/bin has them in a form that runs on this machine.
set -eu
cd "$(dirname "$0")/../.."
out=$PWD/build/portable/$1
programs='pgbaton pgbaton-guard pgbatonctl'

# ccache writes relative names into the lists of headers, and make misses those with an absolute OUT.
build() {
    ${MAKE:-make} --no-print-directory -j"$(nproc)" MODE=release OUT="${out#"$PWD/"}" "$@" all
    rm -rf "${out:?}/bin"
    mkdir "$out/bin"
}

# Without fat objects and without debug information, because `make check-all` waits for it.
for_arm64() {
    tools=$(tests/portable/arm64-root.sh)/tools
    build CC="$tools/cc" PKG_CONFIG="$tools/pkg-config" AR=aarch64-linux-gnu-gcc-ar \
        CFLAGS='-Werror -g0 -flto=auto'
    # The daemon starts the guard that lies beside its own program.
    for program in $programs; do
        cp "$out/$program" "$out/bin/$program.arm64"
    done
    tests/portable/emulate.sh "$out/bin" "$out"/bin/*.arm64
}

# with_old_libraries CFLAGS LDFLAGS. The programs get the loader of the old glibc, too.
with_old_libraries() {
    root=$(tests/portable/old-root.sh)
    gcc=$root/bin/x86_64-conda-linux-gnu-gcc
    glibc=$root/x86_64-conda-linux-gnu/sysroot/lib64
    export PKG_CONFIG_LIBDIR="$root/lib/pkgconfig"
    build CC="$gcc" AR="$gcc-ar" CFLAGS="-Werror -isystem $root/include $1" \
        LDFLAGS="-Wl,-rpath-link,$root/lib $2"
    for program in $programs; do
        cp "$out/$program" "$out/bin"
    done
    patchelf --set-interpreter "$glibc/ld-linux-x86-64.so.2" --force-rpath --set-rpath "$glibc:$root/lib" \
        "$out/bin/pgbaton" "$out/bin/pgbatonctl"
    # The compiler of conda-forge gives every program such a path, and a static one cannot start with it.
    patchelf --remove-rpath "$out/bin/pgbaton-guard"
}

# The flags of redhat-rpm-config. Its files of specs are missing here: two of them add -fPIE and -pie,
# and one loads annobin, which only adds notes.
for_rhel9() {
    with_old_libraries "-O2 -flto=auto -ffat-lto-objects -fexceptions -g -grecord-gcc-switches -pipe -Wall \
        -Werror=format-security -Wp,-D_FORTIFY_SOURCE=2 -Wp,-D_GLIBCXX_ASSERTIONS -fstack-protector-strong \
        -m64 -march=x86-64-v2 -mtune=generic -fasynchronous-unwind-tables -fstack-clash-protection \
        -fcf-protection" "-Wl,-z,relro -Wl,--as-needed -Wl,-z,now"
}

# The flags of Ubuntu's dpkg-buildflags.
for_ubuntu22() {
    with_old_libraries "-g -O2 -flto=auto -ffat-lto-objects -fstack-protector-strong -Wformat \
        -Werror=format-security" "-Wl,-Bsymbolic-functions -flto=auto -ffat-lto-objects -Wl,-z,relro"
}

"for_$1"
