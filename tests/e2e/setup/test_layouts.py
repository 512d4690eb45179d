"""Each layout goes from a real Patroni through adopt, a failover, a major upgrade and back.

After each step every node has the rows, settings, files and places that it had under Patroni.
"""

import os
import re
import shutil
import subprocess

import pytest

import layouts
from lab import POSTGRES_PROGRAMS, ROOT
from machines import MAJOR, Machines

pytestmark = pytest.mark.rotates

NEWEST = "18"
LAYOUTS = [
    layouts.Volumes, layouts.Tls, layouts.Debian, layouts.Roles, layouts.Names, layouts.Backrest,
]

# These depend on the role of a node.
OF_ROLE = "primary_.*|recovery_target.*|restore_command|synchronous_standby_names"
SETTINGS = f"""
    SELECT name, setting FROM pg_settings WHERE name !~ '^({OF_ROLE})$' AND (
        source IN ('configuration file', 'command line') OR name = ANY(%s) OR name IN (
            'data_checksums', 'wal_segment_size', 'data_directory_mode', 'data_directory',
            'config_file', 'hba_file'))
    UNION ALL SELECT datname, concat_ws(' ', encoding, datcollate, datctype) FROM pg_database
    UNION ALL SELECT spcname, pg_tablespace_location(oid) FROM pg_tablespace"""

if not shutil.which("patroni") or not POSTGRES_PROGRAMS.is_relative_to("/usr/lib/postgresql"):
    pytest.skip("this needs Debian's Patroni and PostgreSQL", allow_module_level=True)


@pytest.fixture(name="programs", scope="module")
def new_programs():
    found = subprocess.run(
        [ROOT / "tests/get-postgres.sh", NEWEST], capture_output=True, text=True, check=True)
    return (found.stdout.strip() or pytest.skip(found.stderr)) + "/bin"


def look(lab, name, layout, version, names=()):
    """What must stay. Paths are written as the old version has them."""
    facts = dict(lab.sql(name, SETTINGS, list(names)))
    data = facts["data_directory"]
    paths = [os.path.join(data, path.replace(f"/{MAJOR}/", f"/{version}/"))
             for path in layout.files]
    facts["files"] = lab[name].shell(
        f"df --output=target {data}/pg_wal/; for file in {' '.join(paths)}; do"
        " stat -c '%a %F' $file; cat $file; done")
    return {key: value.replace(f"/{version}/demo", f"/{MAJOR}/demo")
            for key, value in facts.items()}


class Life:
    def __init__(self, lab, layout):
        self.lab, self.layout, self.rows = lab, layout, []
        lab.sql(lab.primary(), "CREATE TABLE kept (step text)")
        layout.fill(lab)
        for name in lab.nodes:
            lab.sql(name, "SELECT pg_reload_conf()")
        self.write("Patroni")
        self.first = {name: look(lab, name, layout, MAJOR) for name in lab.nodes}

    def write(self, step):
        self.lab.wait_until_healthy()
        self.lab.sql(self.lab.primary(), "INSERT INTO kept VALUES (%s)", step)
        self.rows.append((step,))
        self.lab.wait_until_replicated(replayed=True)

    def compare(self, step, version=MAJOR):
        self.write(step)
        for name, first in self.first.items():
            assert self.lab.sql(name, "SHOW server_version")[0][0].startswith(version)
            assert self.lab.sql(name, "SELECT step FROM kept") == self.rows, (step, name)
            now = look(self.lab, name, self.layout, version, first)
            expected = first | dict.fromkeys(self.layout.gone if version != MAJOR else ())
            assert {key: now.get(key) for key in first} == expected, (step, name)
        self.layout.check(self.lab)

    def history(self):
        return [self.lab.rest(name, "/history")[1] for name in self.lab.nodes]


def fail_over(lab):
    old = lab.primary()
    lab.net.kill_all(old)
    lab.wait_for_another_primary(old)
    lab[old].start_pgbaton()


def adopt(lab, layout):
    for name in lab.nodes:
        layout.configure(lab[name])
    lab.start_patroni(layout.superuser)
    life = Life(lab, layout)
    lab.adopt()
    lab[lab.primary()].run("pgbatonctl", "edit-config", "--force", "-s", "ttl=6")
    life.compare("adopt")
    return life


def upgrade(life, programs):
    """Returns the node whose old data can be used to go back."""
    lab, gone = life.lab, life.layout.gone
    primary, history = lab.primary(), life.history()
    said = lab.together(primary, "upgrade", "--to", NEWEST, "--bin-dir", programs, "--force")
    life.compare("upgrade", NEWEST)
    assert life.history() == history
    assert all(name in text for name in gone for text in said.values())
    differences = re.search(
        r"are as before|Differences from before the upgrade:\n((?:  .*\n)+)", said[primary])
    assert re.findall(r"^  (.*?):", differences[1] or "", re.MULTILINE) == list(gone)
    [[table]] = lab.sql(primary, "SELECT current_setting('data_directory') || '/'"
                                 " || pg_relation_filepath('kept')")
    links = sum(int(lab[name].run("stat", "-c", "%h", table)) - 1 for name in lab.replicas())
    assert links == (1 if life.layout.keeps_tables else 0)
    [keeper] = [name for name, text in said.items() if "old data can be used to go back" in text]
    return keeper


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_cluster_stays_what_it_is(layout, programs):
    with Machines() as lab:
        life = adopt(lab, layout())

        fail_over(lab)
        life.compare("failover")
        lab.wait_for(lambda: all("was killed" in str(entries) for entries in life.history()),
                     "the cause that the former primary adds to the history")
        history = life.history()[0]
        assert history

        keeper = upgrade(life, programs)

        life.rows.pop()  # The way back leads to the moment of the upgrade.
        lab.together(keeper, "upgrade", "--to", NEWEST, "--back", "--force")
        life.compare("back")
        assert all(entries[:len(history)] == history for entries in life.history())


@pytest.mark.parametrize("layout", [layouts.Volumes, layouts.Debian])
def test_the_new_version_needs_nothing_of_the_old_one(layout, programs):
    with Machines() as lab:
        life = adopt(lab, layout())
        upgrade(life, programs)
        for name in lab.nodes:
            lab[name].run("pgbatonctl", "upgrade", "--to", NEWEST, "--done", "--force")
            left = lab[name].run(
                "find", "/etc/postgresql", "/var/lib/postgresql", "/srv", "-path", "/srv/shared",
                "-prune", "-o", "(", "-path", f"*/{MAJOR}/demo", "-o", "-name", f"PG_{MAJOR}_*",
                "-o", "-path", "/srv/wal/0*", ")", "-print")
            assert left == ""
        fail_over(lab)
        life.compare("failover", NEWEST)
        lab[lab.primary()].run("pgbatonctl", "reinit", lab[lab.primary()].settings["scope"],
                               lab.replicas()[0], "--force", "--wait")
        life.compare("reinit", NEWEST)
