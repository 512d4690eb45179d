/*
 * A round asks this node's server for the password, asks the primary for its rules, and then writes
 * the files. A step that fails leaves its file as it is, and the round goes on.
 */
#include "daemon/pgbouncer/auth_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/pgbouncer/auth_files_sys.h"
#include "daemon/pgbouncer/greeting_uv.h"
#include "daemon/pgbouncer/role_login_uv.h"
#include "ha/report/view.h"
#include "pgctl/pgbouncer/auth_hba.h"
#include "pgctl/pgbouncer/auth_role_pq.h"
#include "pgctl/sql/sql_uv.h"

#define ROUND_MS    1000
#define ANSWER_MS   5000
#define PATIENCE_MS 5000 /* A new primary or password makes some rounds fail. */
#define ROLE_SIZE   64   /* As in PostgreSQL. */

/* A session, and what keeps it from its purpose. */
struct link {
    struct pgbouncer_auth *pgbouncer_auth;
    struct sql *sql;
    struct err trouble; /* Of this round; "": none. */
    struct err lasting; /* For the finding; "": none. */
    uint64_t well_ms;   /* The last round without trouble. */
};

struct pgbouncer_auth {
    struct daemon *daemon; /* NULL: it has closed. */
    struct link here;
    struct link primary;
    uint64_t primary_id;
    struct greeting *greeting;
    char password[POOLER_PASSWORD_SIZE];
    struct findings rejects;
    char why_closed[PORT_FILE_WHY_SIZE];
    char heading[LOCAL_INI_PLACE_SIZE];
    uint64_t load_time_hash; /* Of the primary's last reload. */
    uint64_t loaded_hash;    /* Of its file at the first look after that reload. */
    uint64_t due_ms;
    bool is_in_round;
    bool is_not_enabled; /* `pgbouncer enable` has not made the directory on this machine. */
    bool is_writing;     /* The worker thread has all that follows. */
    char own_roles[POOLER_OWN_ROLES][ROLE_SIZE];
    bool lacks_directory;
    uv_work_t work;
    struct pgbouncer_auth_files files;
};

/* --- Sessions --- */

static void hang_up(struct link *link)
{
    if (link->sql != NULL) {
        sql_close(link->sql);
        link->sql = NULL;
    }
}

static void on_connected(void *owner)
{
    (void)owner; /* The query waits in the queue. */
}

/* A query that was under way has had the error already. */
static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)failure;
    (void)err;
    hang_up(owner);
}

static const struct sql_events events = {.connected = on_connected, .failed = on_failed};

static bool send_query(struct link *link, const char *query, sql_callback *answer)
{
    return sql_query(link->sql, query, ANSWER_MS, answer, link->pgbouncer_auth, &link->trouble) ==
           STATUS_OK;
}

static bool has_row(struct link *link, const struct sql_result *result, uint32_t column_count)
{
    if (result->failure != SQL_FAILURE_NONE) {
        (void)ERR(&link->trouble, IO, "%s", result->text);
    } else if (result->row_count != 1 || result->column_count != column_count) {
        (void)ERR(&link->trouble, INVALID, "unexpected response from PostgreSQL");
    } else {
        return true;
    }
    return false;
}

static const char *cell(const struct sql_result *result, uint32_t column)
{
    const char *text = sql_cell(result, 0, column);

    return text == NULL ? "" : text;
}

static bool is_true(const struct sql_result *result, uint32_t column)
{
    return text_equal(cell(result, column), "t");
}

/* --- The files --- */

static void sum_up(struct link *link, const struct err *of_files)
{
    const struct err *trouble = link->trouble.text[0] != '\0' ? &link->trouble : of_files;

    if (trouble->text[0] == '\0') {
        link->well_ms = clock_boot_ms();
        link->lasting.text[0] = '\0';
    } else if (time_since(clock_boot_ms(), link->well_ms) >= PATIENCE_MS) {
        if (link->lasting.text[0] == '\0') {
            log_warning("could not keep PgBouncer's authentication up to date: %s", trouble->text);
        }
        link->lasting = *trouble;
    }
    link->trouble.text[0] = '\0';
}

