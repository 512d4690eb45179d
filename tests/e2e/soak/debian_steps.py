"""What people do to a cluster in a year; for life_debian.py.

To add a habit or a command, write a function with @step that calls life.change_the_primary().
"""

import contextlib
import re
import shutil
import time
from datetime import datetime

import psycopg2
import pytest
import yaml

import debian_root
import manual
import net
from debian_application import DIRECT, POOLED, poolers_of
from debian_site import NAMES, Disk, at_once, eventually, line_of, say

SETTINGS = "/etc/pgbaton/pgbaton.yaml"
VOLUME = "/var/lib/postgresql"
AWAY_SECONDS = 15  # A PgBouncer that takes itself for useless closes its port sooner.

STEPS = {}


def step(take):
    STEPS[take.__name__.replace("_", "-")] = take
    return take


def password_of_postgres(site):
    settings = yaml.safe_load(site.path("n1", SETTINGS).read_text())
    return settings["postgresql"]["authentication"]["superuser"]["password"]


def by_hand(site, name, *statements):
    for statement in statements:
        say(f"    {name}=# {statement}")
        site.sql(name, statement)


# --- Minor versions. ---

def apt_install(site, *words):
    say(f"    all# apt-get install {' '.join(words)}")
    at_once(lambda name: site.machines[name].run("apt-get", "install", "--yes", *words))


def running_versions(site):
    return {name: site.sql(name, "SHOW server_version") for name in NAMES}


def install_an_update(life):
    """Returns the new version of the package. A life that has it goes back to the old one first."""
    site, major = life.site, life.site.debian.postgres
    packages = [f"postgresql-{major}", f"postgresql-client-{major}", "libpq5"]
    at_once(lambda name: site.machines[name].run(*debian_root.SEE_UPDATES.split()))
    offers = site.machines["n1"].run("apt-cache", "madison", packages[0]).splitlines()
    new, old = (offer.split("|")[1].strip() for offer in (offers[0], offers[-1]))
    if new.split("-")[0] == old.split("-")[0]:
        say(f"    NO REAL UPDATE: Debian has no other minor version, so {new} is installed again")
        apt_install(site, "--reinstall", *packages)
        return new
    if new in running_versions(site)["n1"]:
        apt_install(site, "--allow-downgrades", *(f"{package}={old}" for package in packages))
        site.type(life.some_node(), line_of("upgrades", "restart --switchover"))
        site.primary()
        life.application.assert_served()
    with life.application.undisturbed():
        apt_install(site, *packages, "postgresql-common", "pgbackrest", "pgbouncer")
    life.named("postgresql_update_pending", NAMES)
    return new


def nodes_without(site, version):
    site.primary()
    minor = version.split("-")[0]
    return [name for name, running in running_versions(site).items() if running.split()[0] != minor]


@step
def minor_update(life):
    version = install_an_update(life)
    life.site.type(life.some_node(), line_of("upgrades", "restart --switchover"))
    assert not nodes_without(life.site, version)
    life.named("postgresql_update_pending", [])
    life.change_the_primary()


@step
def unattended_update(life):
    """Nobody looks at `list` before the failover."""
    version = install_an_update(life)
    life.change_the_primary(["power cut"])
    if found := life.named("postgresql_update_pending", nodes_without(life.site, version)):
        life.follow(found[0])
    assert not nodes_without(life.site, version)


# --- Parameters. ---

def want_another(life, name, values):
    present = life.application.parameters()[name]
    life.wanted[name] = life.chance.choice([value for value in values if value != present])
    return life.wanted[name]


def restart_what_is_pending(life):
    def is_pending_on(count):
        members = life.site.members()
        assert sum(bool(member.get("Pending restart")) for member in members) == count, members

    eventually(lambda: is_pending_on(len(NAMES)))
    life.site.type(life.some_node(), line_of("configure", "--pending"))
    eventually(lambda: is_pending_on(0))
    life.site.primary()


def assert_new_clients_are_told_alike(life):
    def is_alike():
        for name in NAMES:
            assert told(poolers_of(name)) == told(DIRECT), f"the PgBouncer of {name}"

    told = life.application.told
    if not life.has_old_pooler:
        eventually(is_alike)


