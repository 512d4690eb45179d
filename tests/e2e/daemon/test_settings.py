"""Settings that are wrong are refused before anything starts, with the place and the reason."""

import os
import pathlib
import re
import subprocess
import threading

import pytest
import yaml

import net
from lab import BUILD, PATIENCE, ROOT, clean_environment
from settings_helpers import PLACEHOLDER, SAMPLE, sample


def run(*arguments):
    return subprocess.run(
        [BUILD / "pgbaton", *map(str, arguments)],
        env=clean_environment(), capture_output=True, text=True, timeout=PATIENCE,
    )


def run_until(file, line):
    """Runs the daemon until its log has this line, ends it, and returns the log."""
    command = [BUILD / "pgbaton", str(file)]
    with subprocess.Popen(
        command, env=clean_environment(), stderr=subprocess.PIPE, text=True
    ) as daemon:
        watchdog = threading.Timer(PATIENCE, daemon.kill)
        watchdog.start()
        log = ""
        while line not in log:
            log += (text := daemon.stderr.readline())
            assert text, f"the daemon ended before \"{line}\":\n{log}"
        watchdog.cancel()
        daemon.terminate()
        return log + daemon.stderr.read()


@pytest.fixture(autouse=True)
def keep_files_private():
    """A file with passwords is refused if every user of the machine can read it."""
    before = os.umask(0o077)
    yield
    os.umask(before)


@pytest.fixture
def write(tmp_path):
    """Writes the sample with one line changed, and returns the file and that line's number."""

    def write_changed(pattern, replacement):
        text, count = re.subn(pattern, replacement, SAMPLE, count=1, flags=re.MULTILINE)
        assert count == 1, f"the sample has no {pattern}"
        path = tmp_path / "changed.yaml"
        path.write_text(text)
        before = re.search(pattern, SAMPLE, flags=re.MULTILINE).start()
        return path, SAMPLE[:before].count("\n") + 1

    return write_changed


@pytest.mark.parametrize("name", ["n1", "n2", "n3"])
def test_the_shipped_samples_are_right(name, tmp_path):
    file = tmp_path / f"{name}.yaml"
    file.write_text(sample(name))
    done = run("--validate-config", file)
    assert (done.returncode, done.stderr) == (0, "")
    file.chmod(0o644)
    done = run("--validate-config", file)
    assert done.returncode == 0 and "warning: " in done.stderr and "run chmod o-rwx" in done.stderr


@pytest.mark.parametrize("password", [PLACEHOLDER, "secret", "0123456789abcde", "abababababababababab"])
def test_a_raft_password_that_can_be_guessed_is_refused(write, password):
    file, line = write(r"password: 8c2f\w+", f"password: {password}")
    done = run("--validate-config", file)
    assert done.returncode == 1
    assert f"{file}:{line}: raft.password: " in done.stderr
    assert "openssl rand" in done.stderr
    assert password not in done.stderr


WRONG = [
    (r"ttl: 2\b", "ttl: soon", "ttl"),
    (r"ttl: 2\b", "ttl: -1", "ttl"),
    (r"use_pg_rewind: true", "use_pg_rewind: maybe", "use_pg_rewind"),
    (r"synchronous_mode: quorum", "synchronous_mode: maybe", "synchronous_mode"),
    (r"listen: 0\.0\.0\.0:8008", "listen: 0.0.0.0:80080", "restapi.listen"),
    (r"connect_address: 10\.0\.0\.1:5432", "connect_address: 0.0.0.0:5432", "connect_address"),
    (r"self_addr: 10\.0\.0\.1:2222", "self_addr: 10.0.0.1:zero", "raft.self_addr"),
    (r"mode: automatic", "mode: maybe", "watchdog.mode"),
]


@pytest.mark.parametrize("pattern, replacement, path", WRONG)
def test_a_wrong_value_is_refused_with_file_line_and_reason(write, pattern, replacement, path):
    file, line = write(pattern, replacement)
    done = run("--validate-config", file)
    assert done.returncode == 1
    assert re.search(rf"^{re.escape(str(file))}:{line}: .*{re.escape(path)}.*: .+",
                     done.stderr, re.MULTILINE), done.stderr


def validate_parameters(tmp_path, own, shared, **postgresql):
    settings = yaml.safe_load(SAMPLE)
    settings["postgresql"] |= {"parameters": own, **postgresql}
    settings["bootstrap"]["dcs"]["postgresql"]["parameters"] = shared
    (tmp_path / "p.yaml").write_text(yaml.safe_dump(settings))
    return run("--validate-config", tmp_path / "p.yaml")


