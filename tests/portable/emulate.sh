#!/bin/sh
# Usage: emulate.sh FOLDER PROGRAM...
#
# For each program for arm64, writes a script into FOLDER that runs it under qemu. The script has the
# name of the program, without ".arm64". So the kernel of this machine needs no entry in binfmt_misc.
set -eu
root=$("$(dirname "$0")/arm64-root.sh")
folder=$1
shift

mkdir -p "$folder"
for program in "$@"; do
    script=$folder/$(basename "$program" .arm64)
    # qemu's own choice of a processor signs pointers, and that is very slow to emulate.
    printf '#!/bin/sh\nexec qemu-aarch64 -cpu cortex-a72 -L "%s" "%s" "$@"\n' "$root" "$program" >"$script"
    chmod 755 "$script"
done