@step
def parameter_with_restart(life):
    value = want_another(life, "max_connections", ["150", "200", "250", "300"])
    life.site.type(life.some_node(), line_of("configure", "max_connections").replace("200", value))
    restart_what_is_pending(life)
    life.change_the_primary()


@step
def alter_system(life):
    primary = life.site.primary()
    zone = want_another(life, "TimeZone", ["Europe/Berlin", "Asia/Tokyo", "America/Lima"])
    by_hand(life.site, primary, f"ALTER SYSTEM SET timezone = '{zone}'", "SELECT pg_reload_conf()")
    [finding] = life.named("parameter_differs", [primary])
    life.follow(finding)
    assert_new_clients_are_told_alike(life)
    life.change_the_primary()


# --- Who may log in. ---

@contextlib.contextmanager
def a_new_network(life):
    """The application is refused from there before the block, and let in after it."""
    application = life.application
    network = application.next_network()
    with application.locked_out():
        application.move_to(network)
        assert "no pg_hba.conf entry" in (refusal := application.refusal()), refusal
        if application.networks and not life.has_old_pooler:
            assert application.refusal(POOLED), f"PgBouncer admits {network}, unlike PostgreSQL"
        yield network
        eventually(lambda: application.ask("SELECT 1"))
        # Each PgBouncer gets the rule a moment after the primary.
        for name in life.site.serving() if application.has_poolers else ():
            eventually(lambda name=name: application.ask("SELECT 1", poolers_of(name)))
    application.networks.append(network)


def rule_for(network):
    return f"hostssl all all {network} scram-sha-256"


def admit_in_the_editor(life):
    with a_new_network(life) as network:
        add = rf"/pg_hba:/{{n;p;s|- .*|- {rule_for(network)}|}}"
        life.site.type(life.some_node(), f"EDITOR=\"sed -i '{add}'\" pgbatonctl edit-config")


@step
def new_network(life):
    with life.application.undisturbed():
        admit_in_the_editor(life)
    life.change_the_primary()


@step
def admit(life):
    with life.application.undisturbed(), a_new_network(life) as network:
        life.site.type(life.some_node(), f"pgbatonctl admit {network}")
    life.change_the_primary()


@step
def hba_by_hand(life):
    """The line has to outlive the next `edit-config`, too."""
    site, primary = life.site, life.site.primary()
    with a_new_network(life) as network:
        site.type(primary, f"echo {rule_for(network)} >>{site.sql(primary, 'SHOW hba_file')}")
        by_hand(site, primary, "SELECT pg_reload_conf()")
    [finding] = life.named("hba_edited", [primary])
    life.follow(finding)
    value = want_another(life, "work_mem", ["5MB", "6MB"])
    site.type(life.some_node(), f"pgbatonctl edit-config -p work_mem={value}")
    life.change_the_primary()


@step
def password_by_hand(life):
    site, primary = life.site, life.site.primary()
    by_hand(site, primary, "ALTER ROLE postgres PASSWORD 'easy-to-remember'")
    life.follow(life.named("rewind_login_fails", site.others(primary))[0])
    life.change_the_primary(["power cut"])


@step
def new_secrets(life):
    site, old = life.site, password_of_postgres(life.site)
    with life.application.undisturbed(), life.application.without_a_closed_port():
        site.invite(life.some_node(), "pgbatonctl secrets rotate")
    life.change_the_primary()
    login = f"{DIRECT} user=postgres password="
    assert "password authentication failed" in life.application.refusal(login + old)
    life.application.ask("SELECT 1", login + password_of_postgres(site))


# --- The settings of a node. ---

@step
def node_setting(life):
    """A replica is the preferred successor for a while."""
    def has_tags(tags):
        [member] = [member for member in site.members() if member["Member"] == name]
        assert (member.get("Tags") or {}) == tags, member

    site = life.site
    name = life.chance.choice(site.others(site.primary()))
    with life.application.undisturbed():
        site.type(name, "pgbatonctl settings set tags.failover_priority=2")
    eventually(lambda: has_tags({"failover_priority": 2}))
    life.change_the_primary()
    with life.application.undisturbed():
        site.type(name, "pgbatonctl settings unset tags.failover_priority")
    eventually(lambda: has_tags({}))


