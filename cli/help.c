#include "cli/help.h"

#include <string.h>

#include "base/assert.h"
#include "base/name.h"

#define WIDTH        80
#define EXAMPLES_MAX 3
#define ONLY_READS   "None. It only reads."

/* clang-format off */
#define DEFER_ABOUT \
    "--defer waits for a concurrent index build of any age on the primary, and for a transaction " \
    "that is 5 s old and holds an exclusive lock on a table, as ALTER TABLE does. Other work " \
    "counts only after it has run for a minute, and is terminated if it is younger."

static const struct help {
    const char *command;
    const char *about;
    const char *examples[EXAMPLES_MAX]; /* Without the name of the program. */
    const char *danger;
} helps[] = {
    {"setup",
     "Run this as root on the first machine of a new cluster. It makes the settings and passwords "
     "of all nodes, and shows a code. Each other machine then runs `pgbatonctl join` with that "
     "code. With --from-backup the cluster begins with the data of a backup.",
     {"setup n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 --vip 10.0.0.50/24 --tls --backup /srv/backup --tune"},
     "Whoever has the code gets the passwords of the cluster. With --mode async a failover may "
     "lose the last commits. --undo stops PostgreSQL on this machine."},
    {"join",
     "Run this as root on a new machine, while `setup` or `member add` waits on the machine at "
     "ADDRESS. It asks for the code that is shown there, fetches the settings, and starts the "
     "daemon.",
     {"join 10.0.0.1"},
     "A new replica copies all data, which loads the network and the disks of the node that it "
     "copies from."},
    {"adopt",
     "Moves a running Patroni cluster to pgbaton, while PostgreSQL keeps running. Begin on the "
     "machine of the primary, with Patroni's settings file. Without --take-over it only writes "
     "the settings.",
     {"adopt --take-over /etc/patroni/config.yml"},
     "--take-over stops Patroni on all nodes. For some seconds there is no automatic failover, "
     "and health checks find no primary. Ctrl-C does not end a take-over that has begun."},
    {"tune",
     "Sets the parameters of PostgreSQL that follow from the memory and the processors of the "
     "smallest node, and prints them with their reasons. It also gives the watchdog of this machine "
     "to the guard, so run it as root on each node. `setup --tune` does the same for a new cluster.",
     {"tune"},
     "The values win over those of postgresql.base.conf. The watchdog resets the machine of a "
     "primary whose daemon and guard both hang."},
    {"pgbouncer",
     "`enable` sets up PgBouncer 1.24 or later on this node, for transaction pooling at port 6432. "
     "It follows the primary, its passwords and its pg_hba. A watcher closes the port while it does not lead to the primary. Run it as root on each node. `disable` "
     "takes that back, even without a daemon. Both can be repeated.",
     {"pgbouncer enable --check", "pgbouncer enable", "pgbouncer disable"},
     "`disable` ends the sessions of this PgBouncer. On the last node it drops the role "
     "pgbaton_pooler, which the PgBouncers of a standby cluster need too."},
    {"tls",
     "`authority` prints the certificate of the cluster's own authority, for clients with "
     "sslmode=verify-full. `enable` gives such an authority to a cluster while it serves: run it "
     "as root on one node, and then as it says on each other node. `new-secret` prints a new "
     "value for tls.authority_secret.",
     {"tls authority >ca.crt", "tls enable --name db.example.com", "tls enable --from 10.0.0.1"},
     "Whoever has the code of `enable`, or a secret, can pass for any node. With --force, clients "
     "that verify PostgreSQL's present certificate cannot connect any more."},
    {"check",
     "Examines this machine, its settings and the cluster, and says what to do about each "
     "finding. Run it before the first start, after a change, and when something seems wrong. It "
     "ends with 0 if all is ok, 1 for warnings, and 2 if something is wrong.",
     {"check --quiet"},
     "None. It changes nothing."},
    {"list",
     "Shows the role, state and lag of each member. The lines below the table say what is wrong "
     "and what helps, and what happens if the primary is lost now. With --extended, the column "
     "Rings names the means of fencing, such as a kernel timer or a watchdog, that can end "
     "PostgreSQL on that member if its guard process cannot. It only informs: `check` says what "
     "needs action.",
     {"list", "list --extended --watch 5"},
     ONLY_READS},
    {"topology",
     "Shows the same as `list`, with each replica below the node from which it streams. Use it to "
     "check cascading replication.",
     {"topology"},
     ONLY_READS},
    {"history",
     "Shows when the primary has changed, at which WAL position, and why. `pgbatonctl why` tells "
     "one such change in full, and whether it has lost commits. With --verbose, the column Begins tells when it became safe to promote the new primary.",
     {"history"},
     ONLY_READS},
    {"why",
     "Tells why the primary has changed, for how long writes stopped, why this node was chosen, "
     "and what was lost. EPOCH is the number of an earlier change: it grows with each change or "
     "restart of the primary. --all lists these numbers, and also what the daemons have done by "
     "themselves.",
     {"why", "why --all"},
     ONLY_READS},
    {"lost",
     "Shows the transactions that a former primary had committed and the new one lacks, and where "
     "their WAL is saved. Run it after a failover that may have lost commits.",
     {"lost"},
     "--acknowledge ends the warnings in `list` and `check` for everybody, and restores nothing. "
     "Without it the command only reads."},
    {"support",
     "Writes one text file for somebody who helps you: the findings, the events of all nodes on "
     "one time line, the settings without secrets, and this machine's sessions and logs. It also "
     "works while nodes are down. Only its owner can read the file.",
     {"support", "support --no-logs --output /tmp/ha.txt"},
     "Statements, details and quoted values are left out of the logs, unless you specify "
     "--full-logs. Names in double quotes stay. Read the file before you send it. The command "
     "changes nothing in the cluster."},
    {"dsn",
     "Prints the host and port of the primary, or of another member, as a connection string for "
     "psql or a script. For an application, --via and --all print a string that leads to the "
     "primary even after a failover. --via pgbouncer names the PgBouncer of each node, or only that "
     "of --member. For node-postgres, which takes one host, it names the floating address.",
     {"dsn --via vip --driver jdbc", "dsn --role replica", "dsn --all"},
     "Without --via or --all the string names one machine, so do not put it into the settings of "
     "an application. With several hosts an outage of the network of 3 s ends the sessions, and a "
     "query that is sent to a lost node still waits as long as net.ipv4.tcp_retries2 says."},
    {"query",
     "Runs SQL on the primary, or on another member, without your having to know its address. "
     "With sudo on a node, it logs in as the superuser unless you specify another login.",
     {"query --role replica --command 'SELECT pg_last_wal_replay_lsn()'"},
     "It does not ask before it runs the statements, and they can change or delete data."},
    {"version",
     "Prints the version of this program. With CLUSTER it also prints those of pgbaton and "
     "PostgreSQL on each member, which shows how far an upgrade is.",
     {"version ha"},
     ONLY_READS},
    {"switchover",
     "Makes a replica the primary while the cluster is healthy, for example before maintenance. "
     "The old primary becomes a replica, and no commit is lost. Ctrl-C calls it off while it is "
     "still being prepared. " DEFER_ABOUT,
     {"switchover --candidate n2"},
     "All sessions on the old primary end, their open transactions are rolled back, and writes "
     "stop for a moment. Unlogged tables are empty afterwards."},
    {"failover",
     "Makes the replica that you name the primary. Use it when the primary is lost and no replica "
     "takes over by itself. While the primary is healthy, use `switchover`.",
     {"failover --candidate n2", "failover --candidate n2 --force --without-quorum"},
     "Commits that the candidate has not received are lost, even with synchronous_mode. In a "
     "pause, or without a quorum, first make sure that the old primary is off, or there may be "
     "two primaries."},
    {"restart",
     "Restarts PostgreSQL, for example for a new parameter or minor version. Without MEMBER it "
     "restarts the replicas in turn and the primary last, and stops at the first failure. " DEFER_ABOUT,
     {"restart ha n3", "restart ha --pending --switchover"},
     "All sessions on a restarted member end. Nobody can write while the primary restarts; "
     "--switchover shortens that time."},
    {"restart-daemon",
     "Replaces the pgbaton daemon of this machine, for example after a new version was installed. "
     "PostgreSQL and its sessions keep running. It needs root and systemd.",
     {"restart-daemon"},
     "On the primary, a new daemon that needs more than half of ttl to start may cause a "
     "failover."},
    {"backup",
     "Run this on a node. `enable` checks that the node can write to the repository of pgBackRest: "
     "DIR, or else the one in pgbackrest.conf. When it has run on each node, the primary archives "
     "its WAL and makes a backup every day. `list` shows the backups. `now` makes one, on the "
     "node of the primary. There `verify` reads the whole repository, and fails if a file is damaged or lost. "
     "`test` restores the end of the archive into a scratch directory, reads from each database, and "
     "removes the copy. With --stanza it also runs on a machine that is no node.",
     {"backup enable /srv/backup --restart", "backup list", "backup now"},
     "--restart restarts PostgreSQL on each member, which ends its sessions. While the repository "
     "cannot be reached, WAL piles up on the disk of the primary."},
    {"pgbackrest",
     "Run this on a node. It runs a command of pgBackRest as the user postgres, with the stanza, "
     "the repository and the data directory of this node, even while the cluster is down. Your own "
     "options win. The exit status is that of pgBackRest.",
     {"pgbackrest info", "pgbackrest check"},
     "`expire` and `stanza-delete` remove backups, and `stop` stops the archive. `restore` needs "
     "a --pg1-path, and is only for a copy."},
    {"upgrade",
     "Upgrades the cluster to a new major version of PostgreSQL, with pg_upgrade. Install that "
     "version and run --check on each node. Then begin on the primary, which shows a command for "
     "the other nodes.",
     {"upgrade --to 18 --check", "upgrade --to 18"},
     "Nobody can write during the upgrade. --back loses what was written since the upgrade. "
     "--done deletes the old data, and after it or with --no-way-back you cannot go back. Make a "
     "backup first."},
    {"restore",
     "Takes the data back to a point in time, from the backups of pgBackRest. With --into it starts "
     "a copy, and leaves the cluster as it is. Without it the whole cluster goes back: run that on "
     "the node of the primary. It first says which backup it takes and what will be gone.",
     {"restore --to 2026-08-01T03:00+02:00 --into /var/lib/postgresql/copy",
      "restore --to 2026-08-01T03:00+02:00"},
     "Without --into the cluster loses all later commits and its replication slots, and the "
     "replicas are copied anew. The data of before stay for --undo, until --done deletes them."},
    {"reload",
     "Makes the daemons read their settings files again. Run it after you have edited such a "
     "file. Without MEMBER it reloads all members.",
     {"reload ha"},
     "New settings take effect at once, so a mistake in pg_hba can lock clients out. A daemon "
     "that could not start with its file keeps its old settings. It takes a file with a lesser "
     "mistake, such as a wrong site or vip, and may then run without that setting. The command "
     "names the mistake, and fails unless the daemon had it already."},
    {"reinit",
     "Replaces the data of a replica by a new copy. Use it when `list` says that the replica "
     "cannot follow the primary, or when its files are damaged.",
     {"reinit ha n3 --wait"},
     "It deletes the data directory of that replica before it copies. Until the copy is complete, "
     "the replica serves no reads and cannot take over."},
    {"ok-to-stop",
     "Ends with status 0 if this node, or the named member, may stop now: the others keep a "
     "majority and a primary, commits go on, no replica is missed for a second copy of them, and the archive gets no gap. Otherwise it says why "
     "not, and ends with 1. " DEFER_ABOUT,
     {"ok-to-stop", "ok-to-stop --wait --timeout 120"},
     "None. But it reserves nothing, so ask for one node at a time."},
    {"flush",
     "Cancels a restart or a switchover that was scheduled with --scheduled. It also calls off a "
     "switchover that is still being prepared.",
     {"flush ha switchover", "flush ha n3 restart"},
     "None for the data. Settings that wait for the cancelled restart stay pending."},
    {"member",
     "Changes which nodes the cluster has. `add` and `replace` show a code, with which the new "
     "machine runs `pgbatonctl join`. `replace` is for a member whose machine is lost.",
     {"member list", "member add n4=10.0.0.4", "member remove n3"},
     "With fewer members the cluster survives fewer failures: with two there is no automatic "
     "failover. A removed node still knows the passwords of the cluster."},
    {"recover",
     "The last resort when a majority of the nodes is lost for good, so that there is no quorum. "
     "Run it on the remaining node with the newest data, which `list` names. That node becomes the "
     "primary. It refuses if it knows that another node has served since its own data ended. "
     "If no remaining node has a Raft store, or a machine is missing at the first start, the nodes "
     "wait for their partners. Then run it with --new-cluster on one of them.",
     {"recover", "recover --new-cluster"},
     "Commits that only the lost nodes had are lost. If those nodes still run, for example behind "
     "a broken network, there may be two primaries. Make sure that they are off."},
    {"remove",
     "Deletes what pgbaton has stored about the cluster on this node, so that a new cluster can "
     "begin, for example from a backup. PostgreSQL's data stay. Stop all daemons first. To take "
     "one node out of a cluster, use `member remove`.",
     {"remove ha"},
     "The configuration and the history of the cluster are gone afterwards; `state dump` saves "
     "them. Run it on every node before you start a daemon, or the old cluster may replace the "
     "data of this node."},
    {"pause",
     "Begins the maintenance mode, in which pgbaton neither starts, stops nor promotes PostgreSQL "
     "by itself. Use it to work on PostgreSQL by hand.",
     {"pause --wait"},
     "Until `resume`, no replica takes over if the primary is lost, and a primary that is cut off "
     "is not fenced."},
    {"resume",
     "Ends the maintenance mode that `pause` has begun, so that pgbaton manages PostgreSQL again. "
"While a restore or an upgrade holds the pause, it refuses without --force.",
     {"resume --wait"},
     "It starts a PostgreSQL that you have stopped, and restarts a replica that you have started. "
     "What was written on a replica that you have promoted by hand is discarded."},
    {"invite-cluster",
     "Lets the nodes of a second site in, shows a code for `setup --standby-of`, and makes a slot.",
     {"invite-cluster b b1=10.2.0.1 b2=10.2.0.2 b3=10.2.0.3"},
     "That site gets the passwords of PostgreSQL and the secret of the certificate authority."},
    {"admit",
     "Adds a rule to pg_hba on all nodes, in the position where it takes effect, or removes one. "
     "NET is a network such as 10.1.0.0/24, or samenet for the networks of the nodes. Without "
     "options, NET gets a copy of each client rule for samenet. With --reject and a role or a "
     "database, omit NET to reject all addresses.",
     {"admit 10.1.0.0/24", "admit --role app --database shop 10.1.0.0/24",
      "admit --reject --role intern"},
     "Every machine in an allowed network can try to log in. Existing sessions stay connected "
     "after --reject and --remove. A change that would lock out a member is refused."},
    {"demote-cluster",
     "Turns this cluster into a standby cluster, which replicates from another cluster or from "
     "its WAL archive. Use it to move the primary to that cluster, or when a lost cluster is back.",
     {"demote-cluster --host 10.2.0.1,10.2.0.2,10.2.0.3"},
     "This cluster takes no more writes. If the other one has a primary already, commits that "
     "only this cluster has are lost."},
    {"promote-cluster",
     "Turns this standby cluster into a cluster with a primary of its own. Use it when the other "
     "site is lost, or after `demote-cluster` there.",
     {"promote-cluster"},
     "If the other cluster still has a primary, both take writes (split brain), so stop or demote it "
     "first. Commits that it has not sent yet are lost."},
    {"show-config",
     "Prints the configuration that all nodes share, as YAML. `edit-config` changes it. What "
     "belongs to one node is in the settings file of that node.",
     {"show-config"},
     ONLY_READS},
    {"settings",
     "Changes keys in the settings file of this node, and brings them into effect: by a reload, "
     "or by a new daemon while PostgreSQL runs on. Run it as root on each node that is to change. "
     "For a secret, give only its key, and the command asks for the value. If the daemon refuses "
     "the change, the old file comes back.",
     {"settings set tags.nofailover=true", "settings set --check vip=10.0.0.60/24",
      "settings unset tags.nofailover"},
     "Taking a virtual IP (VIP) from the primary ends the sessions there, and the first VIP "
     "restarts the service. The command asks before either."},
    {"secrets",
     "`rotate` makes new passwords while the cluster serves. The names are superuser, "
     "replication, rewind, api and raft, and the default is all that the cluster has. Run it as "
     "root on one node, and then as it says on each other node. `repair`, as root on the primary, "
     "gives the cluster's roles the passwords of the settings again.",
     {"secrets rotate --check", "secrets rotate --from 10.0.0.1", "secrets repair"},
     "Your own jobs that use one of the former passwords cannot log in any more."},
    {"edit-config",
     "Changes the configuration that all nodes share, such as ttl, synchronous_mode and "
     "parameters of PostgreSQL. Without options it opens an editor. It shows the difference, and "
     "names the members that will need a restart.",
     {"edit-config -p max_connections=200", "edit-config -s synchronous_mode=quorum"},
     "A change takes effect on all nodes. A mistake in pg_hba can lock clients out, and without "
     "synchronous_mode a failover may lose commits. --replace removes each setting that its file "
     "lacks."},
    {"state",
     "`dump` prints the configuration, members and history of the cluster. Keep that with your "
     "backups. It contains secrets, so save it with `umask 077`. `load` puts the configuration "
     "from such a file into a cluster that was built anew.",
     {"state dump >state.yaml", "state load state.yaml"},
     "`load` replaces the configuration of the cluster. The file has none of PostgreSQL's data, "
     "so it is no backup."},
    {"help",
     "Lists all commands. With the name of a command it explains that one, as the option --help "
     "behind that command does. It needs neither settings nor a cluster.",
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
