#!/bin/sh
# Prints the program of the Patroni of Debian's newest release, which it unpacks below build/, once.
# That program runs with the Python and the libraries of this machine's own package patroni.
set -eu
cd "$(dirname "$0")/../.."

suite=trixie
folder=$PWD/build/patroni/$suite

if [ ! -x "$folder/bin/patroni" ]; then
    tests/portable/unpack.sh "$folder/root" $suite "$(dpkg --print-architecture)" patroni
    mkdir -p "$folder/bin"
    cp -r "$folder/root/usr/lib/python3/dist-packages/patroni" "$folder"
    rm -r "$folder/root"
    /usr/bin/python3 -m compileall -q "$folder/patroni"
    cat >"$folder/bin/patroni" <<END
#!/usr/bin/python3
import sys
sys.path.insert(0, "$folder")
from patroni.__main__ import main
if __name__ == "__main__":
    sys.exit(main())
END
    chmod +x "$folder/bin/patroni"
fi
echo "$folder/bin/patroni"