def test_a_parameter_that_postgresql_does_not_know_gets_a_warning(tmp_path):
    known = {"Work_Mem": "8MB", "auto_explain.log_analyze": "on", "zero_damaged_pages": "off"}
    done = validate_parameters(tmp_path, known, {"wal_keep_segments": 8})
    assert (done.returncode, done.stderr) == (0, "")
    done = validate_parameters(tmp_path, {"wrk_mem": "8MB"}, {"checkpoint_segments": 3})
    shared, own = done.stderr.splitlines()
    assert done.returncode == 0
    assert re.match(r'warning: .*:\d+: postgresql.parameters.wrk_mem: .*mean "work_mem"', own)
    assert "bootstrap.dcs.postgresql.parameters.checkpoint_segments: " in shared


def test_root_does_not_run_the_program_that_the_settings_name(tmp_path):
    """A package validates as root, and the user of PostgreSQL writes the settings."""
    folder = pathlib.Path(net.make_dir())
    try:
        folder.chmod(0o777)
        (folder / "postgres").write_text(f"#!/bin/sh\nid -u >{folder}/user\n")
        (folder / "postgres").chmod(0o755)
        assert validate_parameters(tmp_path, {}, {}, bin_dir=str(folder)).returncode == 0
        assert int((folder / "user").read_text()) != 0
    finally:
        net.remove_dir(folder)


def witness(tmp_path, password, ttl):
    """The settings of a cluster of one node without PostgreSQL, in a new file."""
    file = tmp_path / "witness.yaml"
    file.write_text(f"""
scope: demo
name: n1
witness: true
restapi: {{listen: "127.0.0.1:18008", connect_address: "127.0.0.1:18008"}}
raft: {{self_addr: "127.0.0.1:12222", data_dir: {tmp_path}/raft, password: {password}}}
bootstrap: {{dcs: {{ttl: {ttl}}}}}
""")
    return file


def test_a_node_with_another_address_says_how_it_comes_back(tmp_path):
    file = witness(tmp_path, "8c2f51d07be94a3617f0d2c95be8a640", "2")
    run_until(file, "became leader")
    file.write_text(file.read_text().replace("127.0.0.1:12222", "127.0.0.1:12223"))
    refused = run(file)
    assert refused.returncode == 1
    assert 'the cluster knows this node as "127.0.0.1:12222"' in refused.stderr
    assert "raft.moved_addrs" in refused.stderr


@pytest.mark.parametrize("password, ttl, path", [
    ("short", "2", "raft.password"),
    ("8c2f51d07be94a3617f0d2c95be8a640", "soon", "bootstrap.dcs.ttl"),
])
def test_what_a_new_node_refuses_does_not_stop_a_member(tmp_path, password, ttl, path):
    refused = run(witness(tmp_path, password, ttl))
    assert refused.returncode == 1
    assert f"ERROR: {tmp_path}/witness.yaml:" in refused.stderr
    assert path in refused.stderr

    sound = witness(tmp_path, "8c2f51d07be94a3617f0d2c95be8a640", "2")
    assert "forms a new cluster" in run_until(sound, "became leader")  # Now its store has it.
    log = run_until(witness(tmp_path, password, ttl), "became leader")
    assert re.search(rf"WARNING: .*{re.escape(path)}", log)


def test_a_certificate_with_which_the_daemon_would_not_start_is_refused(write):
    file, line = write(r"^restapi:", "restapi:\n  certfile: /nowhere/n1.crt")
    done = run("--validate-config", file)
    assert done.returncode == 1
    assert f"{file}:{line + 1}: restapi.certfile: could not read" in done.stderr
    assert '"/nowhere/n1.crt": No such file or directory' in done.stderr


def test_every_problem_is_told_at_once(write, tmp_path):
    file, first = write(r"ttl: 2\b", "ttl: soon")
    text = file.read_text().replace("mode: automatic", "mode: maybe")
    file.write_text(text)
    second = text[: text.index("mode: maybe")].count("\n") + 1
    done = run("--validate-config", file)
    assert f"{file}:{first}: " in done.stderr
    assert f"{file}:{second}: " in done.stderr