# --- When a PgBouncer has to close its port, and when it must not. ---

def follows_by_itself(life):
    if life.has_old_pooler:
        say("    LEFT OUT: a PgBouncer that was set up by hand never closes its port")
    return not life.has_old_pooler


@step
def stopped_daemon(life):
    """The stop costs no error. Later the others switch over, which that node does not hear."""
    if not follows_by_itself(life):
        return
    site, application, name = life.site, life.application, life.some_node()
    application.wait_for_a_session_at(name)
    with application.without_an_error_by_list():
        site.type(name, "systemctl stop pgbaton")
        site.aside.add(name)
        site.primary()
        time.sleep(AWAY_SECONDS)
    application.wait_for_a_session_at(name)
    life.change_the_primary(["switchover"])
    if life.chance.random() < 0.5:  # An update of the package restarts its service.
        site.type(name, "apt-get install --yes --reinstall pgbouncer")
        application.assert_served()
    site.type(name, "systemctl start pgbaton")
    site.aside.remove(name)
    site.primary()
    application.assert_served()


@step
def removed_member(life):
    """It stays in the clients' lists while the others switch over. Then it begins anew."""
    if not follows_by_itself(life):
        return
    site, application = life.site, life.application
    name = life.chance.choice(site.others(site.primary()))
    application.wait_for_a_session_at(name)
    site.aside.add(name)
    site.type(life.some_node(), f"pgbatonctl member remove {name}")
    if life.chance.random() < 0.5:  # The manual asks for it, and people forget it.
        site.type(name, "systemctl stop pgbaton")
    life.change_the_primary(["switchover"])
    if life.chance.random() < 0.5:
        site.type(name, "pgbatonctl pgbouncer disable")
    site.type(name, line_of("install", "setup --undo"))
    assert "refused" in (refusal := application.refusal(poolers_of(name))), refusal
    site.type(name, f"rm -r {VOLUME}/*/*.undone-*")
    add = f"pgbatonctl member add {name}={site.net.addresses[name]}"
    site.invite(life.some_node(), add, guests=[name])
    site.aside.remove(name)
    site.primary()
    site.type(name, "pgbatonctl pgbouncer enable")
    application.assert_served()


@step
def all_reboot(life):
    """All nodes stop at once. One boots later, and its PgBouncer may remember another primary."""
    site, before, late = life.site, life.application.parameters(), life.some_node()
    early = site.others(late)
    at_once(site.shut_down)
    at_once(site.switch_on, early)
    time.sleep(AWAY_SECONDS)
    say(f"    {late} boots last")
    site.switch_on(late)
    life.judge(before)


@step
def full_server(life):
    """No PgBouncer can log in, so the next one would be no better."""
    application = life.application
    with application.without_a_closed_port(), application.locked_out():
        with contextlib.ExitStack() as sessions:
            with pytest.raises(psycopg2.OperationalError, match="connection slots|too many"):
                for _ in range(int(application.parameters()["max_connections"])):
                    sessions.enter_context(application.connect(DIRECT))
            say("    the application has taken all connections")
            time.sleep(AWAY_SECONDS)
    life.change_the_primary()


@step
def pause(life):
    """People stop a daemon in the pause, too."""
    site, name = life.site, life.some_node()
    with life.application.undisturbed(), life.application.without_a_closed_port():
        site.type(name, "pgbatonctl pause --wait")
        site.type(name, "systemctl stop pgbaton")
        time.sleep(AWAY_SECONDS)
        site.type(name, "systemctl start pgbaton")
        site.primary()
        site.type(name, "pgbatonctl resume --wait")
    life.change_the_primary()


# --- Backups. ---

