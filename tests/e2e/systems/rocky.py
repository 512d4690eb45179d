"""Rocky Linux 9, made from Debian 13 with its rpm, dnf and firewalld; for pgdg.py and redhat.py.

The files that name the system follow SPECS/rocky-release.spec in the repository
codacy-open-source-projects-scans/rocky-release, commit 8efadfc805b2. We have no source for the
rest: bash as /bin/sh, the locale en_US.UTF-8, and a firewalld that is on. Its zone `public` is
firewalld's own.
"""

import pathlib
import re
import subprocess

import debian_root
import manual
import repack
from host import ROOT
from repack import File, Rpm, lines
from system import System

VERSION = "13"

# The machines are offline, so they get the libraries of the programs that we repack.
ADD_TOOLS = """
printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
apt-get update
apt-get install --yes --no-install-recommends dnf rpm firewalld libpq5 libicu76 libxslt1.1 \\
    libreadline8t64 libssh2-1t64 libcares2 libevent-2.1-7t64 libnss-myhostname
localedef -i en_US -f UTF-8 en_US.UTF-8
rm /usr/sbin/policy-rc.d
"""

# rpm knows nothing of what Debian has installed, so one package provides all of that. Debian 12
# and RHEL 9 have other names for the libraries of msgpack and libunistring than Debian 13.
BECOME_ROCKY = r"""
systemctl disable apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer
rm -r /etc/apt /etc/dpkg /etc/debian_version /etc/resolv.conf /usr/lib/apt /usr/bin/apt* \
    /usr/bin/dpkg* /usr/sbin/dpkg* /usr/bin/deb-systemd-* /usr/sbin/update-rc.d \
    /usr/sbin/invoke-rc.d /usr/sbin/locale-gen /var/cache/apt /var/lib/apt
mv /var/lib/dpkg/alternatives /var/lib/alternatives
rm -r /var/lib/dpkg
printf '#!/bin/sh\nexec /usr/bin/update-alternatives --admindir /var/lib/alternatives "$@"\n' \
    >/usr/sbin/alternatives
chmod +x /usr/sbin/alternatives

echo 'Rocky Linux release 9.7 (Blue Onyx)' >/etc/rocky-release
ln -s rocky-release /etc/redhat-release
ln -s rocky-release /etc/system-release
cat >/usr/lib/os-release <<END
NAME="Rocky Linux"
VERSION="9.7 (Blue Onyx)"
ID="rocky"
ID_LIKE="rhel centos fedora"
VERSION_ID="9.7"
PLATFORM_ID="platform:el9"
PRETTY_NAME="Rocky Linux 9.7 (Blue Onyx)"
END
echo 'disable *' >/usr/lib/systemd/system-preset/99-default-disable.preset
ln -sf bash /usr/bin/sh
groupmod --gid 133 tape  # 26 is the number of the group postgres.
echo LANG=en_US.UTF-8 >/etc/locale.conf
printf '127.0.0.1 localhost\n::1 localhost\n' >/etc/hosts

libraries=$(dirname /usr/lib/*/libmsgpack-c.so.2)
ln -s libmsgpack-c.so.2 "$libraries/libmsgpackc.so.2"
ln -s libunistring.so.5 "$libraries/libunistring.so.2"
mkdir -p /etc/rpm /var/lib/rpm /tmp/base
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
cat >/tmp/base/base.spec <<END
Name: rocky-release
Version: 9.7
Release: 1.el9
Summary: The base system of an imitation
License: BSD
Provides: system-release = 9.7, system-release(releasever) = 9, redhat-release = 9.7
Provides: /bin/sh, /usr/sbin/useradd, shadow-utils, systemd, firewalld, firewalld-filesystem
Provides: diffutils, rtld(GNU_HASH), libmsgpackc.so.2()(64bit), libunistring.so.2()(64bit)
$(find "$libraries" -maxdepth 1 -type f -name '*.so*' | /usr/lib/rpm/elfdeps --provides |
    sed 's/^/Provides: /')
%description
%files
END
rpmbuild -bb --define '_topdir /tmp/base' /tmp/base/base.spec
rpm --install /tmp/base/RPMS/*/*.rpm
rm -r /tmp/base
"""

# Both kinds of packages make this user.
ADD_POSTGRES = lines(
    "getent group postgres >/dev/null || groupadd --system --gid 26 postgres",
    "getent passwd postgres >/dev/null || useradd --system --uid 26 --gid postgres "
    "--no-create-home --home-dir /var/lib/pgsql --shell /bin/bash postgres")


def service_scripts(unit, before="", after=""):
    """As with the macros of systemd: nothing starts, and an update restarts what runs."""
    return lines(
        "%pre", before,
        "%post", f'[ "$1" -gt 1 ] || systemctl --no-reload preset {unit}', after,
        "%preun", f'[ "$1" -gt 0 ] || systemctl --no-reload disable --now {unit}',
        "%postun", "systemctl daemon-reload", f'[ "$1" -eq 0 ] || systemctl try-restart {unit}')


