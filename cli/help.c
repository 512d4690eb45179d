#include "cli/help.h"

#include <string.h>

#include "base/assert.h"
#include "base/name.h"

#define WIDTH        80
#define EXAMPLES_MAX 3
#define ONLY_READS   "None. The command is read-only."

/* clang-format off */
#define DEFER_ABOUT \
    "--defer waits for long-running work on the primary: concurrent index builds, transactions " \
    "older than 5 s that hold an exclusive table lock (such as ALTER TABLE), and other work " \
    "older than a minute. Any newer work is terminated when the primary stops."

static const struct help {
    const char *command;
    const char *about;
    const char *examples[EXAMPLES_MAX]; /* Without the name of the program. */
    const char *danger;
} helps[] = {
    {"setup",
     "Run this as root on the first machine of a new cluster. It generates the settings and "
     "passwords for all nodes, and prints a secret code. Then run `pgbatonctl join` on each "
     "other machine, and enter that code. With --from-backup, the cluster starts with the data of "
     "a backup.",
     {"setup n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 --vip 10.0.0.50/24 --tls --backup /srv/backup --tune"},
     "Anyone who has the code can obtain the cluster's passwords. With --mode async, a failover "
     "may lose the most recent commits. --undo stops PostgreSQL on this machine."},
    {"join",
     "Run this as root on a new machine while `setup` or `member add` is waiting on the machine "
     "at ADDRESS. It prompts for the code that is shown there, fetches the settings, and starts "
     "the daemon.",
     {"join 10.0.0.1"},
     "A new replica copies all data, which puts load on the network and on the disks of the node "
     "that it copies from."},
    {"adopt",
     "Migrates a running Patroni cluster to pgbaton without stopping PostgreSQL. Run it first on "
     "the primary's machine, and pass Patroni's configuration file. Without --take-over, it only "
     "writes the settings for pgbaton.",
     {"adopt --take-over /etc/patroni/config.yml"},
     "--take-over stops Patroni on all nodes. For a few seconds there is no automatic failover, "
     "and health checks find no primary. Once the takeover has started, Ctrl-C does not cancel "
     "it."},
    {"tune",
     "Sets PostgreSQL parameters to suit the memory and CPUs of the smallest node, and prints "
     "each value with its reason. It also gives the guard, pgbaton's fencing process, access to "
     "this machine's watchdog, so run it as root on each node. `setup --tune` does the same for a "
     "new cluster.",
     {"tune"},
     "The values override those in postgresql.base.conf. If both the daemon and the guard hang on "
     "the primary, the watchdog resets that machine."},
    {"pgbouncer",
     "`enable` sets up PgBouncer 1.24 or later on this node, for transaction pooling on port 6432. "
     "PgBouncer then follows the primary, and uses the primary's passwords and pg_hba rules. A "
     "watcher process closes the port whenever clients cannot reach the primary through it. Run "
     "the command as root on each node. `disable` undoes the setup, even if the daemon is not "
     "running. Both are safe to repeat.",
     {"pgbouncer enable --check", "pgbouncer enable", "pgbouncer disable"},
     "`disable` disconnects the clients of this PgBouncer. On the last node with PgBouncer, it "
     "also drops the role pgbaton_pooler. If you have a standby cluster, its PgBouncers still need "
     "that role."},
    {"tls",
     "`authority` prints the certificate of the cluster's own certificate authority (CA), which "
     "clients need for sslmode=verify-full. `enable` sets up such a CA for a running cluster. Run "
     "it as root on one node, and then follow its instructions on each other node. `new-secret` "
     "prints a new value for tls.authority_secret.",
     {"tls authority >ca.crt", "tls enable --name db.example.com", "tls enable --from 10.0.0.1"},
     "Anyone who has the code that `enable` prints, or the CA's secret, can impersonate any node. "
     "With --force, clients that verify PostgreSQL's current certificate can no longer connect."},
    {"check",
     "Checks this machine, its settings and the cluster, and reports each problem with advice on "
     "how to fix it. Run it before the first start, after a change, and whenever something seems "
     "wrong. It exits with status 0 if everything is ok, 1 if there are warnings, and 2 if "
     "something is wrong.",
     {"check --quiet"},
     "None. It changes nothing."},
    {"list",
     "Shows the role, state and lag of each member. The lines below the table report any "
     "problems, how to fix them, and what would happen if the primary failed now. With "
     "--extended, the Rings column lists the fallback fencing methods of each member, such as a "
     "kernel timer or a watchdog. These stop PostgreSQL if the guard, pgbaton's fencing process, "
     "cannot. The column is for information only: `check` reports anything that needs action.",
     {"list", "list --extended --watch 5"},
     ONLY_READS},
    {"topology",
     "Shows the same as `list`, with each replica below the node that it streams from. Use it to "
     "check cascading replication.",
     {"topology"},
     ONLY_READS},
    {"history",
     "Shows when the primary changed, at which WAL position, and why. For the details of one "
     "change, including whether it lost commits, run `pgbatonctl why`. With --verbose, the Begins "
     "column shows what made the promotion safe: the old primary was known to be stopped (`old "
     "primary gone`), it could no longer acknowledge commits (`with the proof`), or its leader "
     "lease had expired (`after the lease`).",
     {"history"},
     ONLY_READS},
    {"why",
     "Explains the last failover or switchover: its cause, how long writes stopped, why the new "
     "primary was chosen, and what was lost. For an earlier one, specify its EPOCH, a number that "
     "increases with each change or restart of the primary. --all lists these numbers, and also "
     "the actions that the daemons took automatically.",
     {"why", "why --all"},
     ONLY_READS},
    {"lost",
     "Shows the transactions that were committed on a former primary but are missing on the new "
     "one, and where their WAL is saved. Run it after a failover that may have lost commits.",
     {"lost"},
     "--acknowledge clears the warnings in `list` and `check` for all users, and does not restore "
     "any data. Without it, the command is read-only."},
    {"support",
     "Collects diagnostics in one text file that you can attach to a support request: the problems "
     "found, the events of all nodes in time order, the settings without secrets, and this "
     "machine's sessions and logs. It works even while nodes are down. Only the file's owner can "
     "read it.",
     {"support", "support --no-logs --output /tmp/ha.txt"},
     "SQL statements, DETAIL lines and quoted values are removed from the logs, unless you specify "
     "--full-logs. Names in double quotes are kept, and so are the details of FATAL and PANIC "
     "messages. Review the file before you send it. The command changes nothing in the cluster."},
    {"dsn",
     "Prints the host and port of the primary, or of another member, as a connection string for "
     "psql or a script. For an application, use --via or --all, which print a string that still "
     "reaches the primary after a failover. --via pgbouncer lists the PgBouncer of each node, or "
     "only the one on --member. node-postgres accepts only one host, so its string uses the "
     "PgBouncer at the virtual IP (VIP).",
     {"dsn --via vip --driver jdbc", "dsn --role replica", "dsn --all"},
     "Without --via or --all, the string points to one machine, so do not put it in an "
     "application's configuration. With a multi-host string, a network outage of 3 s disconnects "
     "the sessions. However, a query sent to a failed node hangs until the client's TCP timeout "
     "(net.ipv4.tcp_retries2)."},
    {"query",
     "Runs SQL on the primary, or on another member, so you do not need to know its address. With "
     "sudo on a node, it logs in as the superuser unless you specify another user.",
     {"query --role replica --command 'SELECT pg_last_wal_replay_lsn()'"},
     "It runs the statements without asking for confirmation, and they can change or delete data."},
    {"version",
     "Prints the version of this program. With CLUSTER, it also prints the pgbaton and PostgreSQL "
     "versions of each member, which shows the progress of an upgrade.",
     {"version ha"},
     ONLY_READS},
    {"switchover",
     "Moves the primary role to a replica while the cluster is healthy, for example before "
     "maintenance. The old primary becomes a replica, and no commit is lost. If the primary is "
     "down, use `failover` instead. Ctrl-C cancels a switchover that is still being prepared. "
     DEFER_ABOUT,
     {"switchover --candidate n2"},
     "All sessions on the old primary are disconnected, their open transactions are rolled back, "
     "and writes stop briefly. Unlogged tables are empty afterwards."},
    {"failover",
     "Promotes the replica that you specify, even if that loses commits. You rarely need this "
     "command, because failover is normally automatic. Use it only when the primary is down and no "
     "replica has taken over; `list` shows why none has. If the primary is still running, use "
     "`switchover` instead, which loses no commits. If a majority of the members is permanently "
     "lost and `list` does not recommend a failover, use `recover`.",
     {"failover --candidate n2", "failover --candidate n2 --force --without-quorum"},
     "Commits that the candidate has not received are lost, even with synchronous_mode. If the "
     "cluster is paused or has no quorum, first make sure that the old primary is powered off, or "
     "you may end up with two primaries."},
    {"restart",
     "Restarts PostgreSQL, for example to apply a parameter change or a minor version update. "
     "Without MEMBER, it restarts the replicas one at a time and the primary last, and stops at "
     "the first failure. " DEFER_ABOUT,
     {"restart ha n3", "restart ha --pending --switchover"},
     "All sessions on a restarted member are disconnected. Clients cannot write while the primary "
     "restarts; --switchover shortens that time."},
    {"restart-daemon",
     "Restarts the pgbaton daemon on this machine, for example after you install a new version. "
     "PostgreSQL keeps running, and its sessions stay connected. The command requires root and "
     "systemd.",
     {"restart-daemon"},
     "On the primary, a failover may occur if the new daemon takes more than half of ttl to "
     "start."},
    {"backup",
     "Manages backups with pgBackRest. Run it on a node. `enable` checks that the node can write "
     "to the repository, which is DIR or else the one in pgbackrest.conf. Once you have run it on "
     "every node, the primary archives its WAL and takes a backup every day. `list` shows the "
     "backups. `now` takes a backup, and `verify` reads the whole repository and fails if a file "
     "is damaged or missing; run these two on the primary's node. `test` restores a backup into a "
     "scratch directory, replays all archived WAL, reads from each database, and removes the copy. "
     "With --stanza, `test` also runs on a machine that is not a node.",
     {"backup enable /srv/backup --restart", "backup list", "backup now"},
     "--restart restarts PostgreSQL on each member, which disconnects its sessions. While the "
     "repository is unreachable, WAL accumulates on the primary's disk."},
    {"pgbackrest",
     "Runs a pgBackRest command as the user postgres, with the stanza, repository and data "
     "directory of this node. Run it on a node; it works even while the cluster is down. Options "
     "that you specify take precedence. It exits with pgBackRest's status.",
     {"pgbackrest info", "pgbackrest check"},
     "`expire` and `stanza-delete` remove backups, and `stop` stops WAL archiving. `restore` "
     "requires --pg1-path, and is only for restoring a separate copy."},
    {"upgrade",
     "Upgrades the cluster to a new major version of PostgreSQL with pg_upgrade. First install "
     "that version and run this command with --check on each node. Then start the upgrade on the "
     "primary's node. It prints the command to run on the other nodes.",
     {"upgrade --to 18 --check", "upgrade --to 18"},
     "Clients cannot write during the upgrade. --back discards everything written since the "
     "upgrade. --done deletes the old data. After --done, or with --no-way-back, you cannot roll "
     "back. Take a backup first."},
    {"restore",
     "Restores the data to a point in time from the pgBackRest backups. With --into, it starts a "
     "separate copy and leaves the cluster unchanged. Without --into, it restores the whole "
     "cluster in place, and must run on the primary's node. It first shows which backup it will "
     "use and what will be lost.",
     {"restore --to 2026-08-01T03:00+02:00 --into /var/lib/postgresql/copy",
      "restore --to 2026-08-01T03:00+02:00"},
     "Without --into, the cluster loses all later commits and its replication slots, and the "
     "replicas are rebuilt. The previous data is kept for --undo until you delete it with --done."},
    {"reload",
     "Makes the daemons reload their settings files. Run it after you edit one of these files. "
     "Without MEMBER, it reloads all members.",
     {"reload ha"},
     "New settings take effect immediately, so an error in pg_hba can lock clients out. If the "
     "file has an error that would prevent the daemon from starting, the daemon keeps its old "
     "settings. With a minor error, such as an invalid site or vip, it loads the file and may run "
     "without that setting. In both cases, the command prints the error and fails. If the daemon "
     "was already running with the same minor error, the command only warns."},
    {"reinit",
     "Replaces the data of a replica with a fresh copy. Use it when `list` reports that the "
     "replica cannot follow the primary, or when its files are damaged.",
     {"reinit ha n3 --wait"},
     "It replaces the replica's data. Without disk space for both copies, it deletes the old data "
     "first. Until the copy is complete, the replica cannot serve reads or take over."},
    {"ok-to-stop",
     "Checks whether it is safe to stop this node, or MEMBER, now. It is safe if the other nodes "
     "keep a majority and a primary, commits can continue, new commits do not depend on this node "
     "for their second copy, and the WAL archive will have no gap. The command then exits with "
     "status 0. Otherwise it prints the reason and exits with status 1. " DEFER_ABOUT,
     {"ok-to-stop", "ok-to-stop --wait --timeout 120"},
     "None. However, the answer assumes that no other node stops, so check and stop one node at a "
     "time."},
    {"flush",
     "Cancels a restart or switchover that was scheduled with --scheduled. It also cancels a "
     "switchover that is still being prepared.",
     {"flush ha switchover", "flush ha n3 restart"},
     "None for the data. Settings that were waiting for the cancelled restart remain pending."},
    {"member",
     "Lists, adds, replaces or removes the nodes of the cluster. `add` and `replace` print a "
     "secret code. Run `pgbatonctl join` on the new machine, and enter that code. Use `replace` "
     "for a member whose machine is permanently lost.",
     {"member list", "member add n4=10.0.0.4", "member remove n3"},
     "A cluster with fewer members tolerates fewer failures. With only two, there is no automatic "
     "failover. A removed node still has the cluster's passwords."},
    {"recover",
     "Use this as a last resort, when the cluster has no quorum because a majority of the nodes is "
     "permanently lost. Run it on the surviving node with the newest data, which `list` shows. "
     "That node becomes the primary. The command refuses if it knows that another node served as "
     "the primary later, and so has newer data. Nodes without a Raft store wait for all other "
     "nodes before they form a cluster. If no surviving node has a store, or a machine is missing "
     "at a new cluster's first start, run the command with --new-cluster on a waiting node.",
     {"recover", "recover --new-cluster"},
     "Commits that existed only on the lost nodes are lost. If those nodes are still running, for "
     "example behind a network partition, you may end up with two primaries. Make sure that they "
     "are powered off."},
    {"remove",
     "Deletes the cluster state that pgbaton stores on this node, so that you can create a new "
     "cluster, for example from a backup. PostgreSQL's data is kept. Stop all daemons first. To "
     "remove one node from a cluster, use `member remove` instead.",
     {"remove ha"},
     "The history is deleted. The configuration remains only in PostgreSQL's data directory. Run "
     "the command on every node before you start any daemon. Otherwise the remaining nodes "
     "continue as the old cluster, and may overwrite this node's data."},
    {"pause",
     "Puts the cluster in maintenance mode, in which pgbaton does not automatically start, stop "
     "or promote PostgreSQL. Use it when you need to manage PostgreSQL manually.",
     {"pause --wait"},
     "Until you run `resume`, no replica takes over if the primary fails, and a primary that is "
     "cut off from the other nodes is not fenced."},
    {"resume",
     "Ends the maintenance mode that `pause` started, so that pgbaton manages PostgreSQL again. "
     "If an unfinished restore or upgrade paused the cluster, the command requires --force.",
     {"resume --wait"},
     "pgbaton starts any PostgreSQL that you stopped, and restarts any replica that you started "
     "manually. If you promoted a replica manually, everything written to it is discarded."},
    {"invite-cluster",
     "Prepares this cluster for a standby cluster at a second site. It allows the nodes of that "
     "site to connect, creates a replication slot for them, and prints a secret code for `setup "
     "--standby-of`.",
     {"invite-cluster b b1=10.2.0.1 b2=10.2.0.2 b3=10.2.0.3"},
     "The second site receives the PostgreSQL passwords and the secret of the certificate "
     "authority."},
    {"admit",
     "Adds or removes a pg_hba rule on all nodes. A new rule is placed so that earlier rules do "
     "not hide it. NET is a network such as 10.1.0.0/24, or samenet for the networks of the nodes. "
     "Without options, clients in NET get the same access as those in samenet. To reject a role or "
     "a database from all addresses, use --reject and omit NET. A new reject also goes to the "
     "other site, if there is one.",
     {"admit 10.1.0.0/24", "admit --role app --database shop 10.1.0.0/24",
      "admit --reject --role intern"},
     "Every machine in an allowed network can try to log in. Existing sessions stay connected "
     "after --reject and --remove. A change that would lock out a member is refused."},
    {"demote-cluster",
     "Turns this cluster into a standby cluster, which replicates from another cluster or from "
     "that cluster's WAL archive. Use it to move the primary to the other cluster, or when this "
     "cluster comes back after an outage in which the other one took over.",
     {"demote-cluster --host 10.2.0.1,10.2.0.2,10.2.0.3"},
     "This cluster stops accepting writes. If the other cluster already has a primary, commits "
     "that exist only on this cluster are lost."},
    {"promote-cluster",
     "Promotes this standby cluster, so that it has its own primary and accepts writes. Use it "
     "when the other site is lost, or after you run `demote-cluster` there.",
     {"promote-cluster"},
     "If the other cluster still has a primary, both accept writes (split brain), so stop or "
     "demote it first. Commits that it has not yet sent are lost."},
    {"show-config",
     "Prints the configuration that all nodes share, as YAML. To change it, use `edit-config`. "
     "Settings that apply to only one node are in that node's settings file.",
     {"show-config"},
     ONLY_READS},
    {"settings",
     "Changes keys in this node's settings file and applies them, by a reload or by restarting "
     "the daemon. PostgreSQL keeps running. Run it as root on each node that you want to change. "
     "For a secret, specify only the key, and the command prompts for the value. If the daemon "
     "rejects the change, the old file is restored.",
     {"settings set tags.nofailover=true", "settings set --check vip=10.0.0.60/24",
      "settings unset tags.nofailover"},
     "Removing a virtual IP (VIP) from the primary disconnects the sessions there, and adding the "
     "first VIP restarts the service. The command asks for confirmation in both cases."},
    {"secrets",
     "`rotate` replaces the cluster's passwords without downtime. Specify any of superuser, "
     "replication, rewind, api and raft; the default is all that the cluster uses. Run it as root "
     "on one node, and then follow its instructions on each other node. `repair` resets the "
     "passwords of the cluster's roles to those in the settings. Run it as root on the primary.",
     {"secrets rotate --check", "secrets rotate --from 10.0.0.1", "secrets repair"},
     "Any of your own jobs that use an old password can no longer log in."},
    {"edit-config",
     "Changes the configuration that all nodes share, such as ttl, synchronous_mode and "
     "PostgreSQL parameters. Without options, it opens an editor. It shows a diff, and lists the "
     "members that will need a restart.",
     {"edit-config -p max_connections=200", "edit-config -s synchronous_mode=quorum"},
     "A change takes effect on all nodes. An error in pg_hba can lock clients out, and without "
     "synchronous_mode a failover may lose commits. --replace removes every setting that is not "
     "in the file."},
    {"state",
     "`dump` prints the cluster's configuration, members and history. Keep the output with your "
     "backups. It contains secrets, so save it with `umask 077`. `load` applies the configuration "
     "from such a file to a cluster that you have rebuilt.",
     {"state dump >state.yaml", "state load state.yaml"},
     "`load` replaces the cluster's configuration. The file contains no PostgreSQL data, so it is "
     "not a backup."},
    {"help",
     "Lists all commands. With a command name, it explains that command, just as `COMMAND --help` "
     "does. It works without settings or a cluster.",
     {"help switchover"},
     "None. It does not run the command."},
};
/* clang-format on */