@step
def restore_test(life):
    """The service starts on all nodes at once, as by its timer. The result outlives the change."""
    def assert_listed():
        listed = site.machines["n1"].run("pgbatonctl", "list")
        found = re.search(r"The last successful restore test was at (\S+) on (n\d)", listed)
        assert found and datetime.fromisoformat(found[1]).timestamp() >= begun, listed
        assert found[2] != primary, listed

    def has_a_backup():
        listed = site.machines["n1"].run("pgbatonctl", "list")
        assert "You can restore to any time" in listed, listed

    site, primary, begun = life.site, life.site.primary(), int(time.time())
    eventually(has_a_backup)
    enable = line_of("backup-test", "systemctl enable")
    at_once(lambda name: site.type(name, enable))
    service = site.machines["n1"].service("Unit", enable.split()[-1])
    with life.application.undisturbed():
        at_once(lambda name: site.type(name, f"systemctl start {service}"))
    eventually(assert_listed)
    for name in NAMES:
        assert not list(site.path(name, VOLUME).glob("*/pgbaton-backup-test")), f"a copy on {name}"
        site.type(name, enable.replace("enable", "disable"))  # No calendar shall decide a round.
    life.change_the_primary()
    eventually(assert_listed)


@step
def own_archive_command(life):
    """It comes from pgBackRest's guide, and the path in pgbackrest.conf fits only the primary."""
    def configure(name, option):
        site.path(name, file).write_text(f"[global]\nrepo1-path=/srv/backup\n[ha]\n{option}\n")

    def set_the_command(value):
        def is_in_effect():
            assert all(site.sql(name, "SHOW archive_command") == (value or ours) for name in NAMES)

        site.type(primary, f"pgbatonctl edit-config -p 'archive_command={value or 'null'}'")
        eventually(is_in_effect)

    site, primary, file = life.site, life.site.primary(), "/etc/pgbackrest.conf"
    debians, ours = site.path(primary, file).read_text(), site.sql(primary, "SHOW archive_command")
    configure(primary, f"pg1-path={site.sql(primary, 'SHOW data_directory')}")
    for name in site.others(primary):
        configure(name, f"pg1-path={VOLUME}/{site.debian.postgres}/main")
    set_the_command("pgbackrest --stanza=ha archive-push %p")
    for finding in life.named("archive_path_wrong", site.others(primary)):
        configure(finding["member"], re.search(r"set (\S+) in ", finding["remedy"])[1])
        life.remedies += 1
    life.named("archive_path_wrong", [])
    life.change_the_primary()
    set_the_command(None)
    for name in NAMES:
        site.path(name, file).write_text(debians)


# --- Disks. ---

def move_to_a_new_volume(site, name):
    text = manual.section("larger-disk", "Move the data to a new volume")
    copy, move_aside, unmount, start = manual.blocks(text, "sh")
    [entry] = manual.blocks(text, "text")
    old = site.disks.get(name)
    new = site.disks[name] = Disk(site, name, Disk.STEP_BYTES + (old.size if old else 3 << 30))
    for line in (copy + (unmount if old else move_aside)).splitlines():
        site.type(name, manual.here(line).replace("/dev/sdc", new.device))
    site.path(name, "/etc/fstab").write_text(entry.replace("UUID=...", new.device))
    for line in start.splitlines():
        site.type(name, manual.here(line))
    site.primary()
    if old:
        old.remove()
    else:
        site.type(name, f"rm -r {VOLUME}.old")


def assert_postgresql_has_the_disk(site, name):
    """The service has mounts of its own, so we look from its process."""
    data, size = site.sql(name, "SHOW data_directory"), site.disks[name].size
    postmaster = site.path(name, f"{data}/postmaster.pid").read_text().split()[0]
    seen = shutil.disk_usage(site.path(name, f"/proc/{postmaster}/cwd")).total
    assert 0.9 * size < seen < size, f"{name} sees {seen} of {size} bytes"


def grow_the_volumes(site):
    if "sys_resource" not in net.run("setpriv", "--dump"):
        say("    LEFT OUT: resize2fs needs CAP_SYS_RESOURCE, which root lacks on this machine")
        return
    for name, disk in site.disks.items():
        disk.grow()
        site.type(name, line_of("larger-disk", "resize2fs").replace("/dev/sdb", disk.device))


@step
def larger_disk(life):
    """Each node moves to a new volume, which then grows. The next boot has to mount it."""
    site, primary = life.site, life.site.primary()
    for name in [*site.others(primary), primary]:
        move_to_a_new_volume(site, name)
    with life.application.undisturbed():
        grow_the_volumes(site)
    life.change_the_primary(["reboot", "power cut"])
    for name in NAMES:
        assert_postgresql_has_the_disk(site, name)
