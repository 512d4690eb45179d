#!/bin/sh
# Usage: get-postgres.sh MAJOR
#
# Prints the folder of a PostgreSQL of this major version, for `make e2e PG=FOLDER`: Debian's if it
# is installed, else conda-forge's. micromamba installs that one below build/, once. A version that is too
# new for conda-forge comes from Debian's unstable or experimental suite. If there is none, the script
# prints no folder and says why.
set -eu
cd "$(dirname "$0")/.."

major=$1
debian=/usr/lib/postgresql/$major
folder=$PWD/build/postgresql/$major
newest_of_conda=18

# The programs get the loader and the libraries of their own Debian, which lie beside them.
from_unstable() {
    root=$folder-root
    tests/install-packages.sh packages/portable.txt || return
    tests/portable/unpack.sh "$root" "unstable experimental" "$(dpkg --print-architecture)" \
        "postgresql-$major" || return
    libraries=$root/usr/lib/$(gcc -print-multiarch)
    for program in "$root$debian"/bin/*; do
        [ "$(head -c 4 "$program" | tail -c 3)" != ELF ] ||
            patchelf --set-interpreter "$libraries"/ld-linux-*.so.? --force-rpath --set-rpath "$libraries" \
                "$program" || return
    done
    ln -s "$root$debian" "$folder"
}

if [ -x "$debian/bin/initdb" ]; then
    echo "$debian"
    exit 0
fi
if [ ! -e "$folder/complete" ] && [ "$major" -gt $newest_of_conda ]; then
    rm -rf "$folder"
    log=$(from_unstable 2>&1) || {
        echo "cannot get postgresql-$major from Debian: $(echo "$log" | grep . | tail -n 1)" >&2
        exit 0
    }
    touch "$folder/complete"
elif [ ! -e "$folder/complete" ]; then
    command -v micromamba >/dev/null || {
        echo "there is no PostgreSQL $major; install micromamba, or Debian's postgresql-$major" >&2
        exit 0
    }
    rm -rf "$folder"
    log=$(micromamba create -y -q -p "$folder" -c conda-forge "postgresql=$major" 2>&1) || {
        echo "micromamba cannot install postgresql=$major: $(echo "$log" | grep . | tail -n 1)" >&2
        exit 0
    }
    touch "$folder/complete"
fi
setpriv --reuid=postgres --regid=postgres --clear-groups "$folder/bin/postgres" --version \
    >/dev/null 2>&1 || {
    echo "the user postgres cannot run $folder/bin/postgres" >&2
    exit 0
}
echo "$folder"
