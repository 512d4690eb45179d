#!/bin/sh
# Usage: get-program.sh seaweedfs|pgbackrest|pgbackrest-13
#
# Prints the folder that has conda-forge's SeaweedFS, which is a server for S3, or the pgBackRest of
# Debian's unstable suite or of Debian 13. The script installs each below build/, once.
set -eu
cd "$(dirname "$0")/.."
folder=$PWD/build/programs/$1

# The program gets the loader and the libraries of its own Debian, which lie beside it.
get_pgbackrest() {
    tests/install-packages.sh packages/portable.txt
    tests/portable/unpack.sh "$folder/root" "$1" "$(dpkg --print-architecture)" pgbackrest
    libraries=$folder/root/usr/lib/$(gcc -print-multiarch)
    install -D "$folder/root/usr/bin/pgbackrest" "$folder/bin/pgbackrest"
    patchelf --set-interpreter "$libraries"/ld-linux-*.so.? --force-rpath --set-rpath "$libraries" \
        "$folder/bin/pgbackrest"
}

mkdir -p build/programs
exec 9>build/programs/lock # Tests that run side by side may ask at once.
flock 9
if [ ! -e "$folder/complete" ]; then
    case $1 in
    seaweedfs) rm -rf "$folder" && micromamba create -y -q -p "$folder" -c conda-forge seaweedfs ;;
    pgbackrest) get_pgbackrest unstable ;;
    pgbackrest-13) get_pgbackrest trixie ;;
    *) echo "there is no program \"$1\"; name seaweedfs, pgbackrest or pgbackrest-13" && exit 2 ;;
    esac >&2
    touch "$folder/complete"
fi
echo "$folder/bin"
