"""The commands and samples of the users' pages, on the quick start's cluster, from a replica."""

import json
import re

import pytest
import yaml

import manual
import shipped
from empty_machine import SETTINGS, empty_machines, read_code, wait_until_whole
from lab import PATIENCE, POSTGRES_PROGRAMS, Lab, merge
from manual import generate, here
from waiting import wait_for

NAMES = ("n1", "n2", "n3")

# Lines that begin so are not run one by one. These run them, or the reason is given.
ELSEWHERE = {
    r"sudo pgbatonctl (setup|join|member add|member remove)": "the tests of this file",
    r"sudo systemctl stop pgbaton": "the last test of this file",
    r"sudo pgbatonctl (member replace|recover)": "test_setup.py",
    r"sudo pgbatonctl upgrade": "test_major_upgrade.py",
    r"sudo pgbatonctl restore": "test_restore.py",
    r".*-h /var/lib/postgresql/copy |.*pg_partition_tree| +sudo -u postgres psql -X":
        "test_one_table.py",
    r"sudo -u postgres env PGCLIENTENCODING": "test_rows_back.py",
    r"sudo pgbatonctl (promote|demote)-cluster": "test_standby_cluster.py",
    r"sudo pgbatonctl invite-cluster": "test_standby_of.py",
    r"sudo pgbatonctl (edit-config .*pgaudit|restart ha --pending --switch)":
        "test_read_replicas.py",
    r"sudo pgbatonctl admit": "test_other_network.py",
    r"sudo pgbatonctl ok-to-stop": "test_ok_to_stop.py",
    r"rm -f standby.signal|.*/pg_ctl start -D \. ": "test_from_server.py",
    r"sudo pgbatonctl edit-config .*cluster_a": "they need two clusters; see test_site_slots.py",
    r"sudo pgbatonctl state load": "test_cli.py",
    r"rm -f COPY": "test_lone_commits.py",
    r"touch COPY|postgres -D COPY| +-c recovery_target": "test_why.py",
    r"sudo pgbatonctl tls (?!authority)": "test_tls.py",
    r"sudo pgbatonctl (secrets|settings \w+ (vip|tls))": "test_chores_year.py",
    r"sudo pgbatonctl adopt": "from_patroni.py",
    r"sudo pgbatonctl pgbouncer": "pooling.py",
    r"pgbatonctl failover": "pgbackrest.py",
    r"sudo pgbatonctl backup (enable|now)": "recipes.py",
    r"sudo pgbatonctl backup test": "test_restore_test.py",
    r"sudo pgbatonctl backup verify": "test_damage.py",
    r"sudo (sed|curl .*https:)|sudo pgbatonctl .*hostssl|.*hostssl\.yaml": "recipes.py",
    r"sudo (apt|install|systemctl|journalctl)|sudoedit|psql": "they need systemd; see install.py",
    r"sudo (dnf|setsebool)": "they need a machine of Red Hat's family",
    r"sudo pgbatonctl restart-daemon": "install.py",
    r"sudo (sh -c 'tar|diff -rq)": "test_larger_disk.py",
    r"sudo (resize2fs|mkfs|u?mount|(cp -a|mv|mkdir) /var/lib/postgresql)": "life_debian.py",
    r"sudo reboot": "next_debian.py",
    r"ansible-playbook": "playbook.py",
    r"\(umask 077(?!.*state dump)": "test_setup_unattended.py",
    r"docker |podman-compose ": "containers.py",
    r"make bench": "it takes more than an hour",
    r"make smoke": "fresh.py",
}

COMMANDS = dict.fromkeys(
    line for page in manual.PAGES for line in manual.lines(page.read_text())
    if not any(re.match(pattern, line) for pattern in ELSEWHERE))


def line_of(page, begin):
    return next(here(line) for line in manual.lines(manual.page(page)) if begin in line)


def shell(machine, line, stdin=""):
    return machine.run("sh", "-c", f"cd /var/log && {line}", stdin=stdin)


def succeed(machine, line, stdin=""):
    status, said = shell(machine, line, stdin)
    assert status == 0, f"{machine.name}: {line}: {said}"
    return said


