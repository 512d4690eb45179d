"""`settings` and `secrets` under systemd, on a node that the Ansible role has made."""

import os

from install import PACKAGES, find_package, new_machines
from playbook import VIP, Playbook, settings


def test_the_role_takes_no_chore_back_and_works_after_them(tmp_path_factory):
    with new_machines(tmp_path_factory.mktemp("machines"), names=("n1",)) as cluster:
        machine, playbook = cluster["n1"], Playbook(cluster, tmp_path_factory.mktemp("ansible"))
        passwords = {f"pgbaton_{kind}_password": os.urandom(16).hex()
                     for kind in ("raft", "superuser", "replication")}
        playbook.variables.update(passwords, pgbaton_package=str(find_package(PACKAGES)),
                                  pgbaton_dcs={"ttl": 10})
        playbook.run()

        first_vip = ("pgbatonctl", "settings", "set", f"vip={VIP}/24")
        assert "The service must restart" in machine.run(*first_vip, ok=1, typed="")
        machine.run(*first_vip, "--force")
        machine.wait_for(lambda: VIP in machine.run("cat", "/proc/net/fib_trie"), 60, "address")
        cluster.wait_until_healthy(1)
        pid = machine.service("MainPID")
        machine.run("pgbatonctl", "secrets", "rotate")
        machine.run("pgbatonctl", "secrets", "repair")
        assert machine.service("MainPID") == pid

        changed, said = settings(machine), playbook.refusal()
        assert "would revert that" in said and "raft.password" in said and "vip" in said
        playbook.variables.update(dict.fromkeys(passwords, ""),
                                  pgbaton_settings={"vip": [f"{VIP}/24"]})
        playbook.run()
        assert settings(machine) == changed
        cluster.wait_until_healthy(1)
