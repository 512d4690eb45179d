# `make rpm` builds this. The scripts use no macros of systemd, so the package is the same wherever it
# is built, and a test on Debian can install it.
# `--with site` adds the manual as HTML, for which docs/site/build.sh needs MkDocs and Lunr.
%bcond_with site

Name:           pgbaton
Version:        0.9.0
Release:        1%{?dist}
Summary:        High availability for PostgreSQL, with Raft inside
License:        PostgreSQL
Source0:        %{name}-%{version}.tar.gz

BuildRequires:  gcc
BuildRequires:  glibc-static
BuildRequires:  libunistring-devel
BuildRequires:  make
BuildRequires:  pkgconfig(gnutls)
BuildRequires:  pkgconfig(jansson)
BuildRequires:  pkgconfig(libcurl)
BuildRequires:  pkgconfig(libmnl)
BuildRequires:  pkgconfig(libpq)
BuildRequires:  pkgconfig(libuv)
BuildRequires:  pkgconfig(lmdb)
BuildRequires:  (pkgconfig(msgpack-c) or pkgconfig(msgpack))
BuildRequires:  pkgconfig(yaml-0.1)

Requires:       diffutils
Requires(pre):  shadow-utils
# Since 4.19 rpm wants a package that provides the owner of each file. A witness has no other one.
Provides:       group(postgres)
Provides:       user(postgres)
# PGDG's servers provide this name too, so a machine that has any server gets no second one.
Recommends:     postgresql-server >= 13
# A failover needs pg_waldump. PGDG's server brings it, and Red Hat has it in postgresql-contrib.
# PGDG's contrib of each version provides that name too, and could bring a second server.
Recommends:     (/usr/bin/pg_waldump if /usr/bin/postgres)
Recommends:     pgbackrest
Suggests:       haproxy
Suggests:       pgbouncer

%description
pgbaton keeps a PostgreSQL cluster available. One node is the primary, and the
others are replicas that follow it. When the primary is lost, a replica takes
its place within seconds. Each node runs one daemon. The daemons agree with each
other by the Raft protocol, so no other service such as etcd is needed.

%prep
%autosetup

%build
%set_build_flags
%make_build MODE=release OUT=build/release all

%install
%set_build_flags
%make_install PREFIX=%{_prefix}
rm %{buildroot}%{_docdir}/%{name}/LICENSE
%if %{with site}
docs/site/build.sh %{buildroot}%{_docdir}/%{name}/html
rm %{buildroot}%{_docdir}/%{name}/html/.pgbaton-manual
%endif
install -d -m 700 %{buildroot}%{_sysconfdir}/%{name}

%pre
# Once the files are unpacked, any restart of the service would start them beside the old members.
if [ "$1" -gt 1 ] && systemctl --quiet is-active pgbaton.service 2>/dev/null; then
    case $(pgbaton --version) in "pgbaton 0."[1-7].*)
        echo "A rolling upgrade of pgbaton needs 0.8.0 or later, and an older version is running." >&2
        echo "Upgrade all nodes to 0.8.0 first, or stop the service on all older nodes." >&2
        exit 1
        ;;
    esac
fi
# As the packages of PostgreSQL do it. A witness has none of them.
getent group postgres >/dev/null || groupadd -g 26 -o -r postgres
getent passwd postgres >/dev/null ||
    useradd -M -g postgres -o -r -d /var/lib/pgsql -s /bin/bash -c "PostgreSQL Server" -u 26 postgres

%post
# Nothing starts before there are settings. On an upgrade only the daemon is replaced, and PostgreSQL
# keeps running.
if [ "$1" -gt 1 ] && [ -d /run/systemd/system ] && systemctl --quiet is-active pgbaton.service; then
    systemctl daemon-reload
    settings=/etc/pgbaton/pgbaton.yaml
    if [ -e $settings ] && ! pgbaton --validate-config $settings; then
        echo "The old pgbaton keeps running, because the new one may not start with $settings." >&2
        echo "Correct it, and then run: pgbatonctl restart-daemon" >&2
    elif [ -e $settings ]; then
        pgbatonctl -c $settings restart-daemon || : # It says what is wrong.
    else
        echo "Replacing the daemon of pgbaton. PostgreSQL keeps running, so systemd's warnings"
        echo "about a killed main process and left-over processes are expected."
        systemctl kill --kill-who=main --signal=KILL pgbaton.service || :
    fi
fi
# The watcher of PgBouncer takes the new program. PgBouncer and its clients notice nothing.
if [ "$1" -gt 1 ] && [ -d /run/systemd/system ] && systemctl --quiet is-active pgbaton-pgbouncer-watch.service; then
    systemctl try-restart pgbaton-pgbouncer-watch.service || :
fi

%preun
# On removal the daemon hands the cluster over and stops PostgreSQL.
if [ "$1" -eq 0 ] && [ -d /run/systemd/system ]; then
    systemctl --quiet disable --now pgbaton-backup-test.timer || :
    systemctl stop pgbaton-backup-test.service || :
    systemctl --quiet disable --now pgbaton.service || :
    # Without its watcher, PgBouncer would lead its clients to a former primary one day.
    if [ -e /etc/systemd/system/pgbaton-pgbouncer-watch.service ]; then
        pgbatonctl pgbouncer disable --local || systemctl stop pgbaton-pgbouncer-watch.service || :
    fi
fi

%files
%license LICENSE
%{_bindir}/pgbaton
%{_bindir}/pgbaton-guard
%{_bindir}/pgbatonctl
%{_prefix}/lib/systemd/system/pgbaton.service
%{_prefix}/lib/systemd/system/pgbaton-backup-*
%{_prefix}/lib/systemd/system/multi-user.target.wants/pgbaton-backup-clean.service
%{_prefix}/lib/firewalld/services/pgbaton.xml
%config(noreplace) %{_sysconfdir}/ufw/applications.d/pgbaton
%{_datadir}/bash-completion/completions/pgbatonctl
%{_mandir}/man1/pgbatonctl.1*
%{_mandir}/man8/pgbaton.8*
%{_mandir}/man8/pgbaton-guard.8*
%{_docdir}/%{name}
%dir %attr(0700, postgres, postgres) %{_sysconfdir}/%{name}

%changelog
* Sat Jan 09 2027 pgbaton contributors <contributors@pgbaton.invalid> - 0.9.0-1
- Read CHANGELOG.md before you upgrade

* Tue Jan 05 2027 pgbaton contributors <contributors@pgbaton.invalid> - 0.8.0-1
- Read CHANGELOG.md before you upgrade

* Mon Jan 04 2027 pgbaton contributors <contributors@pgbaton.invalid> - 0.7.0-1
- Read CHANGELOG.md before you upgrade

* Mon Jan 04 2027 pgbaton contributors <contributors@pgbaton.invalid> - 0.6.0-1
- Read CHANGELOG.md before you upgrade

* Fri Jan 01 2027 pgbaton contributors <contributors@pgbaton.invalid> - 0.5.0-1
- Read CHANGELOG.md before you upgrade

* Thu Dec 31 2026 pgbaton contributors <contributors@pgbaton.invalid> - 0.4.0-1
- Read CHANGELOG.md before you upgrade

* Thu Dec 31 2026 pgbaton contributors <contributors@pgbaton.invalid> - 0.3.0-1
- Read CHANGELOG.md before you upgrade

* Tue Dec 29 2026 pgbaton contributors <contributors@pgbaton.invalid> - 0.2.0-1
- Read CHANGELOG.md before you upgrade

* Wed Dec 23 2026 pgbaton contributors <contributors@pgbaton.invalid> - 0.1.0-1
- The first version
