/*
 * The command restore: takes the cluster, or a copy of it, back to a point in time.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/http/listen_sys.h"
#include "backup/repos.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/restore/change.h"
#include "cli/restore/coming_data_sys.h"
#include "cli/restore/directory_sets_sys.h"
#include "cli/restore/list_drops_sys.h"
#include "cli/restore/plan_sys.h"
#include "cli/restore/serving_primary_sys.h"
#include "cli/zone_sys.h"
#include "conf/backup.h"

#define FIRST_PORT 15432
#define PORT_TRIES 100
#define MEMBERS_MS 20000
#define POLL_MS    200

#define DATABASE_BYTES_MAX 63

/* Beside the exit statuses. */
#define BEGIN_ANEW (-1)

struct request {
    const char *to;
    const char *into;
    const char *database;
    const char *since;
    const char *table; /* Of --list-changes. */
    const char *port;
    const char *stanza;
    const char *repository;
    const char *timeline;
    const char *cluster;
    bool only_check;
    bool list_drops;
    bool undo;
    bool done;
    bool force;
};

static bool lists(const struct request *request)
{
    return request->list_drops || request->table != NULL;
}

static int read_number(const char *option, const char *typed, uint32_t most, uint32_t *number)
{
    const unsigned long long value = typed == NULL ? 0 : strtoull(typed, NULL, 10);

    if (typed != NULL &&
        (typed[strspn(typed, "0123456789")] != '\0' || value < 1 || value > most)) {
        return ctl_error(
            "%s: specify a number from 1 to %" PRIu32 ", not \"%s\"", option, most, typed);
    }
    *number = typed == NULL ? *number : (uint32_t)value;
    return CTL_OK;
}

/* --- The node and its cluster --- */

static int find_programs(struct restore *restore, uint32_t major)
{
    restore->recovery.programs = restore->programs;
    return this_node_find_programs(&restore->node.file.conf.postgresql, major, restore->programs)
               ? CTL_OK
               : ctl_error("the PostgreSQL %u binaries are missing", major);
}