def test_text_that_is_no_yaml_is_refused_with_its_line(tmp_path):
    file = tmp_path / "broken.yaml"
    file.write_text("scope: demo\nname: [n1\nraft: {}\n")
    done = run("--validate-config", file)
    assert done.returncode == 1
    assert re.search(rf"^{re.escape(str(file))}:[23]: ", done.stderr, re.MULTILINE)


@pytest.mark.parametrize("key", ["scope: demo", "name: n1"])
def test_a_missing_key_is_named(tmp_path, key):
    file = tmp_path / "missing.yaml"
    file.write_text(SAMPLE.replace(key + "\n", "", 1))
    done = run("--validate-config", file)
    assert done.returncode == 1
    assert key.split(":")[0] in done.stderr


def test_an_unknown_key_is_a_warning(write):
    file, line = write(r"^scope: demo", "scope: demo\nno_such_key: 1")
    done = run("--validate-config", file)
    assert done.returncode == 0
    assert re.search(rf"{re.escape(str(file))}:{line + 1}: .*no_such_key", done.stderr)


def test_a_missing_program_is_a_warning(write):
    file, line = write(r"bin_dir: .*", "bin_dir: /nowhere")
    done = run("--validate-config", file)
    assert done.returncode == 0
    assert f"{file}:{line}: postgresql.bin_dir: the program /nowhere" in done.stderr
    assert "does not exist on this machine" in done.stderr


def test_a_file_that_is_not_there_is_named(tmp_path):
    done = run("--validate-config", tmp_path / "nowhere.yaml")
    assert done.returncode == 1
    assert "nowhere.yaml" in done.stderr


def test_settings_of_patroni_with_etcd_are_told_what_to_write_instead(write):
    file, _ = write(r"^raft:", "etcd:\n  hosts: 10.0.0.1:2379\n\nraft:")
    done = run("--validate-config", file)
    assert done.returncode == 0
    assert re.search(r":\d+: etcd: .*remove this section", done.stderr)


def test_a_sample_with_every_setting_is_printed_or_written(tmp_path):
    file = tmp_path / "sample.yaml"
    done = run("--generate-sample-config")
    assert done.stdout == (ROOT / "conf/pgbaton.yaml").read_text()
    assert run("--generate-sample-config", file).returncode == 0
    assert file.read_text() == done.stdout
    assert file.stat().st_mode & 0o777 == 0o600
    done = run("--generate-sample-config", file)
    assert done.returncode == 1 and "File exists" in done.stderr


def test_the_settings_are_printed_without_their_passwords(write):
    file, _ = write(r"^name: n1", "name: n7\netcd: {hosts: h, password: 778899}")
    done = run("--validate-config", "--ignore-listen-port", "--print", file)
    assert done.returncode == 0, done.stderr
    shown = yaml.safe_load(done.stdout)
    assert shown["name"] == "n7" and shown["raft"]["password"] == "*****"
    assert shown["postgresql"]["authentication"]["superuser"]["password"] == "*****"
    assert shown["etcd"] == {"hosts": "h", "password": "*****"}
    assert "5d1e0b7a94c3" not in done.stdout


def test_settings_for_a_running_postgresql_need_only_the_other_nodes(server_port, tmp_path):
    file = tmp_path / "made.yaml"
    dsn = f"host=127.0.0.1 port={server_port} user=dba dbname=postgres password='a \"b'"
    done = run("--generate-config", file, "--dsn", dsn)
    assert done.returncode == 0, done.stderr
    made = yaml.safe_load(file.read_text())
    assert made["postgresql"]["listen"] == f"*:{server_port}"
    assert made["postgresql"]["data_dir"].endswith("/data")
    assert made["postgresql"]["authentication"]["superuser"] == {
        "username": "dba", "password": 'a "b'}
    assert made["bootstrap"]["dcs"]["postgresql"]["parameters"] == {"max_connections": 123}

    said = run("--validate-config", file).stderr
    assert "replication.password: is a publicly known sample password" in said
    text = file.read_text().replace("change me", "8c2f51d07be94a3617f0d2c95be8a640")
    file.write_text(text.replace("password: secret", "password: 5d1e0b7a94c3"))
    done = run("--validate-config", file)
    assert done.returncode == 0 and "made.yaml" not in done.stderr, done.stderr
    done = run("--generate-config", "--dsn", f"host=127.0.0.1 port={server_port} user=nobody")
    assert done.returncode == 1 and 'role "nobody" does not exist' in done.stderr