class Cluster:
    def __init__(self, machines):
        self.machines = machines
        self.names = set(NAMES)

    def whole(self):
        return wait_until_whole([self.machines[name] for name in sorted(self.names)])

    def invite(self, machine, line, guests):
        inviting = machine.popen(*line.split())
        code = read_code(inviting)
        join = line_of("quickstart", "pgbatonctl join").split()[:-1]
        for name in guests:
            succeed(self.machines[name], " ".join([*join, machine.net.addresses[machine.name]]),
                    f"{code}\n")
        assert inviting.wait(timeout=PATIENCE) == 0


@pytest.fixture(name="cluster", scope="module")
def cluster_from_setup():
    with empty_machines([*NAMES, "n4"]) as machines:
        cluster = Cluster(machines)
        for machine in machines.values():
            shipped.prepare_machine(machine)
        cluster.invite(machines["n1"], line_of("quickstart", "pgbatonctl setup"), NAMES[1:])
        # Whatever else the machine does shall cause no failover.
        succeed(cluster.whole()[1], line_of("concepts", "ttl=5") + " --force")
        for name in NAMES:
            manual.make_certificate(machines[name])
        wait_for(lambda: "can go back to" in succeed(machines["n1"], "pgbatonctl list"), "backup")
        yield cluster


def leaves(value, path=()):
    if not isinstance(value, dict):
        return {(".".join(path), repr(value))}
    return set().union(*(leaves(inner, (*path, key)) for key, inner in value.items()))


def test_the_lab_differs_from_these_nodes_only_in_names_places_and_secrets(cluster):
    allowed = re.compile(
        r"scope|.*(password|_secret|_addrs?|_dir|directory|directories|stanza)|watchdog\.mode"
        r"|restapi\.authentication\.username|postgresql\.environment\..*")
    with Lab() as lab:
        for name, node in lab.nodes.items():
            different = leaves(node.read_settings()) ^ leaves(cluster.machines[name].settings())
            assert not [leaf for leaf in different if not allowed.fullmatch(leaf[0])]


@pytest.mark.parametrize("line", COMMANDS)
def test_the_command_works_on_a_replica(cluster, line):
    primary, replica, other = cluster.whole()
    line = re.sub(rf"\b{primary.name}\b", other.name, here(line))  # The pages name replicas.
    program, command, *words = line.split()
    if program == "pgbatonctl" and "--force" in generate.output(program, command, "--help"):
        line += "" if words[:1] in (["dump"], ["list"], ["authority"]) else " --force"
    if command == "check":  # These machines have no watchdog, which is a warning.
        wait_for(lambda: shell(replica, line)[0] in (0, 1), "check without something wrong")
    else:
        succeed(replica, line)


def shape(value):
    """The paths of all fields."""
    if isinstance(value, dict):
        return {(key, *rest) for key, inner in value.items() for rest in shape(inner) | {()}}
    return set().union(*map(shape, value)) if isinstance(value, list) else set()


@pytest.mark.parametrize("call", [call for call in generate.rest()["call"] if "status" in call],
                         ids=lambda call: call["request"])
def test_the_call_gets_the_answer_of_the_reference(cluster, call):
    method, path = call["request"].split()
    body = ["-d", call["body"]] if "body" in call else []
    _, said = cluster.whole()[1].run("curl", "-s", "-w", r"\n%{http_code}", "-X", method, *body,
                                     f"http://localhost:8008{path}")
    answer, status = said.rsplit("\n", 1)
    assert int(status) == call["status"], answer
    sample = call.get("answer", "")
    if sample.startswith(("{", "[")):
        assert answer[0] == sample[0]
        assert shape(json.loads(sample)) <= shape(json.loads(answer))
    else:
        assert answer.strip() == sample


def test_a_node_has_the_metrics_of_the_reference(cluster):
    def metrics():
        said = succeed(replica, "curl -sf http://localhost:8008/metrics")
        return "_backup_verified_" in said and set(
            re.findall(r"^# TYPE (\w+) (\w+)$", said, re.MULTILINE))

    replica = cluster.whole()[1]
    assert wait_for(metrics, "metrics of the backups") == {
        (name, kind) for name, kind, _ in generate.metrics()
        # test_offsite.py has a second repository, and test_stalled_slots.py logical slots.
        if not name.startswith(("pgbaton_repository_", "pgbaton_slot_"))}


