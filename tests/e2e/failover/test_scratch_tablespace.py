"""The tablespace for temporary tables lies on a scratch disk, which somebody empties."""

import shutil

import pytest

from lab import Lab, own_by_postgres

pytestmark = pytest.mark.rotates

TEMPORARY = "CREATE TEMP TABLE scratch AS SELECT generate_series(1, 10)"


def start(lab):
    (lab.dir / "scratch").mkdir()
    for node in lab.nodes.values():
        (node.home / "scratch").mkdir()
        own_by_postgres(node.home / "scratch")
        script = f'mount --bind {node.home}/scratch {lab.dir}/scratch && exec "$@"'
        node.command = ("unshare", "--mount", "sh", "-c", script, "sh", *node.command)
    lab.start()
    lab.wait_until_healthy()
    lab.sql(None, f"""CREATE TABLESPACE "Scratch, 1" LOCATION '{lab.dir}/scratch'""")
    lab.sql(None, 'ALTER DATABASE postgres SET temp_tablespaces = "Scratch, 1"')
    wait_until_seen_unused(lab, *lab.nodes)


def wait_until_seen_unused(lab, *names):
    lists = [lab.node(name).raft / "places" for name in names]
    lab.wait_for(lambda: all(file.exists() and "unused" in file.read_text() for file in lists),
                 "that each daemon knows the tablespace")


def directories(lab, name):
    return list((lab.node(name).home / "scratch").iterdir())


def empty(lab, *names, for_good=False):
    """`for_good` takes the right to write from PostgreSQL's user."""
    for name in names:
        if for_good:
            (lab.node(name).home / "scratch").chmod(0o500)
        shutil.rmtree(directories(lab, name)[0])


def listed(lab):
    return lab.ctl("list", check=False).stdout


def test_each_node_makes_the_directory_again_beside_a_closed_database():
    with Lab(dcs={"ttl": 10, "primary_probe_timeout": 2}) as lab:
        start(lab)
        lab.sql(None, "CREATE DATABASE closed ALLOW_CONNECTIONS false")
        epoch = lab.epoch()
        for names in ([lab.wait_for_primary()], list(lab.nodes)):
            empty(lab, *names)
            lab.wait_for(lambda: all(directories(lab, name) for name in lab.nodes), "directories")
            lab.sql(None, TEMPORARY)
        lab.wait_for(lambda: "tablespace" not in listed(lab), "the end of the findings")
        assert lab.epoch() == epoch


def test_a_primary_that_cannot_make_it_hands_over_to_the_whole_replica():
    with Lab(dcs={"ttl": 10, "primary_probe_timeout": 2}) as lab:
        start(lab)
        old, (lacking, whole) = lab.wait_for_primary(), lab.replicas()
        empty(lab, lacking, for_good=True)
        lab.wait_for(lambda: "is missing the files" in listed(lab), "the replica's finding")
        empty(lab, old, for_good=True)
        assert lab.wait_for_another_primary(old) == whole
        lab.sql(whole, TEMPORARY)


def test_without_a_whole_replica_the_primary_serves_on_with_a_warning():
    with Lab(dcs={"ttl": 10, "primary_probe_timeout": 2}) as lab:
        start(lab)
        primary, epoch = lab.wait_for_primary(), lab.epoch()
        # Else a restarted replica replays CREATE TABLESPACE, which makes the directory again.
        lab.sql(primary, "CHECKPOINT")
        lab.wait_until_replicated(replayed=True)
        empty(lab, *lab.replicas(), primary, for_good=True)
        lab.wait_for(lambda: "(Permission denied)" in listed(lab), "the warning")
        assert "[tablespace_emptied]" in listed(lab)
        lab.wait_while(lambda: lab.epoch() == epoch, 5, "the same primary")
        assert lab.status(primary, "/primary") == 200
        lab.ctl("restart", "demo", "--force")
        lab.sql(None, "CREATE TABLE written ()")
        for node in lab.nodes.values():
            (node.home / "scratch").chmod(0o700)
        lab.wait_for(lambda: all(directories(lab, name) for name in lab.nodes), "directories")
        lab.wait_for(lambda: "tablespace" not in listed(lab), "the end of the findings")
        lab.sql(None, TEMPORARY)


def test_no_directory_hides_tables_whose_files_went_first():
    with Lab(dcs={"ttl": 10, "primary_probe_timeout": 0}) as lab:
        start(lab)
        primary = lab.wait_for_primary()
        lab.sql(primary, 'CREATE TABLE kept TABLESPACE "Scratch, 1" AS SELECT 1')
        lab.sql(primary, "CREATE DATABASE last")
        lab.sql(primary, "CHECKPOINT")
        places = lab.node(primary).raft / "places"
        lab.wait_for(lambda: "unused" not in places.read_text(), "that the daemon sees the table")
        for file in directories(lab, primary)[0].glob("*/*"):
            file.unlink()
        wait_until_seen_unused(lab, primary)
        empty(lab, primary)
        lab.wait_for(lambda: "it contains tables or a database" in listed(lab), "the warning")
        assert not directories(lab, primary)

        lab.sql(primary, "ALTER DATABASE last ALLOW_CONNECTIONS false; DROP TABLE kept")
        lab.wait_for(lambda: 'whether the database "last" has tables' in listed(lab), "the doubt")
        assert not directories(lab, primary)
        lab.sql(primary, "ALTER DATABASE last ALLOW_CONNECTIONS true")
        lab.wait_for(lambda: directories(lab, primary), "the directory")


def test_replicas_that_lack_what_the_primary_lacks_are_cloned_and_take_over():
    with Lab(dcs={"ttl": 10, "primary_probe_timeout": 0}) as lab:
        start(lab)
        # No directory is made for a tablespace that may hold tables of a closed database.
        lab.sql(None, 'ALTER DATABASE postgres RESET temp_tablespaces')
        lab.sql(None, "CREATE DATABASE closed ALLOW_CONNECTIONS false")
        lab.wait_until_replicated(replayed=True)
        empty(lab, *lab.nodes)
        old, replicas = lab.primary(), lab.replicas()
        for name in replicas:
            lab.ctl("reinit", "demo", name, "--force")
            lab.wait_for(lambda log=lab.node(name).log: "it is missing the files" in log.read_text()
                         and log.read_text().count('action="clone" done') > 1, "the clone")
        lab.wait_for(lambda: all(lab.status(name, "/replica") == 200 for name in replicas), "reads")
        lab.wait_until_synchronous()
        assert "is missing the files of the tablespace" in listed(lab)
        lab.kill_node(old)
        assert lab.wait_for_another_primary(old) in replicas