static void note_hidden(void *owner, const struct pooler_reject *reject)
{
    if (reject->hidden.number != 0) {
        findings_add(
            owner, FINDING_POOLER_RULE_HIDES, finding_number(reject->hidden.number), reject->what,
            finding_number(reject->line.number));
    }
}

static void work_write(uv_work_t *work)
{
    struct pgbouncer_auth *pgbouncer_auth = container_of(work, struct pgbouncer_auth, work);
    struct pgbouncer_auth_files *files = &pgbouncer_auth->files;

    pgbouncer_auth_write(files);
    pgbouncer_auth->lacks_directory =
        files->directory[0] != '\0' && file_is_missing(files->directory);
    if (files->hba != NULL) {
        const struct pooler_hba source = {
            .file = files->hba,
            .joins_lines = files->joins_lines,
            .interfaces = files->interfaces,
            .owner = &files->rejects,
            .own_roles =
                {pgbouncer_auth->own_roles[0], pgbouncer_auth->own_roles[1],
                            pgbouncer_auth->own_roles[2]},
        };

        pooler_hba_find_rejects(&source, note_hidden);
    }
}

static void on_written(uv_work_t *work, int status)
{
    struct pgbouncer_auth *pgbouncer_auth = container_of(work, struct pgbouncer_auth, work);
    struct pgbouncer_auth_files *files = &pgbouncer_auth->files;

    ASSERT(status == 0); /* It is never cancelled. */
    if (files->hba != NULL) {
        pgbouncer_auth->rejects = files->rejects;
    }
    free(files->hba);
    free(files->interfaces);
    if (pgbouncer_auth->daemon == NULL) {
        free(pgbouncer_auth);
        return;
    }
    if (files->needs_reload) {
        pgbouncer_reload(pgbouncer_auth->daemon->pgbouncer);
    }
    memcpy(pgbouncer_auth->password, files->password, sizeof pgbouncer_auth->password);
    memcpy(pgbouncer_auth->why_closed, files->why_closed, sizeof pgbouncer_auth->why_closed);
    memcpy(pgbouncer_auth->heading, files->heading, sizeof pgbouncer_auth->heading);
    pgbouncer_auth->is_not_enabled = pgbouncer_auth->lacks_directory;
    sum_up(&pgbouncer_auth->here, &files->interfaces_err);
    sum_up(&pgbouncer_auth->primary, &files->err);
    memset(files, 0, sizeof *files);
    pgbouncer_auth->is_writing = false;
    pgbouncer_auth->is_in_round = false;
}

static void write_files(struct pgbouncer_auth *pgbouncer_auth)
{
    const struct conf_postgresql *conf = &pgbouncer_auth->daemon->effective->postgresql;
    const char *const roles[POOLER_OWN_ROLES] = {
        conf->superuser.username, conf->replication.username, conf->rewind_user.username};
    int rc;

    for (size_t i = 0; i < POOLER_OWN_ROLES; i++) {
        text_copy_cut(pgbouncer_auth->own_roles[i], ROLE_SIZE, roles[i] == NULL ? "" : roles[i]);
    }
    memcpy(
        pgbouncer_auth->files.password, pgbouncer_auth->password, sizeof pgbouncer_auth->password);
    pgbouncer_auth->is_writing = true;
    rc =
        uv_queue_work(&pgbouncer_auth->daemon->loop, &pgbouncer_auth->work, work_write, on_written);
    ASSERT(rc == 0); /* It refuses only a missing work function. */
}

/* --- The primary's rules --- */

static uint64_t hash_cell(const struct sql_result *result, uint32_t column)
{
    return hash64(0, cell(result, column), strlen(cell(result, column)));
}

/* The primary knows the time of an edit only in whole seconds, so it takes one that comes soon
 * after a reload for loaded. But the loaded file cannot change without a further reload. */