def test_the_daemon_takes_each_sample_of_settings(cluster):
    machine = cluster.machines["n1"]
    file = (machine.root / SETTINGS).with_name("sample.yaml")
    file.touch(mode=0o600)
    samples = [text for page in manual.PAGES for text in manual.blocks(page.read_text(), "yaml")]
    assert samples
    for text in samples:
        sample = yaml.safe_load(here(text).replace("choose-a-long-one", "4be07c19d2a6f358"))
        if "scrape_configs" in sample:  # It is for Prometheus, to which recipes.py gives it.
            continue
        if "slots" in sample:  # It is a part of the cluster's configuration.
            sample = {"bootstrap": {"dcs": sample}}
        file.write_text(yaml.safe_dump(merge(machine.settings(), sample)))
        said = succeed(machine, "pgbaton --validate-config /etc/pgbaton/sample.yaml")
        # This machine need not have the programs and the watchdog that the samples name.
        assert all("this machine" in warning for warning in said.splitlines()), said


def without_comments(text):
    return [line for line in text.splitlines() if not line.lstrip().startswith((";", "#"))]


def test_the_samples_are_what_setup_writes(cluster):
    first, spare = cluster.machines["n1"], cluster.machines["n4"]
    clients = "".join(map(manual.page, ("floating-address", "haproxy", "pgbouncer", "callbacks")))
    [haproxy] = manual.blocks(clients, "haproxy")
    assert here(haproxy) in (first.root / "etc/pgbaton/haproxy.cfg").read_text()
    vip, pgbouncer, _ = (yaml.safe_load(here(text)) for text in manual.blocks(clients, "yaml"))
    assert vip.items() <= first.settings().items()
    data_dir = first.settings()["postgresql"]["data_dir"]
    assert f"--pg1-path={data_dir} " in manual.page("backup-replicas")

    succeed(spare, f"pgbatonctl setup n4={spare.net.addresses['n4']} --pgbouncer")
    [ini] = manual.blocks(clients, "ini")
    assert ini.splitlines() == without_comments(
        (spare.root / "etc/pgbaton/pgbouncer.ini").read_text())
    assert pgbouncer.items() <= spare.settings().items()


def test_a_machine_joins_after_its_setup_was_undone_and_another_one_leaves(cluster):
    spare = cluster.machines["n4"]
    wait_for(lambda: "running" in shell(spare, "pgbatonctl list")[1], "cluster of its own")
    said = succeed(spare, line_of("install", "setup --undo"), "y\n")
    [sample] = manual.blocks(manual.section("install", "Undo `setup`"), "text")
    assert all(line in said for line in re.sub(r"\.undone-.*", "", sample).splitlines()), said
    cluster.invite(cluster.whole()[1], line_of("membership", "member add"), ["n4"])
    cluster.names.add("n4")
    _, replica, *_ = cluster.whole()
    # The newcomer has no certificate for the next test, so it is the one that leaves.
    succeed(replica, line_of("membership", "member remove").replace("n3", "n4") + " --force")
    succeed(spare, "systemctl stop pgbaton")
    cluster.names.remove("n4")


def test_all_nodes_stop_and_start_again_with_tls_and_a_login(cluster):
    def change_settings(sample):
        for machine in machines:
            changed = merge(machine.settings(), yaml.safe_load(here(sample)))
            (machine.root / SETTINGS).write_text(yaml.safe_dump(changed))

    machines = cluster.whole()
    for machine in reversed(machines):
        succeed(machine, line_of("maintenance", "systemctl stop"))
    for page, heading in (("certificates", "Install them"), ("security", "Logins for HTTP")):
        for sample in manual.blocks(manual.section(page, heading), "yaml"):
            change_settings(sample)
    for machine in machines:
        succeed(machine, "systemctl enable --now pgbaton")
    primary, replica, _ = cluster.whole()
    succeed(replica, line_of("configure", "reload") + " --force")
    succeed(replica, line_of("replication", "edit-config") + " -s ttl=6 --force")
    address = primary.net.addresses[primary.name]
    succeed(replica, f"curl -sf --cacert /etc/pgbaton/ca.crt https://{address}:8008/primary")
    query = "SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl"
    status, said = primary.run("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
                               str(POSTGRES_PROGRAMS / "psql"), "-XAtc", query)
    assert status == 0 and said.splitlines()[-1] == "2", said
