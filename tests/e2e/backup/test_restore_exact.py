"""A restore gives the right data or says why not, whatever has happened to the repository."""

import contextlib
import re
import subprocess

import pytest

from lab import BUILD, POSTGRES_PROGRAMS, Lab, clean_environment
from repository import archive_a_segment
from restore_exact_helpers import (
    ROWS, await_backup, copy_of, damaged, named_commit, now, refusal, start_story)
from restore_helpers import (
    AS_POSTGRES, PATIENCE, ask_copy, await_archive, await_story, begin, make_dir, refused,
    remove_copy, restore, story, write)

pytestmark = pytest.mark.rotates


def as_postgres(*command):
    done = subprocess.run([*AS_POSTGRES, *command], cwd="/", capture_output=True, text=True,
                          check=False, timeout=PATIENCE)
    assert done.returncode == 0, done.stdout + done.stderr


def let_staging_write(lab):
    """Plain pgBackRest makes a copy, which puts row 666 and a backup into the cluster's stanza."""
    home = make_dir(lab.dir / "staging")
    data = home / "data"
    command = ["pgbackrest", "--config=/dev/null", "--stanza=demo", f"--pg1-path={data}",
               f"--repo1-path={lab.repository.path}", f"--lock-path={home}", f"--log-path={home}"]
    as_postgres(*command, "restore")
    (data / "standby.signal").unlink(missing_ok=True)
    (data / "pg_hba.conf").write_text("local all all trust\n")
    (data / "postgresql.conf").write_text(
        f"listen_addresses = ''\nunix_socket_directories = '{home}'\nhot_standby = off\n"
        f"archive_mode = on\narchive_command = '{' '.join(command)} archive-push %p'\n")
    as_postgres(POSTGRES_PROGRAMS / "pg_ctl", "-D", data, "-l", home / "log", "start")
    try:
        lab.wait_for(lambda: "ready" in (data / "postmaster.pid").read_text(), "the promotion")
        ask_copy(home, "INSERT INTO story VALUES (666)", 5432)
        as_postgres(*command, f"--pg1-socket-path={home}", "--start-fast", "--type=diff", "backup")
        await_backup(lab)
    finally:
        remove_copy(data)