static bool is_loaded(struct pgbouncer_auth *pgbouncer_auth, const struct sql_result *rules)
{
    const uint64_t load_time_hash = hash_cell(rules, POOLER_RULES_LOAD_TIME);
    const uint64_t file_hash = hash_cell(rules, POOLER_RULES_FILE);

    if (load_time_hash != pgbouncer_auth->load_time_hash) {
        pgbouncer_auth->load_time_hash = load_time_hash;
        pgbouncer_auth->loaded_hash = file_hash;
    }
    return is_true(rules, POOLER_RULES_IS_LOADED) && file_hash == pgbouncer_auth->loaded_hash;
}

static void on_rules(void *owner, const struct sql_result *result)
{
    struct pgbouncer_auth *pgbouncer_auth = owner;
    struct pgbouncer_auth_files *files = &pgbouncer_auth->files;
    struct link *link = &pgbouncer_auth->primary;

    if (!has_row(link, result, POOLER_RULES_COLUMNS)) {
        hang_up(link); /* Its role may have been dropped and made again. */
    } else if (!is_loaded(pgbouncer_auth, result)) {
        (void)ERR(
            &link->trouble, INVALID,
            "the primary's pg_hba.conf has an error, or has changed since the last reload; check "
            "pg_hba_file_rules on the primary, and run SELECT pg_reload_conf() there");
    } else if (cell(result, POOLER_RULES_INTERFACES)[0] == '\0') {
        (void)ERR(
            &link->trouble, NOT_FOUND,
            "the primary's daemon does not report its networks; that requires pgbouncer_nodes in "
            "the dynamic configuration");
    } else {
        files->hba = strdup(cell(result, POOLER_RULES_FILE));
        files->interfaces = strdup(cell(result, POOLER_RULES_INTERFACES));
        ASSERT(files->hba != NULL && files->interfaces != NULL);
        files->joins_lines = is_true(result, POOLER_RULES_JOINS_LINES);
        text_copy_cut(
            files->own_address, sizeof files->own_address, cell(result, POOLER_RULES_OWN_ADDRESS));
    }
    write_files(pgbouncer_auth);
}

static bool dial_primary(
    struct pgbouncer_auth *pgbouncer_auth, const struct cluster_member *primary)
{
    const struct session session = {.statement_timeout_ms = ANSWER_MS};
    const struct role_login login = {
        .primary = primary, .password = pgbouncer_auth->password, .session = &session};
    struct link *link = &pgbouncer_auth->primary;

    pgbouncer_auth->primary_id = primary->id;
    return role_login_begin(
        pgbouncer_auth->daemon, &login, &events, link, &link->sql, &link->trouble);
}

static bool ask_for_rules(struct pgbouncer_auth *pgbouncer_auth)
{
    struct link *link = &pgbouncer_auth->primary;

    if (!pgbouncer_auth->is_not_enabled &&
        pgbouncer_auth->daemon->conf.conf.pgbouncer.directory != NULL) {
        greeting_keep(pgbouncer_auth->greeting, link->sql, pgbouncer_auth->password);
    }
    return send_query(link, pooler_role_rules, on_rules);
}

static void ask_primary(struct pgbouncer_auth *pgbouncer_auth)
{
    struct link *link = &pgbouncer_auth->primary;
    struct ha_pooler wanted;

    ha_pooler(engine_ha(pgbouncer_auth->daemon->engine), &wanted);
    if (wanted.primary == NULL || wanted.primary->id != pgbouncer_auth->primary_id) {
        hang_up(link);
    }
    if (wanted.primary == NULL || pgbouncer_auth->files.directory[0] == '\0' ||
        pgbouncer_auth->password[0] == '\0' ||
        (link->sql == NULL && !dial_primary(pgbouncer_auth, wanted.primary)) ||
        !ask_for_rules(pgbouncer_auth)) {
        write_files(pgbouncer_auth);
    }
}

/* --- The role --- */

static void on_role_changed(void *owner, const struct sql_result *result)
{
    struct pgbouncer_auth *pgbouncer_auth = owner;

    if (result->failure == SQL_FAILURE_NONE) {
        log_info("the role " POOLER_ROLE " was updated to match pgbouncer_nodes");
    } else {
        (void)ERR(&pgbouncer_auth->here.trouble, IO, "%s", result->text);
    }
    hang_up(&pgbouncer_auth->here); /* The session may hide its statements now. */
    ask_primary(pgbouncer_auth);
}