static int read_node(struct restore *restore, bool recalls)
{
    const struct conf_postgresql *conf = &restore->node.file.conf.postgresql;
    char present[DIRS_PATH_SIZE];
    struct err err;

    if (!recalls && restore->ctl->settings.path == NULL) {
        restore->recovery.user = "postgres";
        return CTL_OK;
    }
    if (this_node_load(restore->ctl->settings.path, &restore->node, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (restore->node.file.conf.witness) {
        return ctl_error("this node is a witness; run this command on a node that has data");
    }
    dirs_resolve(conf->data_dir, restore->data);
    if (recalls && change_recall(restore) != CTL_OK) {
        return CTL_FAILED;
    }
    /* After a power cut the data directory may be away, and then the set that went out tells. */
    sets_name(restore->data, file_exists(restore->data) ? "" : restore->facts.out, present);
    restore->major = server_read_version(present);
    if (restore->major == 0) {
        return ctl_error(
            "could not read \"%s/PG_VERSION\": run this command with sudo, on a node that has data",
            restore->data);
    }
    this_node_find_config(conf, restore->data, &restore->config);
    sets_name(restore->data, RESTORE_NEW, restore->recovery.dir);
    restore->recovery.user = conf->superuser.username;
    restore->recovery.live = restore->data;
    restore->recovery.live_config = restore->config.file;
    return find_programs(restore, restore->major);
}

static enum status ask_cluster(struct restore *restore, const char *name, struct err *err)
{
    struct node *cluster = NULL;

    if (ctl_cluster(restore->ctl, name, &cluster, err) != STATUS_OK) {
        return err->status;
    }
    if (member_find(cluster, restore->node.file.conf.name) == NULL) {
        return ERR(
            err, NOT_FOUND, "%s is not a member of the cluster", restore->node.file.conf.name);
    }
    restore->cluster = cluster;
    return STATUS_OK;
}

/* A daemon that has just started knows no members yet. */
static int find_cluster(struct restore *restore, const char *name)
{
    struct await await = await_begin(restore->ctl, MEMBERS_MS, POLL_MS);
    struct err err;

    while (ask_cluster(restore, name, &err) != STATUS_OK) {
        if (err.status != STATUS_NOT_FOUND || !await_more(&await)) {
            return ctl_fail(&err);
        }
    }
    return CTL_OK;
}

/* If no daemon answers, the data directory has a copy of the cluster's configuration. */
static const struct node *find_config(const struct restore *restore)
{
    struct ctl *ctl = restore->ctl;
    struct node *config = NULL;
    struct err none;

    return restore->cluster != NULL && ctl_get_config(ctl, &config, NULL, &none) == STATUS_OK
               ? config
               : this_node_stored_config(&restore->node, &ctl->tree);
}

static int find_stanza(const struct request *request, struct restore *restore)
{
    struct conf_backup *backup = &restore->recovery.backup;
    struct node *state = NULL;
    struct err unknown;

    if (restore->recovery.live != NULL) {
        this_node_apply(&restore->node, find_config(restore));
        *backup = restore->node.dynamic.backup;
    } else if (request->stanza == NULL) {
        return ctl_error("this machine has no node settings, so specify the backups with --stanza, "
                         "and add --repository unless pgbackrest.conf has their location");
    }
    if (restore->cluster != NULL &&
        ctl_get(restore->ctl, "/state", &state, NULL, &unknown) == STATUS_OK) {
        restore->recovery.cluster =
            (uint32_t)(strtoull(member_field(tree_child(state, "raft"), "cluster_id"), NULL, 16) >> 32);
    }
    if (request->repository != NULL && repos_read_name(request->repository) == 0 &&
        backup_why_no_directory(request->repository) != NULL) {
        return ctl_error("--repository: %s", backup_why_no_directory(request->repository));
    }
    repos_choose(backup, request->repository);
    if (request->stanza != NULL && backup_why_no_stanza(request->stanza) != NULL) {
        return ctl_error("--stanza: %s", backup_why_no_stanza(request->stanza));
    }
    backup->stanza = request->stanza != NULL ? request->stanza : backup->stanza;
    return backup->stanza != NULL || request->undo
               ? CTL_OK
               : ctl_error("the cluster's configuration has no " BACKUP_SECTION
                           ".stanza. If you set up pgBackRest yourself, specify its stanza with "
                           "--stanza");
}

/* --- A copy, or the whole cluster --- */

/* For work that leaves the cluster as it is, and so does not need it. */
static int go_beside(const struct request *request, struct restore *restore, const char *work)
{
    struct err err;

    restore->recovery.use = RECOVERY_COPY;
    if (restore->recovery.live == NULL ||
        ask_cluster(restore, request->cluster, &err) == STATUS_OK) {
        return CTL_OK;
    }
    if (request->cluster != NULL && !text_equal(request->cluster, restore->node.file.conf.scope)) {
        return ctl_fail(&err);
    }
    (void)printf("The %s is made without information from the cluster: %s\n", work, err.text);
    return CTL_OK;
}

static int make_list(const struct request *request, struct restore *restore)
{
    struct recovery *recovery = &restore->recovery;
    struct err err;

    if (recovery_read_time("--since", request->since, &recovery->target, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (read_number("--timeline", request->timeline, UINT32_MAX, &recovery->plan.line) != CTL_OK ||
        go_beside(request, restore, "list") != CTL_OK || find_stanza(request, restore) != CTL_OK) {
        return CTL_FAILED;
    }
    if (request->table != NULL && restore->cluster == NULL) {
        return ctl_error(
            "--list-changes must run on a node of a running cluster, because only the primary "
            "knows which files belong to the table. Otherwise, specify a time with --to");
    }
    restore->table = request->table;
    restore->table_database = request->database;
    return list_drops(restore);
}

static void match_database(void *owner, uint32_t oid, const char *name)
{
    struct recovery *recovery = owner;

    (void)oid;
    recovery->plan.serves_database |= text_equal(name, recovery->database);
}

static enum status look_for_database(struct restore *restore, struct err *err)
{
    (void)err;
    serving_each_database(restore, match_database, &restore->recovery);
    return STATUS_OK;
}

static int take_database(const struct request *request, struct restore *restore)
{
    if (request->database == NULL) {
        return CTL_OK;
    }
    if (request->database[0] == '\0' || strlen(request->database) > DATABASE_BYTES_MAX) {
        return ctl_error(
            "--database: specify a name of 1 to %d bytes, not \"%s\"", DATABASE_BYTES_MAX,
            request->database);
    }
    restore->recovery.database = request->database;
    return serving_as_owner(restore, look_for_database);
}

static int make_copy(const struct request *request, struct restore *restore)
{
    uint16_t port = (uint16_t)restore->recovery.port;
    struct listen_sockets sockets;
    char *dir = restore->recovery.dir;
    struct err err;

    if (request->into[0] != '/' || strlen(request->into) + 64 > DIRS_PATH_SIZE) {
        return ctl_error(
            "--into: specify the absolute path of a new directory, not \"%s\"", request->into);
    }
    dirs_copy_path(dir, request->into);
    if (go_beside(request, restore, "copy") != CTL_OK ||
        take_database(request, restore) != CTL_OK) {
        return CTL_FAILED;
    }
    while (listen_open("127.0.0.1", port, 1, &sockets, &err) != STATUS_OK) {
        if (request->port != NULL || ++port == FIRST_PORT + PORT_TRIES) {
            return ctl_error(
                "port %" PRIu32 " is not available: specify another with --port",
                restore->recovery.port);
        }
    }
    listen_close(&sockets);
    restore->recovery.port = port;
    if (find_stanza(request, restore) != CTL_OK || plan_restore(restore) != CTL_OK ||
        find_programs(restore, restore->recovery.plan.major) != CTL_OK ||
        (!request->only_check && serving_as_owner(restore, coming_recover) != CTL_OK)) {
        return CTL_FAILED;
    }
    if (!request->only_check) {
        (void)printf(
            "The copy is running on port %" PRIu32 " of 127.0.0.1. Connect with:\n"
            "    sudo -u postgres psql -h '%s' -p %" PRIu32 "\n"
            "When you are done, stop it, and remove its directory:\n"
            "    sudo -u postgres %s/pg_ctl -D '%s' stop\n",
            restore->recovery.port, dir, restore->recovery.port, restore->programs, dir);
    }
    return CTL_OK;
}

static int go_back(const struct request *request, struct restore *restore)
{
    const struct node *leader = member_find_leader(restore->cluster);
    const char *name = member_field(leader, "name");
    struct err err;

    if (cluster_check_free(find_config(restore), NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (leader == NULL) {
        return ctl_no_leader(restore->cluster, "to restore");
    }
    if (text_equal(member_field(leader, "role"), "standby_leader")) {
        return ctl_error("a standby cluster gets its data from the cluster that it follows: "
                         "restore that cluster, or use --into");
    }
    if (member_flag(restore->cluster, "pause")) {
        return ctl_error("the cluster is paused, and this command would resume it. Run `" CTL_NAME
                         " resume` first");
    }
    if (find_stanza(request, restore) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!request->undo && !text_equal(name, restore->node.file.conf.name)) {
        return ctl_error("run this command on the primary, \"%s\"", name);
    }
    restore->what = request->undo ? RESTORE_UNDO : request->to;
    return request->only_check ? operation_check(&restore->operation)
                               : change_settle(restore, operation_begin(&restore->operation));
}

/* --- The end of the data that were kept --- */

static enum status take_kept(const char *data, const char *end, bool removes, struct err *err)
{
    const char *dir = LINKS_PATH("%s%s", data, end);
    const uint64_t bytes = links_used_bytes(dir);

    if (!text_equal(end, RESTORE_NEW) && server_may_run(dir)) {
        return ERR(err, REFUSED, "PostgreSQL is running in \"%s\": stop it first", dir);
    }
    if (removes && sets_remove(data, end, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf(
        "%s \"%s\", with its WAL and its tablespaces: %" PRIu64 " MB\n",
        removes ? "Removed" : "This removes", dir, bytes / 1000000);
    return STATUS_OK;
}

static enum status each_kept(const struct restore *restore, bool removes, struct err *err)
{
    static const char *const kinds[] = {RESTORE_BEFORE, RESTORE_UNDONE};
    const char *data = restore->data;
    bool has_some = sets_exists(data, RESTORE_NEW);
    enum status status = has_some ? take_kept(data, RESTORE_NEW, removes, err) : STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        uint32_t timeline = UINT32_MAX;

        while (status == STATUS_OK &&
               (status = sets_find(data, kinds[i], timeline, &timeline, err)) == STATUS_OK &&
               timeline != 0) {
            has_some = true;
            status = take_kept(data, LINKS_PATH("%s%" PRIu32, kinds[i], timeline), removes, err);
        }
    }
    return status != STATUS_OK || has_some
               ? status
               : ERR(err, NOT_FOUND, "this node has no data kept from a restore");
}

static enum status list_kept(struct restore *restore, struct err *err)
{
    return each_kept(restore, false, err);
}

static enum status remove_kept(struct restore *restore, struct err *err)
{
    return serving_stop(restore, restore->recovery.dir, err) == STATUS_OK
               ? each_kept(restore, true, err)
               : err->status;
}

static int stay(const struct request *request, struct restore *restore)
{
    if (member_find_leader(restore->cluster) == NULL) {
        return ctl_no_leader(restore->cluster, "whose data would be kept");
    }
    if (serving_as_owner(restore, list_kept) != CTL_OK) {
        return CTL_FAILED;
    }
    if (request->only_check) {
        return CTL_OK;
    }
    return request->force || prompt_confirm("You cannot use --undo afterwards. Remove these data?")
               ? serving_as_owner(restore, remove_kept)
               : CTL_FAILED;
}

/* --- A second run --- */

static const char undo_of_served[] =
    "first finishes the restore, because the restored data were already in use: the cluster is "
    "resumed, and the replicas are cloned. The undo then starts, and clones them again. All "
    "commits made to the restored data will be lost";

static int tell_undo(const struct restore *restore)
{
    if (text_equal(restore->what, RESTORE_UNDO)) {
        (void)printf("An earlier undo did not finish, and --undo continues it\n");
    } else {
        (void)printf(
            "A restore did not finish, and --undo %s\n"
            "To finish it instead, run on this node: sudo " CTL_NAME " restore --to '%s'\n",
            change_has_served(restore)
                ? undo_of_served
                : "cancels it. The cluster then continues with its previous data",
            restore->what);
    }
    return CTL_OK;
}

/* A run that broke off beside the cluster has changed nothing, so the next one asks anew. */
static int look_for_earlier_run(const struct request *request, struct restore *restore)
{
    const char *what = request->undo ? RESTORE_UNDO : request->done ? "--done" : request->to;
    const bool was_undo = text_equal(restore->what, RESTORE_UNDO);

    if (restore->stage == RESTORE_BESIDE && !restore->operation.had_worker &&
        (was_undo || !request->undo)) {
        return BEGIN_ANEW;
    }
    if (!request->only_check && text_equal(restore->what, what)) {
        return change_go_on(restore);
    }
    if (restore->stage == RESTORE_SERVED && !member_flag(restore->cluster, "pause")) {
        return BEGIN_ANEW; /* That run only waits for the replicas. */
    }
    if (request->only_check && request->undo) {
        return tell_undo(restore);
    }
    if (request->undo && change_has_served(restore)) {
        (void)printf("A restore did not finish, and --undo %s\n", undo_of_served);
        return (request->force ||
                prompt_confirm(
                    "You will confirm the undo separately. Finish the restore first?")) &&
                       change_go_on(restore) == CTL_OK && find_cluster(restore, NULL) == CTL_OK
                   ? BEGIN_ANEW
                   : CTL_FAILED;
    }
    if (request->undo && restore->stage != RESTORE_SERVED) {
        return change_call_off(restore);
    }
    return ctl_error(
        "an earlier run did not finish. First run on this node: sudo " CTL_NAME " restore %s%s%s",
        was_undo ? "" : "--to '", restore->what, was_undo ? "" : "'");
}

static int run(struct ctl *ctl, const struct request *request)
{
    static struct restore restore;
    struct recovery *recovery = &restore.recovery;
    const bool is_whole = request->into == NULL && !lists(request);
    struct err err;

    restore.ctl = ctl;
    restore.force = request->force;
    restore.only_check = request->only_check;
    recovery->port = FIRST_PORT;
    if (read_node(&restore, is_whole) != CTL_OK ||
        (is_whole && find_cluster(&restore, request->cluster) != CTL_OK)) {
        return CTL_FAILED;
    }
    if (lists(request)) {
        return make_list(request, &restore);
    }
    if (restore.operation.is_recalled) {
        const int status = look_for_earlier_run(request, &restore);

        if (status != BEGIN_ANEW) {
            return status;
        }
        if (!request->only_check && operation_forget(&restore.operation) != CTL_OK) {
            return CTL_FAILED;
        }
        restore.stage = RESTORE_BESIDE;
        restore.facts = (struct restore_facts){.is_clean = false};
        recovery->plan = (struct recovery_plan){.line = 0};
    }
    if (request->to == NULL) {
        zone_now(0, &recovery->target.when);
        return request->undo ? go_back(request, &restore) : stay(request, &restore);
    }
    if (recovery_read_target(request->to, request->force && is_whole, &recovery->target, &err) !=
        STATUS_OK) {
        return ctl_fail(&err);
    }
    if (read_number("--port", request->port, UINT16_MAX, &recovery->port) != CTL_OK ||
        read_number("--timeline", request->timeline, UINT32_MAX, &recovery->plan.line) != CTL_OK) {
        return CTL_FAILED;
    }
    return is_whole ? go_back(request, &restore) : make_copy(request, &restore);
}

/* Why the options cannot be used together, or NULL. */
static const char *find_conflict(const struct request *request)
{
    const int list_count = request->list_drops + (request->table != NULL);

    if ((request->to != NULL) + list_count + request->undo + request->done != 1) {
        return "specify exactly one of --to, --list-drops, --list-changes, --undo and --done";
    }
    if (lists(request)) {
        return request->into == NULL && request->port == NULL && !request->only_check
                   ? NULL
                   : "--into, --port and --check cannot be used with --list-drops or "
                     "--list-changes";
    }
    if (request->to == NULL && (request->into != NULL || request->timeline != NULL ||
                                request->port != NULL || request->repository != NULL)) {
        return "--into, --timeline, --port and --repository cannot be used with --undo or --done";
    }
    if (request->into == NULL && (request->port != NULL || request->repository != NULL)) {
        return "with --to, --port and --repository require --into";
    }
    return NULL;
}

static int check_options(const struct request *request, size_t database_count)
{
    if (request->table != NULL && (request->since == NULL || database_count != 1)) {
        return ctl_error("--list-changes requires one --database and --since, as in --list-changes "
                         "orders --database shop --since '6 hours ago'");
    }
    if (lists(request) != (request->since != NULL)) {
        return ctl_error("specify --list-drops and --since together, as in --list-drops --since "
                         "'2026-08-01 03:00'");
    }
    if (database_count > 0 && request->into == NULL && request->table == NULL) {
        return ctl_error(
            "--database can be used only for a copy (--to with --into) or with --list-changes");
    }
    if (database_count > 1) {
        return ctl_error("--database: specify one database, or omit the option for all databases");
    }
    return CTL_OK;
}

int cmd_restore(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] =
        "restore --to TIME|--list-drops|--list-changes TABLE|--undo|--done [OPTION]... [CLUSTER]";
    struct request request = {.to = NULL};
    struct options_list databases = {.count = 0};
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "to", 0, &request.to, "TIME", "\"2026-08-01 03:00:00+02:00\", an LSN, or latest"),
        OPTION_VALUE(
            "into", 0, &request.into, "DIR", "start a copy there, and leave the cluster as it is"),
        OPTION_LIST(
            "database", 0, &databases, "NAME", "the only database to copy, or that of TABLE"),
        OPTION_VALUE(
            "port", 0, &request.port, "PORT", "port of the copy; default a free one from 15432"),
        OPTION_FLAG(
            "list-drops", 0, &request.list_drops,
            "show each DROP and TRUNCATE, with a value for --to"),
        OPTION_VALUE(
            "list-changes", 0, &request.table, "TABLE", "show its largest DELETEs and UPDATEs"),
        OPTION_VALUE(
            "since", 0, &request.since, "TIME", "start time of a list; also 6h or yesterday"),
        OPTION_VALUE(
            "stanza", 0, &request.stanza, "NAME", "pgBackRest stanza, if you set it up yourself"),
        OPTION_VALUE(
            "repository", 0, &request.repository, "DIR",
            "the backup directory, or a name such as repo2"),
        OPTION_VALUE(
            "timeline", 0, &request.timeline, "NUMBER",
            "follow this timeline, not the one then in use"),
        OPTION_FLAG("check", 0, &request.only_check, "only show what would happen"),
        OPTION_FLAG("undo", 0, &request.undo, "go back to the data from before the last restore"),
        OPTION_FLAG("done", 0, &request.done, "remove the data kept by earlier restores"),
        OPTION_FLAG("force", 0, &request.force, "do not ask for confirmation"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (call.ok && request.to != NULL && call.count > 0 && strchr(call.words[0], ':') != NULL &&
        when_parse(call.words[0], &(struct when){.year = 0})) {
        return ctl_error(
            "--to: put the whole time in quotes, as in --to '%s %s%s%s'", request.to, call.words[0],
            call.count > 1 ? " " : "", call.count > 1 ? call.words[1] : "");
    }
    if (call.ok && request.since != NULL && call.count > 0 &&
        (strchr(call.words[0], ':') != NULL ||
         (call.count > 1 && text_equal(call.words[1], "ago")))) {
        return ctl_error("--since: put the whole time in quotes, as in --since '2026-08-01 03:00'");
    }
    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, usage);
    }
    if (find_conflict(&request) != NULL) {
        return ctl_call_refuse(&call, usage, find_conflict(&request));
    }
    if (check_options(&request, databases.count) != CTL_OK) {
        return CTL_FAILED;
    }
    request.database = databases.values[0];
    request.cluster = call.words[0];
    return run(ctl, &request);
}