class TestOneNode:
    """The hosts share a file system, so only a single node can have a tablespace."""

    @pytest.fixture(name="lab", scope="class")
    def one_node(self):
        with Lab(names=("n1",), dcs={"ttl": 10}) as lab:
            with (lab.nodes["n1"].dir / "pgbackrest.conf").open("a") as options:
                options.write("job-retry=0\n")  # Or each damaged file costs 15 s.
            start_story(lab)
            yield lab

    def test_a_dropped_database_is_whole_and_done_says_what_it_removed(self, lab):
        lab.sql("n1", "CREATE DATABASE shop")
        moment = write(lab, 1)
        lab.sql("n1", "DROP DATABASE shop")
        said = restore(lab, "n1", "--to", moment, "--force")
        assert 'the DROP of database "shop"' in said
        await_story(lab, [1])
        lab.sql("n1", "CREATE DATABASE proof TEMPLATE shop")
        said = restore(lab, "n1", "--done", "--force")
        assert re.search(r'Removed ".*before-restore-\d+".*: [1-9]\d* MB', said)

    def test_a_database_that_was_invalid_before_is_only_named(self, lab):
        """The DROP waits for a lock on its row, just after it has marked the database."""
        lab.sql("n1", "CREATE DATABASE half")
        with contextlib.closing(lab.connect("n1")) as holder, \
                contextlib.closing(lab.connect("n1")) as dropper:
            holder.cursor().execute(
                "BEGIN; SELECT FROM pg_database WHERE datname = 'half' FOR KEY SHARE")
            dropper.cursor().execute("SET lock_timeout = '1s'")
            with pytest.raises(dropper.OperationalError, match="lock timeout"):
                dropper.cursor().execute("DROP DATABASE half")
            holder.cursor().execute("ROLLBACK")
        said, rows = copy_of(lab, write(lab, 2))
        lab.sql("n1", "DROP DATABASE half")
        assert '"half" was already invalid' in said
        assert rows == story(lab, "n1")

    def test_the_target_may_be_an_lsn_or_the_latest(self, lab):
        write(lab, 3)
        rows, lsn = story(lab, "n1"), lab.sql("n1", "SELECT pg_current_wal_lsn()")[0][0]
        write(lab, 4)
        assert copy_of(lab, "latest")[1] == [*rows, 4]
        assert copy_of(lab, lsn)[1] == rows
        assert "has no backup" in refusal(lab, "0/1")

    def test_a_machine_that_is_no_node_makes_a_copy(self, lab):
        write(lab, 5)
        await_archive(lab)
        home = make_dir(lab.dir / "spare")
        env = clean_environment() | {"PGBACKREST_LOG_PATH": home, "PGBACKREST_LOCK_PATH": home}
        command = [BUILD / "pgbatonctl", "restore", "--to", "latest", "--into", home / "copy",
                   "--repository", lab.repository.path]
        for more, words in (([], "with --stanza"), (["--stanza", "demo"], "The copy is running")):
            process = lab.net.popen("client", command + more, env=env, text=True,
                                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            said = process.communicate(timeout=PATIENCE)[0]
            assert words in said, said
        rows = ask_copy(home / "copy", ROWS)
        remove_copy(home / "copy")
        listed = subprocess.check_output(
            [command[0], "backup", "list", "--stanza", "demo", *command[-2:]], env=env, text=True)
        assert lab.repository.labels()[0] in listed
        assert list(map(int, rows)) == story(lab, "n1")

    def test_a_damaged_differential_gives_way_to_an_older_backup(self, lab):
        write(lab, 6)
        lab.wait_for(lambda: lab.ctl("backup", "now", on="n1", check=False).returncode == 0,
                     "a backup beside those of the daemon")
        label = await_backup(lab)
        moment = write(lab, 7)
        with damaged(lab, f"backup/demo/{label}/bundle/*"):
            said, rows = copy_of(lab, moment)
        assert f"{label} is damaged" in said
        assert rows == story(lab, "n1")
        with damaged(lab, "backup/demo/*F/bundle/*"):
            assert "no older backup" in refusal(lab, moment)

    def test_a_time_in_a_gap_is_refused_with_the_last_one_that_works(self, lab):
        write(lab, 8)
        rows = story(lab, "n1")
        archive_a_segment(lab, lab.repository)
        moment = write(lab, 9)
        segment = archive_a_segment(lab, lab.repository)
        archive_a_segment(lab, lab.repository)
        with damaged(lab, f"archive/*/*/*/{segment}-*", "garbage"):
            assert "a segment is unreadable" in refusal(lab, "latest")
        with damaged(lab, f"archive/*/*/*/{segment}-*"):
            for words in (("latest", "--check"), (moment, "--check"), (moment, "--force")):
                said = refused(lab, "n1", "--to", *words)
                assert f"a gap that starts at segment {segment}" in said
            assert copy_of(lab, named_commit(said))[1] == rows

    def test_a_time_before_a_new_tablespace_works_and_leaves_it_alone(self, lab):
        place = make_dir(lab.nodes["n1"].home / "far")
        moment = write(lab, 10)
        lab.sql("n1", f"CREATE TABLESPACE far LOCATION '{place}'")
        later = now(lab)
        lab.sql("n1", "CREATE TABLE distant TABLESPACE far AS SELECT 1")
        for words in (("--check",), ()):
            assert "was created after the backup" in refusal(lab, later, *words)
        links = "SELECT count(*) FROM pg_ls_dir('pg_tblspc') UNION ALL SELECT max(i) FROM story"
        assert copy_of(lab, moment, query=links)[1] == [0, 10]
        assert lab.sql("n1", "TABLE distant") == [(1,)]

    def test_the_cluster_goes_back_to_before_a_new_tablespace_and_returns(self, lab):
        lab.wait_for(lambda: lab.ctl("backup", "now", on="n1", check=False).returncode == 0,
                     "a backup beside those of the daemon")
        await_backup(lab)
        moment = write(lab, 11)
        lab.sql("n1", f"CREATE TABLESPACE new LOCATION '{make_dir(lab.nodes['n1'].home / 'new')}'")
        lab.sql("n1", "CREATE TABLE young TABLESPACE new AS SELECT 1")
        restore(lab, "n1", "--to", moment, "--force")
        assert not lab.sql(None, "SELECT FROM pg_tablespace WHERE spcname = 'new'")
        restore(lab, "n1", "--undo", "--force")
        assert lab.sql(None, "TABLE young") == [(1,)]


class TestThreeNodes:
    @pytest.fixture(name="lab", scope="class")
    def three_nodes(self):
        with Lab(dcs={"ttl": 10}) as lab:
            start_story(lab)
            yield lab

    def test_after_a_failover_it_waits_for_the_backlog(self, lab):
        lab.wait_until_synchronous()
        old = lab.wait_for_primary()
        archive_a_segment(lab, lab.repository)
        lab.wait_for(lambda: all((node.raft / "unarchived").exists()
                                 for node in lab.nodes.values()), "the notes")
        write(lab, 1)
        segment = lab.sql(old, "SELECT pg_walfile_name(pg_current_wal_lsn())")[0][0]
        for node in lab.nodes.values():
            (node.home / "hang").write_text(segment)
        lab.sql(old, "SELECT pg_switch_wal()")
        moment = write(lab, 2)
        lab.kill_node(old)
        lab.wait_for_another_primary(old)
        name = lab.wait_for_primary()
        folder = lab.nodes[name].home / "copy"
        process = begin(lab, name, "--to", moment, "--into", folder)
        first = process.stdout.readline()
        for node in lab.nodes.values():
            (node.home / "hang").unlink()
        said = first + process.communicate(timeout=PATIENCE)[0]
        assert process.returncode == 0, said
        rows = ask_copy(folder, ROWS)
        remove_copy(folder)
        assert "Waiting until the primary has archived" in first
        assert rows == ["1", "2"]
        lab.start(old)

    def test_no_foreign_timeline_is_followed_and_the_named_commit_works_alone(self, lab):
        lab.wait_until_synchronous()
        await_archive(lab)
        let_staging_write(lab)
        name, moment = lab.wait_for_primary(), write(lab, 3)
        rows = story(lab, name)
        said, found = copy_of(lab, moment, name=name)
        assert found == rows
        foreign = re.search(r"also has timeline (\d+)", said)[1]
        assert 666 in copy_of(lab, "latest", "--timeline", foreign, name=name)[1]

        early = write(lab, 4)
        write(lab, 5)
        await_archive(lab)
        late = now(lab)
        lab.kill_all_nodes()
        assert copy_of(lab, early, name=name)[1] == [*rows, 4]
        assert "--timeline" in refusal(lab, "latest", name=name)
        last = named_commit(refusal(lab, late, name=name))
        assert copy_of(lab, last, name=name)[1] == [*rows, 4, 5]


def test_a_timeline_whose_number_a_copy_has_used_first_is_not_restored():
    with Lab(dcs={"ttl": 10}) as lab:
        start_story(lab)
        lab.wait_until_synchronous()
        moment = write(lab, 1)
        write(lab, 2)
        archive_a_segment(lab, lab.repository)
        let_staging_write(lab)
        name = lab.replicas()[0]
        lab.ctl("switchover", "--candidate", name, "--force")
        said = refusal(lab, write(lab, 3), "--check", name=name)
        assert "Another server archived its own timeline" in said
        assert copy_of(lab, moment, name=name)[1] == [1]