static const char *replicator(const struct pgbouncer_auth *pgbouncer_auth)
{
    const char *name = pgbouncer_auth->daemon->effective->postgresql.replication.username;

    return name == NULL ? "" : name;
}

static bool make_role(struct pgbouncer_auth *pgbouncer_auth)
{
    char secret[256];
    char query[POOLER_ROLE_SQL_SIZE];
    struct text text;

    text_init(&text, secret, sizeof secret);
    if (!sql_add_password(
            pgbouncer_auth->here.sql, &text, POOLER_ROLE, pgbouncer_auth->password, false)) {
        (void)ERR(
            &pgbouncer_auth->here.trouble, IO,
            "libpq cannot hash the password of PgBouncer's role");
        return false;
    }
    text_init(&text, query, sizeof query);
    pooler_role_add_making(replicator(pgbouncer_auth), pgbouncer_auth->password, secret, &text);
    ASSERT(!text_overflowed(&text)); /* The settings limit the name. */
    return sql_query_secret(
               pgbouncer_auth->here.sql, query, ANSWER_MS, on_role_changed, pgbouncer_auth,
               &pgbouncer_auth->here.trouble) == STATUS_OK;
}

/* True if a change is under way. */
static bool keep_role(struct pgbouncer_auth *pgbouncer_auth, const struct sql_result *look)
{
    const struct node *nodes = pgbouncer_auth->daemon->effective->dynamic.pgbouncer_nodes;
    const char *password = cell(look, POOLER_LOOK_PASSWORD);
    struct ha_health health;

    ha_health(engine_ha(pgbouncer_auth->daemon->engine), clock_boot_ms(), &health);
    if (nodes != NULL && nodes->count == 0) {
        return health.primary && is_true(look, POOLER_LOOK_EXISTS) &&
               send_query(&pgbouncer_auth->here, pooler_role_drop, on_role_changed);
    }
    if (password[0] == '\0') {
        (void)ERR(
            &pgbouncer_auth->here.trouble, NOT_FOUND,
            "the password of PgBouncer's role is derived from that of the role \"%s\", which has "
            "none; set one",
            replicator(pgbouncer_auth));
        return false;
    }
    if (!text_equal(password, pgbouncer_auth->password)) {
        text_copy_cut(pgbouncer_auth->password, sizeof pgbouncer_auth->password, password);
        hang_up(&pgbouncer_auth->primary);
    }
    return nodes != NULL && health.primary && !is_true(look, POOLER_LOOK_IS_INTACT) &&
           make_role(pgbouncer_auth);
}

static void on_look(void *owner, const struct sql_result *result)
{
    struct pgbouncer_auth *pgbouncer_auth = owner;

    if (has_row(&pgbouncer_auth->here, result, POOLER_LOOK_COLUMNS)) {
        text_copy_cut(
            pgbouncer_auth->files.data_dir, sizeof pgbouncer_auth->files.data_dir,
            pgbouncer_auth->daemon->effective->postgresql.data_dir);
        if (keep_role(pgbouncer_auth, result)) {
            return;
        }
    }
    ask_primary(pgbouncer_auth);
}

/* True if the question is under way. */
static bool ask_here(struct pgbouncer_auth *pgbouncer_auth)
{
    const struct daemon *daemon = pgbouncer_auth->daemon;
    struct link *link = &pgbouncer_auth->here;
    char query[POOLER_ROLE_SQL_SIZE];
    struct ha_health health;
    struct text text;

    ha_health(engine_ha(daemon->engine), clock_boot_ms(), &health);
    if (!health.running) {
        hang_up(link);
        return false;
    }
    if (link->sql == NULL &&
        local_connect(daemon->local, POOLER_DATABASE, &events, link, &link->sql, &link->trouble) !=
            STATUS_OK) {
        return false;
    }
    text_init(&text, query, sizeof query);
    pooler_role_add_look(replicator(pgbouncer_auth), &text);
    return send_query(link, query, on_look);
}

