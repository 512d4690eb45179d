"""The shipped cluster: the one that the quick start makes.

No list of its settings stands here. The `setup` of docs/quickstart.md runs on an empty machine,
and each lab begins with the file that it writes.
"""

import copy
import functools
import ssl

import manual
import net
import repository as repositories
from empty_machine import empty_machines, read_code
from host import POSTGRES_PROGRAMS, merge, own_by_postgres

VIP = manual.here("10.0.0.50")
NETWORK_OF_VIPS = f"{VIP}/31"  # The other address is that of a second cluster.
BACKUP = "/srv/backup"
MEMORY_KB = 256 * 1024  # Many nodes share this machine, so `--tune` must not see all of it.

# These parts of a node's settings name its addresses, files and passwords, so the lab sets them.
OF_THE_LAB = {
    "": ("scope", "name", "watchdog"),
    "restapi": ("connect_address", "authentication"),
    "raft": ("self_addr", "partner_addrs", "data_dir", "password"),
    "postgresql": ("connect_address", "data_dir", "bin_dir", "authentication"),
}


def setup_command():
    lines = manual.lines(manual.page("quickstart"))
    return manual.here(next(line for line in lines if "pgbatonctl setup" in line)).split()


def prepare_machine(machine):
    """Gives an empty machine the volume that the quick start asks for. Returns that volume."""
    volume = machine.root.parent / "repository"
    volume.mkdir(exist_ok=True)
    own_by_postgres(volume)
    (machine.root / BACKUP[1:]).mkdir(parents=True, exist_ok=True)
    (machine.root / "meminfo").write_text(f"MemTotal: {MEMORY_KB} kB\n")
    # The machines share /tmp, where the locks would be.
    (machine.root / "etc/pgbackrest.conf").write_text(
        f"{repositories.OPTIONS}lock-path=/run/postgresql\nlog-level-file=off\n")
    for source, place in ((machine.root / "srv", "/srv"), (volume, BACKUP),
                          (machine.root / "meminfo", "/proc/meminfo")):
        assert machine.run("mount", "--bind", str(source), place) == (0, "")
    return volume


@functools.cache
def _run_setup():
    """The settings of the first node, the certificate of its authority, and its marks."""
    repositories.skip_unless_it_knows_postgresql()
    with empty_machines(["n1"], starts_daemons=False) as machines:
        machine = machines["n1"]
        volume = prepare_machine(machine)
        with machine.popen(*setup_command(), "--cluster", "demo") as setup:
            read_code(setup)
            setup.kill()
        status, authority = machine.run("pgbatonctl", "tls", "authority")
        assert status == 0, authority
        marks = {path.relative_to(volume): path.read_bytes()
                 for path in volume.rglob("*") if path.is_file()}
        return machine.settings(), authority, marks


def settings_of_setup():
    return copy.deepcopy(_run_setup()[0])


def trust(lab, authority):
    """From now on the lab calls its nodes by HTTPS, and verifies them."""
    lab.authority_file = lab.dir / "authority.crt"
    lab.authority_file.write_text(authority)
    lab.tls = ssl.create_default_context(cadata=authority)


def make_repository(path):
    """With the marks that `setup` leaves."""
    repository = repositories.Repository(path, "demo")
    for name, content in _run_setup()[2].items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(content)
    for each in path.rglob("*"):
        own_by_postgres(each)
    return repository


def settings(node, bare, repository, dcs):
    """Those of `setup`, at the places that the node has in its `bare` settings."""
    made = settings_of_setup()
    for section, keys in OF_THE_LAB.items():
        source, target = (bare[section], made[section]) if section else (bare, made)
        target.update({key: source[key] for key in keys})
    made["bootstrap"]["dcs"]["auto_backup"]["directory"] = str(repository.path)
    return merge(made, {
        "bootstrap": {"dcs": dcs},
        "postgresql": {"parameters": {"unix_socket_directories": str(node.home)}},
    })


def equip(lab, dcs):
    """Makes a shipped cluster of a lab that has not started."""
    trust(lab, _run_setup()[1])
    lab.repository = make_repository(lab.dir / "repository")
    for node in lab.all_nodes():
        own_by_postgres(node.raft)
        node.write_settings(settings(node, node.read_settings(), lab.repository, dcs))
    repositories.equip(lab)


def set_apart(lab, names):
    """These nodes are a second cluster, so they get a floating address and a repository."""
    if lab.is_shipped:
        repository = make_repository(lab.dir / f"repository-{names[0]}")
        for name in names:
            lab.node(name).change_settings({
                "vip": [f"{net.SUBNET}51/24"],
                "bootstrap": {"dcs": {"auto_backup": {"directory": str(repository.path)}}},
            })


def fit_to_a_bare_test(lab, node):
    """Before a start, in a test that was written for a bare cluster."""
    if not node.raft.exists():  # systemd makes the state directory of the service.
        node.raft.mkdir()
    own_by_postgres(node.raft)
    if node.daemon is None and node.settings_file.is_file():
        # pgBackRest makes no backups with another archive, or of a version that it does not know.
        text = node.settings_file.read_text()
        is_other = "archive_command" in text or str(POSTGRES_PROGRAMS) not in text
        if is_other and str(lab.dir / "repository") in text:
            node.change_settings({"bootstrap": {"dcs": {"auto_backup": None}}})
            lab.repository = None
