"""What disturbs a cluster without ending a daemon or a guard, and the wait until that is over.

Each disturbance is a function of the lab and of a replica. soak_life.py and test_life.py use them.
"""

import concurrent.futures
import contextlib
import ssl

import authority
import soak_chores
import switchover
from lab import PATIENCE, SLOW_POLL_SECONDS, Lab, now, own_by_postgres
from stays_helpers import kill_a_backend, next_primary, switch_wal
from suspension_helpers import cut_all_links, wait_for_state
from waiting import wait_for

OF_THE_MACHINE = ["clock_not_kept", "watchdog_missing", "disk_low"]  # For accept_findings.
KILLS = []  # When a disturbance has let PostgreSQL crash.


def kill_the_primarys_postmaster(lab, _):
    KILLS.append(now())
    next_primary(lab, Lab.kill_postmaster)


def kill_a_backend_of_the_primary(lab, _):
    KILLS.append(now())
    next_primary(lab, kill_a_backend)


def kill_a_replicas_postmaster(lab, replica):
    KILLS.append(now())
    old = replica.postmaster()
    lab.kill_postmaster(replica.name)
    lab.wait_for(lambda: replica.postmaster() not in (None, old), "another postmaster")


def cut_off_the_primary(lab, _):
    old = lab.wait_for_primary()
    lab.net.cut(old)
    lab.wait_for_another_primary(old)


def cut_off_a_replica(lab, replica):
    primary = lab.wait_for_primary()
    lab.net.cut(replica.name)
    lab.wait_for(
        lambda: replica.name not in lab.sql(primary, "SHOW synchronous_standby_names")[0][0],
        "commits that do without it")


def cut_all(lab, _):
    wait_for_state(lab, cut_all_links(lab), "suspended")


def hold_up_the_archive(lab, _):
    primary = lab.nodes[lab.wait_for_primary()]
    hang = primary.home / "hang"
    hang.write_text("archive-push")
    try:
        segments = [switch_wal(lab) for _ in range(3)]
        next_primary(lab, kill_a_backend)
    finally:
        hang.unlink()
    lab.wait_for(lambda: all(map(lab.repository.has, segments)), f"{segments} in the repository")


def switch_over(lab, replica):
    switchover.switch_over(lab, replica.name)


def fail_over_by_hand(lab, replica):
    lab.ctl("failover", "--candidate", replica.name, "--force")


def restart_all(lab, _):
    lab.ctl("restart", "--force")


def change_a_parameter_that_needs_a_restart(lab, _):
    [(before,)] = lab.sql(None, "SHOW max_locks_per_transaction")
    after = int(before) + 1  # A switchover cannot put a lower one into effect.
    lab.ctl("edit-config", "-p", f"max_locks_per_transaction={after}", "--force")
    lab.wait_for(lambda: all("pending_restart" in member for member in lab.members().values()),
                 "a restart that is pending")
    lab.ctl("restart", "--pending", "--switchover", "--force")


def edit_and_reload(lab, _):
    [(before,)] = lab.sql(None, "SHOW work_mem")
    lab.ctl("edit-config", "-p", f"work_mem={'5MB' if before == '4MB' else '4MB'}", "--force")
    lab.ctl("reload", "--force")


def pause_and_resume(lab, _):
    lab.ctl("pause", "--wait")
    lab.ctl("resume", "--wait")


def rebuild_a_replica(lab, replica):
    lab.ctl("reinit", "demo", replica.name, "--force", "--wait")


def certificates_in_use(lab, node):
    """Those that a client gets from PostgreSQL and from the API."""
    with lab.socket_to_postgresql(node.name) as database, \
            contextlib.closing(lab.http(node.name)) as api:
        return {each.getpeercert(binary_form=True) for each in (database, api.sock)}


def let_the_certificates_grow_old(lab, _):
    """Each daemon looks every ten seconds, so all certificates grow old together."""
    aged = {}
    for node in lab.nodes.values():
        file, new = node.raft / "tls-node.pem", node.home / "aged"
        secret = node.read_settings()["tls"]["authority_secret"]
        aged[node] = authority.aged(secret, file.read_text())
        new.write_text(aged[node])
        new.chmod(0o600)
        own_by_postgres(new)
        new.rename(file)
    for node in lab.nodes.values():
        file = node.raft / "tls-node.pem"
        lab.wait_for(lambda: file.read_text() != aged[node], f"a new certificate of {node.name}")
        renewed = ssl.PEM_cert_to_DER_cert(file.read_text().partition("-----BEGIN PRIVATE")[0])
        lab.wait_for(lambda: certificates_in_use(lab, node) == {renewed}, "its use")


def maintain_the_catalogue(lab, _):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        soak_chores.maintain_behind_a_long_dump(lab, lab.wait_for_primary(), pool)


DISTURBANCES = [
    kill_the_primarys_postmaster, kill_a_backend_of_the_primary, kill_a_replicas_postmaster,
    cut_off_the_primary, cut_off_a_replica, cut_all, hold_up_the_archive, switch_over,
    fail_over_by_hand, restart_all, change_a_parameter_that_needs_a_restart, edit_and_reload,
    pause_and_resume, rebuild_a_replica, let_the_certificates_grow_old, maintain_the_catalogue,
]


def troubles(lab):
    """The code and the text of each finding for which some node's verdict is not `ok`."""
    found = {}
    for name in lab.nodes:
        cluster = lab.rest(name, "/cluster")[1]
        if (level := cluster["verdict"]["level"]) != "ok":
            found |= {each["code"]: f"{each.get('member')}: {each['text']}"
                      for each in cluster["findings"] if each["level"] != "note"} or {level: ""}
    if sum(now() - killed < 330 for killed in KILLS) > 1:  # The daemon counts five minutes.
        found.pop("crash_loop", None)
    return found


def wait_until_ok(lab):
    wait_for(lambda: not troubles(lab), "the verdict ok", 2 * PATIENCE, state=lambda: troubles(lab),
             poll_seconds=SLOW_POLL_SECONDS)
