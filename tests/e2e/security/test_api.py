"""HTTP of a real cluster: who may change something without a login, and callers that are too many."""

import pathlib
import subprocess
import sys

import pytest
from prometheus_client.parser import text_string_to_metric_families

from lab import BUILD, REST_PORT, TTL, BareLab, clean_environment, now


@pytest.fixture(name="lab", scope="module")
def make_lab():
    with BareLab() as lab:
        for node in lab.nodes.values():
            node.change_settings({"restapi": {"authentication": None}})
        lab.start()
        lab.wait_until_healthy()
        yield lab


def call(lab, where, to, path, method="POST", headers=(), body="{}"):
    """The status of a call from the host `where` to an address."""
    command = ["curl", "-s", "-m", "20", "-o", "/dev/null", "-w", "%{http_code}", "-X", method,
               "-d", body, f"{'https' if lab.tls else 'http'}://{to}:{REST_PORT}{path}"]
    command += ["--cacert", str(lab.authority_file)] if lab.tls else []
    for header in headers:
        command += ["-H", header]
    done = lab.net.popen(where, command, stdout=subprocess.PIPE, text=True)
    return int(done.communicate(timeout=30)[0])


@pytest.mark.parametrize("method, path", [
    ("PATCH", "/config"), ("PUT", "/config"), ("POST", "/switchover"), ("DELETE", "/switchover"),
    ("POST", "/failover"), ("POST", "/restart"), ("DELETE", "/restart"), ("POST", "/reload"),
    ("POST", "/reinitialize"), ("DELETE", "/members/n3"), ("POST", "/members/n3/restart"),
    ("POST", "/sigterm"),
])
def test_without_a_login_nobody_from_elsewhere_changes_anything(lab, method, path):
    address = lab.nodes["n1"].address
    assert call(lab, "client", address, path, method) == 403
    assert call(lab, "n2", address, path, method) == 403


def test_without_a_login_the_node_itself_does(lab):
    address = lab.nodes["n1"].address
    assert call(lab, "n1", "127.0.0.1", "/config", "PATCH", body='{"loop_wait": 9}') == 200
    assert call(lab, "n1", address, "/config", "PATCH", body='{"loop_wait": 10}') == 200
    assert call(lab, "n1", "127.0.0.1", "/reload", headers=["X-Forwarded-For: 1.2.3.4"]) == 403
    assert call(lab, "n1", "127.0.0.1", "/reload", headers=["Origin: http://a.example"]) == 403


def test_without_a_login_the_command_line_works_for_the_whole_cluster(lab):
    """From one node: the others refuse it, and are asked by its own."""
    standby = next(name for name in lab.nodes if name != lab.primary())
    node = lab.nodes[lab.primary()]
    command = [str(BUILD / "pgbatonctl"), "-c", str(node.settings_file)]
    for words in (["reload", "demo"], ["restart", "demo", standby]):
        done = lab.net.popen(
            node.name, [*command, *words, "--force"], env=clean_environment(),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        said = done.communicate(timeout=60)[0]
        assert done.returncode == 0, said
    lab.wait_until_healthy()


def test_the_programs_and_the_state_name_the_same_version_and_revision(lab):
    state = lab.state("n1")
    full = f"{state['version']}+{state['revision']}".rstrip("+")
    for program in ("pgbaton", "pgbaton-guard", "pgbatonctl"):
        assert subprocess.check_output([BUILD / program, "--version"], text=True).split()[-1] == full


def test_the_parser_of_prometheus_reads_the_metrics(lab):
    """A dashboard for Patroni finds its metrics, each with the name of the node."""
    lab.wait_until_healthy()
    primary = lab.primary()
    values = {}
    for name in lab.nodes:
        for family in text_string_to_metric_families(lab.rest(name, "/metrics")[1]):
            assert family.documentation and family.type in ("gauge", "counter"), family
            for sample in family.samples:
                assert (sample.labels["scope"], sample.labels["name"]) == ("demo", name), sample
                values[name, family.name] = sample.value
    assert [name for name in lab.nodes if values[name, "patroni_primary"]] == [primary]
    assert all(values[name, "patroni_postgres_running"] == 1 for name in lab.nodes)
    assert all(values[name, "patroni_xlog_replayed_location"] for name in lab.replicas())


def test_check_plugins_get_the_answers_that_they_compare(lab):
    """What check_patroni asks for, and how it judges the answers."""
    lab.wait_until_healthy()
    primary, replicas = lab.primary(), lab.replicas()
    cluster = lab.rest(primary, "/cluster")[1]
    healthy = {"leader": ["running"], "replica": ["streaming", "in archive recovery"]}
    healthy["quorum_standby"] = ["streaming"]
    mode = "/quorum" if lab.is_shipped else "/async"
    assert len(cluster["members"]) == 3 and not cluster.get("pause")
    assert "scheduled_switchover" not in cluster
    for member in cluster["members"]:
        assert member["state"] in healthy[member["role"]]
        assert member["role"] == "leader" or member["lag"] < 2**20
        assert member["timeline"] == lab.timeline(primary)
    assert lab.status(primary, "/primary") == lab.status(primary, "/leader") == 200
    for name in replicas:
        assert lab.status(name, "/replica?lag=1MB") == lab.status(name, mode) == 200
        assert lab.status(name, "/primary") == lab.status(name, "/standby-leader") == 503
        assert lab.status(name, "/liveness") == 200
        node = lab.rest(name, "/patroni")[1]
        assert not node.get("pending_restart") and int(node["patroni"]["version"][0]) >= 3
    assert lab.rest(primary, "/config")[1] == lab.rest(replicas[0], "/config")[1]


def test_two_thousand_callers_keep_out_no_health_check_and_end_no_lease(lab):
    primary = lab.wait_for_primary()
    epoch = lab.epoch()
    address = lab.nodes[primary].address
    balancer = lab.replicas()[0]
    flood = [sys.executable, str(pathlib.Path(__file__).with_name("flood.py")), address]
    with lab.probe() as probe:
        process = lab.net.popen(
            "client", [*flood, str(REST_PORT)], stdout=subprocess.PIPE, text=True)
        try:
            assert process.stdout.readline() == "begun\n"
            begun = now()
            lab.wait_for(lambda: probe.wrote_since(begun + 3 * TTL), "writes all the time")
            for path in ("/primary", "/health") * 10:
                assert call(lab, balancer, address, path, "OPTIONS") == 200
        finally:
            process.kill()
            process.wait()
    assert lab.epoch() == epoch
    assert lab.primary() == primary
    probe.assert_unbroken()
    lab.assert_nothing_lost(probe)