static const struct help *find(const char *command)
{
    for (size_t i = 0; i < ARRAY_SIZE(helps); i++) {
        if (text_equal(helps[i].command, command)) {
            return &helps[i];
        }
    }
    UNREACHABLE();
}

static void add_paragraph(const char *indent, const char *words, struct text *out)
{
    const size_t width = WIDTH - strlen(indent);

    while (*words != '\0') {
        size_t length = strnlen(words, width);

        while (length > 1 && words[length] != ' ' && words[length] != '\0') {
            length--;
        }
        text_addf(out, "%s%.*s\n", indent, (int)length, words);
        words += length + strspn(&words[length], " ");
    }
}

void help_add_about(const char *command, struct text *out)
{
    add_paragraph("", find(command)->about, out);
}

/* The completion takes what is indented by two blanks for an option. */
void help_add_advice(const char *command, struct text *out)
{
    const struct help *help = find(command);

    text_add(out, help->examples[1] == NULL ? "Example:\n" : "Examples:\n");
    for (size_t i = 0; i < EXAMPLES_MAX && help->examples[i] != NULL; i++) {
        text_addf(out, "    sudo " CTL_NAME " %s\n", help->examples[i]);
    }
    text_add(out, "\nDanger:\n");
    add_paragraph("    ", help->danger, out);
}