/* --- For the daemon --- */

static void list_members(const struct daemon *daemon, struct pgbouncer_auth_files *files)
{
    const struct cluster *cluster = ha_cluster(engine_ha(daemon->engine));
    struct text text;

    text_init(&text, files->members, sizeof files->members);
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &cluster->members[i];

        if (member->id != 0) {
            text_addf(
                &text, "%s\t%s\t%s\t%u\n", member->name, member->api_url, member->pg_host,
                (unsigned)member->pg_port);
        }
    }
    ASSERT(!text_overflowed(&text)); /* The fields of a member have fixed sizes. */
}

void pgbouncer_auth_keep(struct daemon *daemon)
{
    const char *directory = daemon->conf.conf.pgbouncer.directory;
    const bool has_files = directory != NULL && daemon->pgbouncer != NULL;
    struct pgbouncer_auth *pgbouncer_auth = daemon->pgbouncer_auth;

    if (daemon->closing || daemon->local == NULL ||
        (!has_files && daemon->effective->dynamic.pgbouncer_nodes == NULL)) {
        pgbouncer_auth_close(daemon);
        return;
    }
    if (pgbouncer_auth == NULL) {
        pgbouncer_auth = daemon->pgbouncer_auth = calloc(1, sizeof *pgbouncer_auth);
        ASSERT(pgbouncer_auth != NULL);
        pgbouncer_auth->daemon = daemon;
        pgbouncer_auth->greeting = greeting_open(daemon);
        pgbouncer_auth->here =
            (struct link){.pgbouncer_auth = pgbouncer_auth, .well_ms = clock_boot_ms()};
        pgbouncer_auth->primary = pgbouncer_auth->here;
    }
    if (pgbouncer_auth->is_in_round || clock_boot_ms() < pgbouncer_auth->due_ms) {
        return;
    }
    pgbouncer_auth->is_in_round = true;
    pgbouncer_auth->due_ms = clock_boot_ms() + ROUND_MS;
    if (has_files) {
        text_copy_cut(
            pgbouncer_auth->files.directory, sizeof pgbouncer_auth->files.directory, directory);
        list_members(daemon, &pgbouncer_auth->files);
    }
    if (!ask_here(pgbouncer_auth)) {
        ask_primary(pgbouncer_auth);
    }
}

void pgbouncer_auth_collect(const struct daemon *daemon, struct findings *found)
{
    const struct pgbouncer_auth *pgbouncer_auth = daemon->pgbouncer_auth;

    if (pgbouncer_auth == NULL) {
        return;
    }
    if (pgbouncer_auth->is_not_enabled) {
        findings_add(found, FINDING_POOLER_NOT_ENABLED);
    }
    if (pgbouncer_auth->here.lasting.text[0] != '\0') {
        findings_add(found, FINDING_POOLER_ROLE_NOT_KEPT, pgbouncer_auth->here.lasting.text);
    }
    if (pgbouncer_auth->primary.lasting.text[0] != '\0') {
        findings_add(found, FINDING_POOLER_RULES_STALE, pgbouncer_auth->primary.lasting.text);
    }
    if (pgbouncer_auth->why_closed[0] != '\0') {
        findings_add(found, FINDING_POOLER_CLOSED, pgbouncer_auth->why_closed);
    }
    if (pgbouncer_auth->heading[0] != '\0') {
        findings_add(found, FINDING_POOLER_HEADING_REPEATED, pgbouncer_auth->heading);
    }
    findings_merge(found, &pgbouncer_auth->rejects);
}

void pgbouncer_auth_close(struct daemon *daemon)
{
    struct pgbouncer_auth *pgbouncer_auth = daemon->pgbouncer_auth;

    if (pgbouncer_auth == NULL) {
        return;
    }
    hang_up(&pgbouncer_auth->here);
    hang_up(&pgbouncer_auth->primary);
    greeting_close(pgbouncer_auth->greeting);
    daemon->pgbouncer_auth = NULL;
    pgbouncer_auth->daemon = NULL;
    if (!pgbouncer_auth->is_writing) {
        free(pgbouncer_auth);
    }
}
