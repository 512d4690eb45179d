#!/bin/sh
# Usage: emulate.sh FOLDER PROGRAM...
#
# For each program for arm64, writes a script into FOLDER that runs it under qemu. The script has the
# name of the program, without ".arm64". So the kernel of this machine needs no entry in binfmt_misc.
set -eu
here=$(dirname "$0")
root=$("$here/arm64-root.sh")
qemu=${root%/*}/qemu-aarch64
folder=$1
shift

# That of Debian 12 does not know PR_SET_CHILD_SUBREAPER, which the guard needs. This one is static.
if [ ! -e "$qemu" ]; then
    "$here/unpack.sh" "$qemu-root" trixie "$(dpkg --print-architecture)" qemu-user
    mv "$qemu-root/usr/bin/qemu-aarch64" "$qemu"
    rm -r "$qemu-root"
fi

mkdir -p "$folder"
for program in "$@"; do
    script=$folder/$(basename "$program" .arm64)
    # qemu's own choice of a processor signs pointers, and that is very slow to emulate.
    printf '#!/bin/sh\nexec "%s" -cpu cortex-a72 -L "%s" "%s" "$@"\n' "$qemu" "$root" "$program" \
        >"$script"
    chmod 755 "$script"
done
