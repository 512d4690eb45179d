#!/bin/sh
# Usage: unpack.sh FOLDER SUITES ARCHITECTURE PACKAGE...
#
# Makes FOLDER anew, with the files of these Debian packages and of all that they depend on. apt works
# with lists and a cache of its own, and no script of a package runs. So this machine gets no second
# architecture, and none of its packages changes.
set -eu
root=$1
suites=$2
architecture=$3
shift 3
apt=$root/apt
mirror=$("$(dirname "$0")/mirror.sh")

own_apt() { apt-get -qq -c "$apt/settings" "$@" >&2; }

rm -rf "$root"
mkdir -p "$apt/lists/partial" "$apt/archives/partial" "$apt/none" "$root/DEBIAN"
touch "$apt/status"
for suite in $suites; do
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main"
done >"$apt/sources.list"
# Of experimental, apt may take only what is built from the source of the first package.
printf 'Package: src:%s\nPin: release a=experimental\nPin-Priority: 500\n' "$1" >"$apt/preferences"
# These come on top of the machine's settings, so its proxy applies. Its hooks concern its own lists.
cat >"$apt/settings" <<END
#clear APT::Architectures;
#clear APT::Update;
APT { Architecture "$architecture"; Architectures { "$architecture"; }; Default-Release ""; };
APT::Sandbox::User "$(id -un)";
Acquire::Languages "none";
Dir { State "$apt"; State::status "$apt/status"; Cache "$apt"; };
Dir::Etc { SourceList "$apt/sources.list"; SourceParts "$apt/none"; };
Dir::Etc { Preferences "$apt/preferences"; PreferencesParts "$apt/none"; };
END
own_apt update --error-on=any
own_apt install --yes --download-only --no-install-recommends "$@"
for package in "$apt"/archives/*.deb; do
    dpkg-deb --extract "$package" "$root"
    # From these two files dpkg-shlibdeps learns what a package must depend on. Only libraries have them.
    dpkg-deb --control "$package" "$apt/control"
    for list in shlibs symbols; do
        [ ! -e "$apt/control/$list" ] || cat "$apt/control/$list" >>"$root/DEBIAN/$list"
    done
    rm -r "$apt/control"
done
rm -r "$apt"
[ -e "$root/lib" ] || ln -s usr/lib "$root/lib" # Since Debian 13 all of it is below /usr.
find "$root" -type l -lname '/*' | while read -r link; do
    ln -sfn "$root$(readlink "$link")" "$link"
done