def unit_file(*service):
    return File(lines("[Unit]", "After=network-online.target", "[Service]", *service,
                      "[Install]", "WantedBy=multi-user.target"))


def pgbouncer_ini(files):
    """PgBouncer's own sample, without Debian's paths.

    The users are those of pgbouncer-ini.patch in kb2000/pgbouncer, commit 90a6b5f37bb9, which is a
    copy of Fedora's package. We have no source for PGDG's patch of that name.
    """
    sample = files["/usr/share/doc/pgbouncer/examples/pgbouncer.ini"].content.decode()
    return repack.with_settings(sample, {
        "logfile": "/var/log/pgbouncer/pgbouncer.log", "pidfile": "/run/pgbouncer/pgbouncer.pid",
        "unix_socket_dir": "/tmp", "admin_users": "postgres", "stats_users": "stats, postgres",
    }, comment=";")


def pgbackrest(debian, release, relations=""):
    """PGDG's, without its unit for a TLS server.

    pgdg-packaging/pgdg-rpms, rpm/redhat/main/common/pgbackrest/main/: pgbackrest.spec,
    0c8a7059b28e, pgbackrest-conf.patch, c99103449aaf, and pgbackrest-tmpfiles.d, 19e217f3b110.
    """
    version, files = repack.unpack(debian, "pgbackrest")
    scripts = lines("%pre", ADD_POSTGRES, f"install -d -m 700 -o postgres -g postgres {Rocky.home}")
    return Rpm("pgbackrest", version, release, relations, scripts, {
        "/usr/bin/pgbackrest": files["/usr/bin/pgbackrest"],
        "/etc/pgbackrest.conf": File("[global]\nrepo1-path=/var/lib/pgbackrest\n", is_config=True),
        "/usr/lib/tmpfiles.d/pgbackrest.conf": File(f"d {Rocky.home} 0700 postgres postgres -\n"),
    } | {f"/var/{part}/pgbackrest": repack.folder(0o700, "postgres")
         for part in ("lib", "log", "spool")})


def repository(name, rpms):
    """A layer with that repository. rpms(debian) returns what repack.publish() puts into it."""
    debian = debian_root.root(VERSION)
    recipe = [pathlib.Path(__file__).with_name(f"{module}.py").read_text()
              for module in ("repack", "rocky", rpms.__module__)]
    return debian_root.layer(
        name, debian, recipe, lambda new: repack.publish(new / "upper", name, *rpms(debian)))


class Rocky(System):
    debian = debian_root.VERSIONS[VERSION]
    home = "/var/lib/pgsql"
    package_suffix = ".rpm"
    firewall, firewall_program = "firewalld", "firewall-cmd"
    foreign_advice = (r"\b(apt|apt-get|dpkg|dpkg-reconfigure|locale-gen|ufw|pg_\w+cluster)\b"
                      r"|/(var/lib|usr/lib|etc)/postgresql\b")

    def __init__(self, name, programs, server, heading, repositories):
        """`server` has the packages of a node, and `heading` is its part of the install page."""
        self.name, self.programs, self.server = name, programs, server
        self.heading, self.repositories = heading, repositories

    def root(self):
        tools = debian_root.changed_by("rpm-tools", debian_root.root(VERSION), ADD_TOOLS)
        layers = [repository(*each) for each in self.repositories.items()]
        return ":".join([*map(str, layers), debian_root.changed_by("rocky", tools, BECOME_ROCKY)])

    def build_package(self, folder):
        done = subprocess.run(["make", "-C", ROOT, "rpm"], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True)
        assert done.returncode == 0, f"make rpm fails: {done.stdout[-6000:]}"
        [package] = ROOT.glob("build/rpm/pgbaton-*.rpm")
        return package

    def install(self, machine, *packages):
        self._dnf(machine, "install", *packages)

    def install_pgbaton(self, machine, package):
        part = manual.page("install").split(f"\n### {self.heading}\n")[1].split("\n##")[0]
        for line in manual.lines(part):
            program, *words = re.sub(r"\./pgbaton-\S+", package, manual.here(line)).split()
            assert program == "dnf", line
            self._dnf(machine, *words)

    def open_firewall(self, machine, *ports):
        machine.run("firewall-cmd", "--permanent", *(f"--add-port={port}/tcp" for port in ports))
        machine.run("firewall-cmd", "--reload")

    def offer_update(self, machine):
        repack.offer_updates(machine)

    def update(self, machine):
        self._dnf(machine, "upgrade", "--refresh")

    @staticmethod
    def _dnf(machine, *words):
        """dnf ends with 0 even if a script of a package fails."""
        said = machine.run("dnf", "--assumeyes", *words)
        assert "scriptlet failed" not in said, f"{machine.name}: dnf {words}: {said}"
