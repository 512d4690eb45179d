/*
 * Settings in effect, and the texts of the files that are made of them.
 */
#include "pgctl/local/service/conf_uv.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/shell.h"
#include "base/act.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "conf/hba_file.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_self_signed_sys.h"
#include "pgctl/format/quote.h"
#include "pgctl/format/settings.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/hba_uv.h"
#include "pgctl/local/service/hosts_uv.h"
#include "pgctl/local/service/passwords_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/sql/hostaddr_sys.h"
#include "pgctl/sql/login.h"
#include "pgctl/sql/session.h"
#include "pgctl/sql/standby_slots.h"
#include "pgctl/standby_name.h"
#include "pgctl/version.h"
#include "pgfiles/conf_line.h"

#define CONF_BYTES     ((size_t)1024 * 1024)
#define PASSFILE_BYTES 32768
#define PROGRAM_SIZE   80
#define REFUSAL_SIZE   100 /* Of the words before restore_command, for one fork. */

/* Sections of the password file. */
#define SERVICE_REPLICATION PRODUCT_NAME "-replication"
#define SERVICE_REWIND      PRODUCT_NAME "-rewind"

/* How often we look whether the password file is still there. */
#define PASSFILE_EVERY_MS 10000

LOCAL_STATE(conf_files);

static const char *or_default(const char *value, const char *otherwise)
{
    return value != NULL && value[0] != '\0' ? value : otherwise;
}

static void log_problems(const struct problems *problems)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        log_warning("%s", problems->items[i].text);
    }
}

/* Without a password in the settings, replicas find theirs in the user's own file. If
 * postgresql.pgpass names this very file, it must not be overwritten. */
static bool is_users_passfile(const struct conf_postgresql *pg)
{
    return pg->replication.password == NULL &&
           (text_ends_with(pg->pgpass, "/.pgpass") ||
            text_equal(pg->pgpass, or_default(getenv("PGPASSFILE"), "")));
}

static enum status set_paths(struct local *local, struct err *err)
{
    struct files *files = &local->files;
    const struct conf_postgresql *pg = &local->pg;
    const char *program = or_default(pg->bin_name.postgres, "postgres");
    const char *slash = strrchr(program, '/');
    struct text marker;
    struct text passfile;
    struct text places;
    struct text volume;
    struct text high_water;
    enum status status;

    if (!text_copy(files->data_dir, sizeof files->data_dir, or_default(pg->data_dir, "")) ||
        files->data_dir[0] != '/') {
        return ERR(err, INVALID, "postgresql.data_dir must be an absolute path");
    }
    /* Comparisons with paths from the kernel want no slash at the end. */
    while (files->data_dir[1] != '\0' && text_ends_with(files->data_dir, "/")) {
        files->data_dir[strlen(files->data_dir) - 1] = '\0';
    }
    if (!text_copy(
            files->config_dir, sizeof files->config_dir,
            or_default(pg->config_dir, files->data_dir)) ||
        !text_copy(
            files->base_name, sizeof files->base_name,
            or_default(pg->config_base_name, "postgresql"))) {
        return ERR(err, INVALID, "postgresql.config_dir or config_base_name is too long");
    }
    if (!text_copy(files->program, sizeof files->program, slash == NULL ? program : &slash[1])) {
        return ERR(err, INVALID, "postgresql.bin_name.postgres is too long");
    }
    text_init(&marker, files->marker_path, sizeof files->marker_path);
    text_addf(&marker, "%s/partial", or_default(local->conf->raft.data_dir, "."));
    text_init(&places, files->places_path, sizeof files->places_path);
    text_addf(&places, "%s/places", or_default(local->conf->raft.data_dir, "."));
    text_init(&volume, files->volume_path, sizeof files->volume_path);
    text_addf(&volume, "%s/volume", or_default(local->conf->raft.data_dir, "."));
    text_init(&high_water, files->high_water_path, sizeof files->high_water_path);
    text_addf(&high_water, "%s/high-water", or_default(local->conf->raft.data_dir, "."));
    /* These fit if the others do, whose names are not shorter. */
    path_print(
        files->unarchived_path, sizeof files->unarchived_path, "%s/unarchived",
        or_default(local->conf->raft.data_dir, "."));
    path_print(
        files->spare_lost_dir, sizeof files->spare_lost_dir, "%s/lost",
        or_default(local->conf->raft.data_dir, "."));
    if (pg->pgpass != NULL && pg->pgpass[0] == '/' && !is_users_passfile(pg)) {
        text_init(&passfile, files->passfile_path, sizeof files->passfile_path);
        text_add(&passfile, pg->pgpass);
        status = text_overflowed(&passfile) ? ERR(err, INVALID, "postgresql.pgpass is too long")
                                            : STATUS_OK;
    } else {
        status = files_choose_passfile(files, or_default(local->conf->raft.data_dir, "."), err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return text_overflowed(&marker) || text_overflowed(&places) || text_overflowed(&volume) ||
                   text_overflowed(&high_water)
               ? ERR(err, INVALID, "a path is too long")
               : STATUS_OK;
}

/* Those of the settings, or else those that are found. What is missing is said once, here. */
static void find_programs(struct local *local)
{
    const char *postgres = or_default(local->pg.bin_name.postgres, "postgres");
    const char *path = getenv("PATH");

    local->conf_files->keeps_bin_dir = false;
    if (local->pg.bin_dir != NULL) {
        if (strchr(postgres, '/') == NULL && !programs_are_in(local->pg.bin_dir, postgres)) {
            log_error(
                "postgresql.bin_dir: there is no program \"%s\" in %s; specify the directory that "
                "contains it",
                postgres, local->pg.bin_dir);
            local->conf_files->keeps_bin_dir =
                local->conf_files->bin_dir[0] != '\0' &&
                programs_are_in(local->conf_files->bin_dir, postgres);
        }
        if (!local->conf_files->keeps_bin_dir) {
            text_copy_cut(
                local->conf_files->bin_dir, sizeof local->conf_files->bin_dir, local->pg.bin_dir);
        }
        return;
    }
    if (!programs_find(
            postgres, path == NULL ? "" : path, "", local->data_version, local->conf_files->bin_dir,
            sizeof local->conf_files->bin_dir)) {
        local->conf_files->bin_dir[0] = '\0';
        log_error(
            "postgresql.bin_dir: missing, and there is no program \"%s\" in PATH or in the "
            "directories that packages use; specify the directory that contains it",
            postgres);
    }
}

/* Once the cluster is promoted, its settings do not name this archive any more. */
static void keep_rest_command(struct local *local, const struct conf_standby_cluster *next)
{
    const struct conf_standby_cluster *last = &local->dynamic.standby_cluster;

    if (last->active || next->active) {
        free(local->rest_command);
        local->rest_command =
            next->active || last->restore_command == NULL ? NULL : strdup(last->restore_command);
    }
}

enum status local_take_settings(
    struct local *local, const struct conf *conf, const struct conf_effective *effective,
    struct err *err)
{
    local->conf = conf;
    keep_rest_command(local, &effective->dynamic.standby_cluster);
    local->dynamic = effective->dynamic;
    local->pg = effective->postgresql;
    passwords_take_settings(local);
    local->conf_files->dynamic_parameters = effective->parameters;
    local->conf_files->warn = true;
    local->start.let_in_ms = 0;
    local->restore_ends = local->restore_hangs = false;
    find_programs(local);
    if (local->files.data_dir[0] == '\0') {
        const enum status status = set_paths(local, err);

        if (status != STATUS_OK) {
            return status;
        }
    }
    local->pg.config_dir = local->files.config_dir; /* Where they are, even if not set. */
    return STATUS_OK;
}

const char *local_superuser(const struct local *local)
{
    return or_default(local->pg.superuser.username, "postgres");
}

bool local_is_superuser(const struct local *local, const struct conf_user *user)
{
    return user->username == NULL || text_equal(user->username, local_superuser(local));
}

const char *local_database(const struct local *local)
{
    return local->start.template_ms != 0 ? "template1" : or_default(local->pg.database, "postgres");
}

bool local_wants_md5(const struct local *local)
{
    const struct node *parameters = local->pg.parameters;
    const struct node *node =
        parameters == NULL ? NULL : tree_child_nocase(parameters, "password_encryption");
    const char *value = node == NULL ? NULL : node_text(node);

    return value != NULL && text_equal_nocase(value, "md5");
}

void local_host(const struct local *local, char *host, size_t size)
{
    const char *listen = local->pg.listen.host;
    const size_t length = strcspn(listen, ",");

    (void)snprintf(host, size, "%.*s", (int)length, listen);
    if (host[0] == '\0' || value_is_wildcard(host) || strstr(listen, "localhost") != NULL ||
        strstr(listen, "127.0.0.1") != NULL) {
        /* A name would have to be looked up; and what listens on both has this one. */
        text_copy_cut(host, size, text_equal(host, "::") ? "::1" : "127.0.0.1");
    }
}

/* A server from before this daemon may have the port of older settings. Whoever starts one on
 * another port later wants no clients: pg_upgrade would wait for the end of our session. */
uint16_t local_port(const struct local *local)
{
    return local->socket.port != 0 && local->socket.since_wall_ms <= local->opened_wall_ms
               ? local->socket.port
               : local->pg.listen.port;
}

/* --- Programs. --- */

void local_set_version(struct local *local, uint32_t version)
{
    if (local->data_version != version) {
        local->data_version = version;
        find_programs(local);
    }
}

void local_program(
    const struct local *local, const char *name, const char *plain, struct run_spec *spec)
{
    const char *program = or_default(name, plain);

    if (local->conf_files->bin_dir[0] != '\0' && strchr(program, '/') == NULL) {
        run_spec_arg(spec, "%s/%s", local->conf_files->bin_dir, program);
    } else {
        run_spec_arg(spec, "%s", program);
    }
}

void local_spec(const struct local *local, struct run_spec *spec, uint64_t limit_ms)
{
    local_script_spec(local, spec);
    spec->limit_ms = limit_ms;
    run_spec_env(spec, "LC_ALL=C"); /* Their words are parsed. */
}

/* The file of the daemon, if it has a line for this role. NULL: the client library looks where it
 * usually does, in ~/.pgpass. */
static const char *passfile_of(const struct local *local, const struct conf_user *user)
{
    const struct conf_user *const users[] = {
        &local->pg.replication, &local->pg.superuser, &local->pg.rewind_user};
    const char *name = or_default(user->username, local_superuser(local));

    for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
        if (users[i]->password != NULL &&
            text_equal(or_default(users[i]->username, local_superuser(local)), name)) {
            return local->files.passfile_path;
        }
    }
    return NULL;
}

/* For the client library an empty variable is none. */
static void choose_passfile(
    const struct local *local, struct run_spec *spec, const struct conf_user *user)
{
    run_spec_env(
        spec, "PGPASSFILE=%s",
        or_default(passfile_of(local, user), or_default(getenv("PGPASSFILE"), "")));
}

void local_script_spec(const struct local *local, struct run_spec *spec)
{
    run_spec_init(spec);
    spec->user = local->files.change_user ? &local->files.user : NULL;
    if (spec->user != NULL) {
        /* Libraries and scripts look for files there, and may not even look into root's. */
        run_spec_env(spec, "HOME=%s", spec->user->home);
        run_spec_env(spec, "USER=%s", spec->user->name);
        run_spec_env(spec, "LOGNAME=%s", spec->user->name);
    }
    choose_passfile(
        local, spec,
        local->pg.superuser.password != NULL ? &local->pg.superuser : &local->pg.replication);
    if (local->pg.krbsrvname != NULL) {
        run_spec_env(spec, "PGKRBSRVNAME=%s", local->pg.krbsrvname);
    }
}

void local_spec_unlimited(struct run_spec *spec, uint32_t major)
{
    char options[SESSION_OPTIONS_SIZE];
    struct text text;

    text_init(&text, options, sizeof options);
    session_add_limits(&(struct session){.server_major = major}, &text);
    run_spec_env(spec, "PGOPTIONS=%s %s", or_default(getenv("PGOPTIONS"), ""), options);
}

const char *local_service(const struct local *local, const struct conf_user *user)
{
    if (user->sslpassword == NULL) {
        return NULL;
    }
    return user == &local->pg.replication ? SERVICE_REPLICATION : SERVICE_REWIND;
}

void local_spec_login(
    const struct local *local, struct run_spec *spec, const struct conf_user *user)
{
    const char *service = local_service(local, user);

    choose_passfile(local, spec, user);
    /* A client library that is older than 16 does not know the variable, and ignores it. */
    if (login_require_auth(user) != NULL) {
        run_spec_env(spec, "PGREQUIREAUTH=%s", login_require_auth(user));
    }
    /* An environment is passed on, and can be seen. So it only names the file. */
    if (service != NULL) {
        run_spec_env(spec, "PGSERVICEFILE=%s", local->files.passfile_path);
        run_spec_env(spec, "PGSERVICE=%s", service);
    }
}

static void add_conninfo(
    const struct local *local, const char *host, const char *port, const struct conf_user *user,
    const char *dbname, struct text *out)
{
    quote_conninfo(out, "user", or_default(user->username, local_superuser(local)));
    hostaddr_add_conninfo(out, host, port);
    quote_conninfo(out, "dbname", dbname);
    quote_conninfo(out, "sslmode", or_default(user->sslmode, "prefer"));
    quote_conninfo(out, "sslkey", user->sslkey);
    quote_conninfo(out, "sslcert", user->sslcert);
    quote_conninfo(out, "sslrootcert", user->sslrootcert);
    quote_conninfo(out, "sslcrl", user->sslcrl);
    quote_conninfo(out, "sslcrldir", user->sslcrldir);
    quote_conninfo(out, "sslnegotiation", user->sslnegotiation);
    quote_conninfo(out, "gssencmode", or_default(user->gssencmode, "prefer"));
    quote_conninfo(out, "channel_binding", or_default(user->channel_binding, "prefer"));
    quote_conninfo(out, "krbsrvname", local->pg.krbsrvname);
}

void local_conninfo(
    const struct local *local, const char *host, uint16_t port, const struct conf_user *user,
    const char *dbname, struct text *out)
{
    char port_text[8];

    (void)snprintf(port_text, sizeof port_text, "%u", (unsigned)port);
    add_conninfo(local, host, port_text, user, dbname, out);
}

void local_conninfo_there(
    const struct local *local, const struct pg_upstream *upstream, const struct conf_user *user,
    const char *dbname, struct text *out)
{
    const struct conf_standby_cluster *standby = &local->dynamic.standby_cluster;
    char *hosts;
    char *ports;

    if (!upstream->remote) {
        local_conninfo(local, upstream->host, upstream->port, user, dbname, out);
        return;
    }
    remote_list(local, upstream, &hosts, &ports);
    add_conninfo(local, hosts, ports, user, dbname, out);
    free(hosts);
    free(ports);
    if (standby->host != NULL && strchr(standby->host, ',') != NULL) {
        /* People set default_transaction_read_only there before they change the site. */
        quote_conninfo(
            out, "target_session_attrs",
            pg_says_that_it_is_standby(local->data_version) ? "primary" : "read-write");
    }
}

/* --- What PostgreSQL has refused. --- */

const struct check_name *check_find_name(const struct check_refused *refused, const char *name)
{
    for (uint32_t i = 0; i < refused->count; i++) {
        if (text_equal_nocase(refused->names[i].name, name)) {
            return &refused->names[i];
        }
    }
    return NULL;
}

bool check_is_known(const void *refused, const char *name)
{
    return check_find_name(refused, name) == NULL;
}

const char *check_value_before(const void *refused, const char *name, struct tree *tree)
{
    const struct check_refused *list = refused;
    const struct check_name *found = check_find_name(list, name);
    char value[CHECK_VALUE_SIZE];
    struct text text;

    text_init(&text, value, sizeof value);
    return found == NULL || found->is_out || !settings_get(list->live, name, &text) ||
                   text_overflowed(&text)
               ? NULL
               : tree_text(tree, value);
}

/* --- The upstream. --- */

void local_follow(struct local *local)
{
    local->following = true;
    local->cut = false;
}

void local_stop_following(struct local *local)
{
    local->following = false;
}

void local_cut_off(struct local *local)
{
    local->following = false;
    local->cut = true;
}

/* --- Files. --- */

static bool is_primary(const struct pg_facts *facts)
{
    return facts->writable_start || (facts->sql_ok && !facts->in_recovery);
}

enum pgparams_role local_role(const struct local *local)
{
    switch (local->busy ? local->action.kind : PG_ACTION_NONE) {
    case PG_ACTION_INITDB:
    case PG_ACTION_START_PRIMARY:
    case PG_ACTION_PROMOTE:
        return PGPARAMS_ROLE_PRIMARY;
    case PG_ACTION_FOLLOW:
        return local->action.upstream.remote ? PGPARAMS_ROLE_STANDBY_LEADER : PGPARAMS_ROLE_REPLICA;
    case PG_ACTION_START_STANDBY:
    case PG_ACTION_REWIND:
    case PG_ACTION_CLONE:
        return PGPARAMS_ROLE_REPLICA;
    case PG_ACTION_NONE:
    case PG_ACTION_CUT:
    case PG_ACTION_PREPARE_STOP:
    case PG_ACTION_CALL_OFF:
    case PG_ACTION_STOP:
    case PG_ACTION_FETCH:
    case PG_ACTION_COMPARE:
    case PG_ACTION_RELOAD:
    case PG_ACTION_BOOTSTRAP_SQL:
    case PG_ACTION_FREE:
    case PG_ACTION_TAKE_BACK:
        if (is_primary(&local->facts)) {
            return PGPARAMS_ROLE_PRIMARY;
        }
        return local->following && local->upstream.remote ? PGPARAMS_ROLE_STANDBY_LEADER
                                                          : PGPARAMS_ROLE_REPLICA;
    }
    UNREACHABLE();
}

/* A copy of one depends on rows that the primary must not remove; see logical_uv.c. */
static bool has_logical_slot(const struct local *local, const struct conf_dynamic *dynamic)
{
    for (uint32_t i = 0; i < dynamic->permanent.count && !local->slots.needs_no_copies; i++) {
        if (dynamic->permanent.items[i].type == CONF_SLOT_LOGICAL) {
            return true;
        }
    }
    return local->facts.slots_need_feedback;
}

void local_conf_params(
    struct local *local, const struct conf_effective *candidate, enum pgparams_role role,
    const struct check_refused *refused, struct pgparams *pgparams)
{
    struct problems *problems = calloc(1, sizeof *problems);
    const struct controldata *control = &local->control;
    struct conf_postgresql pg = candidate != NULL ? candidate->postgresql : local->pg;
    struct pgparams_input input = {
        .postgresql = &pg,
        .dynamic_parameters =
            candidate != NULL ? candidate->parameters : local->conf_files->dynamic_parameters,
        .standby_cluster = candidate != NULL ? &candidate->dynamic.standby_cluster
                                             : &local->dynamic.standby_cluster,
        .scope = local->conf->scope,
        .role = role,
        .default_max_locks = pg_default_max_locks(local->data_version),
        .is_known = check_is_known,
        .value_before = check_value_before,
        .owner = refused,
        .is_synchronous =
            (candidate != NULL ? &candidate->dynamic : &local->dynamic)->synchronous_mode !=
            CONF_SYNC_OFF,
        .needs_feedback =
            has_logical_slot(local, candidate != NULL ? &candidate->dynamic : &local->dynamic),
        .starts_as_standby = role != PGPARAMS_ROLE_PRIMARY && local->control_known,
    };

    ASSERT(problems != NULL);
    problems_init(problems);
    pg.config_dir = local->files.config_dir; /* Where they are, even if not set. */
    if (local->control_known) {
        input.control = (struct pgparams_control){
            .max_connections = control->max_connections,
            .max_worker_processes = control->max_worker_processes,
            .max_wal_senders = control->max_wal_senders,
            .max_prepared_transactions = control->max_prepared_transactions,
            .max_locks_per_transaction = control->max_locks_per_transaction,
        };
    }
    pgparams_compute(pgparams, &local->tree, &input, problems);
    if (local->conf_files->warn && candidate == NULL) {
        log_problems(problems);
        local->conf_files->warn = false;
    }
    free(problems);
}

/*
 * Two sites that were made from the same files have the same names, and both are synchronous. The
 * other site must not take our word for that of its own member. No member has a slash in its name.
 * Without synchronous_mode, people may name this node there in synchronous_standby_names.
 */
static void add_application_name(const struct local *local, struct text *conninfo)
{
    const bool has_site =
        local->upstream.remote && local->dynamic.synchronous_mode != CONF_SYNC_OFF;
    char name[PG_NAME_SIZE];
    char own[PG_NAME_SIZE];

    (void)snprintf(
        name, sizeof name, "%.20s%s%.*s", has_site ? local->conf->scope : "", has_site ? "/" : "",
        has_site ? 42 : PG_NAME_SIZE - 1,
        standby_name_of(or_default(local->upstream.own_name, local->conf->name), own));
    quote_conninfo(conninfo, "application_name", name);
}

/* A replica with the tag nostream has only the archive, if there is one. */
static void add_upstream(const struct local *local, bool restores, struct text *out)
{
    char conninfo[LOCAL_CONNINFO_SIZE];
    char slot[PG_NAME_SIZE];
    struct text text;

    if (!local->following || (local->upstream.remote && !remote_has_server(local)) ||
        (local->conf->tags.nostream && restores)) {
        settings_add(out, "primary_conninfo", "");
        settings_add(out, "primary_slot_name", "");
        return;
    }
    text_init(&text, conninfo, sizeof conninfo);
    local_conninfo_there(
        local, &local->upstream, &local->pg.replication, or_default(local->pg.database, "postgres"),
        &text);
    quote_conninfo(&text, "passfile", passfile_of(local, &local->pg.replication));
    if (pg_has_require_auth(local->data_version)) {
        quote_conninfo(&text, "require_auth", login_require_auth(&local->pg.replication));
    }
    add_application_name(local, &text);
    if (pg_follows_standby(&local->upstream) && pg_says_that_it_is_standby(local->data_version)) {
        /* If somebody makes it writable by hand, what it writes is not to come here. */
        quote_conninfo(&text, "target_session_attrs", "standby");
    }
    /* A dead upstream is to be noticed in seconds; the daemon then knows the new one. */
    text_add(
        &text, " connect_timeout=3 keepalives_idle=3 keepalives_interval=2 keepalives_count=3"
               " tcp_user_timeout=8000");
    /* So is a dead standby at the upstream's end: what is left of this connection holds our slot,
     * and if half a message was its last, PostgreSQL waits for the rest without any timeout. The
     * kernel sends no keepalives while data are not acknowledged. */
    quote_conninfo(
        &text, "options",
        "-c tcp_keepalives_idle=3 -c tcp_keepalives_interval=2 -c tcp_keepalives_count=3"
        " -c tcp_user_timeout=9000");
    settings_add(out, "primary_conninfo", conninfo);
    text_copy_cut(slot, sizeof slot, local->upstream.slot);
    if (slot[0] == '\0') {
        pg_slot_name(local->conf->name, slot, sizeof slot);
    }
    if (local->upstream.remote) { /* Nobody here makes a slot there. */
        settings_add(
            out, "primary_slot_name",
            or_default(local->dynamic.standby_cluster.primary_slot_name, ""));
        return;
    }
    settings_add(out, "primary_slot_name", local->pg.use_slots ? slot : "");
}

/* Where the daemon has no names, those of the user count. They stand among the parameters. */
static void add_sync(const struct local *local, const struct pgparams *pgparams, struct text *out)
{
    char names[PG_SYNC_SIZE];
    struct text text;

    text_init(&text, names, sizeof names);
    pg_sync_names(&local->sync, &text);
    if (text.length > 0 || pgparams_find(pgparams, "synchronous_standby_names") == NULL) {
        settings_add(out, "synchronous_standby_names", names);
    }
}

static bool manages_standby_slots(const struct local *local)
{
    return local->dynamic.manage_synchronized_standby_slots && local->pg.use_slots &&
           local->dynamic.synchronous_mode != CONF_SYNC_OFF &&
           pg_has_synced_slots(local->data_version);
}

/* The daemon's list, or else the user's. `given` is NULL if the user has none. */
static void add_standby_slots(const struct local *local, const char *given, struct text *out)
{
    const size_t size = PG_SYNC_SIZE + (given == NULL ? 0 : strlen(given));
    char *list = malloc(size);
    char own[PG_NAME_SIZE];
    struct text text;

    ASSERT(list != NULL);
    text_init(&text, list, size);
    if (manages_standby_slots(local)) {
        standby_slots_of_sync(&local->sync, &local->slots, &text);
        settings_add(out, STANDBY_SLOTS_PARAMETER, list);
    } else if (given != NULL) {
        pg_slot_name(local->conf->name, own, sizeof own);
        standby_slots_of_user(given, &local->slots, own, &text);
        settings_add(out, STANDBY_SLOTS_PARAMETER, list);
    }
    free(list);
}

/* Other changes of these lines come with new settings or new synchronous standbys. */
static uint32_t hash_slot_lines(const struct local *local)
{
    const bool needs_feedback = has_logical_slot(local, &local->dynamic);
    char lines[2 * PG_SYNC_SIZE];
    struct text text;

    text_init(&text, lines, sizeof lines);
    add_standby_slots(local, local->conf_files->given_standby_slots, &text);
    return crc32c(needs_feedback ? 1 : 2, lines, text.length);
}

bool local_lacks_slot_lines(const struct local *local)
{
    return local->conf_files->has_written &&
           local->conf_files->slot_lines_crc != hash_slot_lines(local);
}

static void note_slot_lines(struct local *local, const struct pgparams *pgparams)
{
    struct conf_files *files = local->conf_files;
    const char *given = pgparams_find(pgparams, STANDBY_SLOTS_PARAMETER);

    text_copy_cut(
        files->given_standby_slots, sizeof files->given_standby_slots, given == NULL ? "" : given);
    files->slot_lines_crc = hash_slot_lines(local);
}

/* A standby whose restore_command is not found ends, and so does each one that is cloned. Of a
 * recovery_end_command that is not found, people learn before a promotion needs it. */
static bool lacks_program(const struct pgparam *param, char program[PROGRAM_SIZE])
{
    const char *path = getenv("PATH");

    return (text_equal_nocase(param->name, "restore_command") ||
            text_equal_nocase(param->name, "recovery_end_command")) &&
           programs_miss(param->value, path == NULL ? "" : path, program, PROGRAM_SIZE);
}

static void find_program_fault(struct local *local, const struct pgparams *pgparams)
{
    char program[PROGRAM_SIZE];
    struct findings found = {0};

    for (uint32_t i = 0; i < pgparams->recovery_count; i++) {
        const struct pgparam *param = &pgparams->recovery[i];

        if (lacks_program(param, program)) {
            findings_add(&found, FINDING_PROGRAM_MISSING, param->name, program);
        }
    }
    if (local->restore_hangs) {
        findings_add(&found, FINDING_RESTORE_LEFT_OUT);
    }
    if (local->restore_ends) {
        findings_add(&found, FINDING_RESTORE_ENDS_SERVER);
    }
    if (local->conf_files->keeps_bin_dir) {
        findings_add(&found, FINDING_BIN_DIR_EMPTY);
    }
    (void)problem_tell(local, TOPIC_PROGRAMS, &found);
}

static bool is_for_rewind(const struct local *local)
{
    return local->rewind_restores && local->action.kind == PG_ACTION_REWIND && local->busy;
}

/*
 * The archive is an upstream too: what the old primary archived, no standby may replay before it
 * follows. A server that takes a restore_command only at its start can therefore have none.
 */
static bool may_restore(const struct local *local, const struct pgparam *param)
{
    if (is_for_rewind(local)) {
        return true; /* No server reads it. */
    }
    if (!local->following || local->restore_ends || local->restore_hangs ||
        local->put_off_ms != 0) {
        return false;
    }
    if (!pg_reloads_restore_command(local->data_version) && param->value[0] != '\0') {
        log_warning(
            "restore_command is ignored: a replica starts without it, and PostgreSQL %u reads it "
            "only at startup; to use restore_command, upgrade to version 14 or later",
            (unsigned)local->data_version);
        return false;
    }
    return true;
}

/*
 * Until this standby is on the timeline of its upstream, the command refuses the segments in which
 * an earlier primary went on alone.
 *
 * If the archive does not have the new timeline yet, PostgreSQL takes the segment of the old one,
 * and replays what the old primary wrote behind the fork. It never needs that segment, because the
 * first one of the new timeline begins with a copy of it.
 */
static void add_restore(const struct local *local, const char *command, struct text *out)
{
    const struct wal_shape shape = archive_shape(local);
    const bool is_limited = local->following && command[0] != '\0' && shape.segment_bytes != 0;
    const size_t size = (size_t)PG_FORKS_MAX * REFUSAL_SIZE + strlen(command) + 1;
    char *line = malloc(size);
    struct text text;

    ASSERT(line != NULL);
    text_init(&text, line, size);
    for (uint32_t i = 0; is_limited && i < local->conf_files->forks.count; i++) {
        const struct pg_position fork = local->conf_files->forks.items[i];
        char segment[WAL_SEGMENT_NAME_SIZE];

        wal_segment_print(fork.timeline, fork.lsn, shape, segment);
        text_addf(
            &text, "case %%f in %.8s0*) test %s \\> %%f || exit 1;; esac; ", segment, segment);
    }
    text_add(&text, command);
    settings_add(out, "restore_command", line);
    free(line);
}

bool local_note_end_command(struct local *local, const char *value)
{
    struct conf_files *files = local->conf_files;

    if (quote_is_end_command(value)) {
        return false; /* It may be the one that an earlier try has noted. */
    }
    free(files->end_command);
    files->end_command = value[0] == '\0' ? NULL : strdup(value);
    ASSERT(value[0] == '\0' || files->end_command != NULL);
    return value[0] != '\0';
}

static void add_end_command(const char *command, struct text *out)
{
    text_add(out, "recovery_end_command = ");
    quote_end_command(out, command);
    text_add(out, "\n");
}

/* Only pg_rewind gets the archive of auto_backup. On a replica a repository that hangs would delay
 * each failover, and the timeline of a restore that was undone could be replayed. */
static void add_other_restore(const struct local *local, struct text *out)
{
    char command[BACKUP_COMMAND_SIZE] = "";

    if (is_for_rewind(local) && local->dynamic.backup.stanza != NULL) {
        backup_print_wal_command(
            &local->dynamic.backup, local->files.data_dir, BACKUP_GET, command);
    }
    settings_add(out, "restore_command", promote_reads_rest(local) ? local->rest_command : command);
}

/* Returns true if it has a restore_command. */
static bool add_recovery(
    const struct local *local, const struct pgparams *pgparams, struct text *out)
{
    bool has_restore = false;
    bool restores = false;

    if (local->awaits.hurry && local->action.kind == PG_ACTION_PROMOTE &&
        local->conf_files->end_command != NULL) {
        add_end_command(local->conf_files->end_command, out); /* One of the settings wins. */
    }
    for (uint32_t i = 0; i < pgparams->recovery_count; i++) {
        const struct pgparam *param = &pgparams->recovery[i];
        const bool is_restore = text_equal_nocase(param->name, "restore_command");
        const bool is_delay = text_equal_nocase(param->name, "recovery_min_apply_delay");
        char program[PROGRAM_SIZE];

        if (lacks_program(param, program) || (is_restore && !may_restore(local, param)) ||
            (is_delay && local->awaits.hurry) || !check_is_known(&local->refused, param->name)) {
            continue;
        }
        has_restore = has_restore || is_restore;
        restores = restores || (is_restore && param->value[0] != '\0');
        if (is_restore) {
            add_restore(local, param->value, out);
        } else if (
            text_equal_nocase(param->name, "recovery_end_command") && param->value[0] != '\0') {
            add_end_command(param->value, out);
        } else {
            settings_add(out, param->name, param->value);
        }
    }
    if (!has_restore) {
        add_other_restore(local, out);
    }
    if (local->awaits.hurry) {
        settings_add(out, "recovery_min_apply_delay", "0");
        settings_add(out, "max_standby_streaming_delay", "0");
        settings_add(out, "max_standby_archive_delay", "0");
    }
    return restores;
}

static void add_archive(const struct local *local, struct text *out)
{
    char command[BACKUP_COMMAND_SIZE];

    backup_print_push_command(
        &local->dynamic.backup, local->files.data_dir, &local->conf_files->repositories, command);
    settings_add(out, "archive_mode", "on");
    settings_add(out, "archive_command", command);
    /* Each switch sends the replicas the rest of a segment, so it is not done more often. */
    settings_add(out, "archive_timeout", "5min");
}

static void add_self_signed(
    const struct local *local, const struct conf_dynamic *dynamic, struct text *out)
{
    if (dynamic->self_signed_tls && !local->conf_files->lacks_ssl) {
        files_include_self_signed(&local->files, out);
    }
}

/* Where ours are better than PostgreSQL's. What stands behind them, whoever wrote it, wins. */
static void add_defaults(const struct local *local, struct text *out)
{
    /* Whoever finds no slot yet, or nobody there, is not to wait for the usual 5 s. */
    settings_add(out, "wal_retrieve_retry_interval", "500ms");
    /* A start after a crash syncs the data directory, file after file if it is not told better. */
    if (pg_has_recovery_init_sync_method(local->data_version) && files_syncfs_reports()) {
        settings_add(out, "recovery_init_sync_method", "syncfs");
    }
    if (local->conf_files->sparse_ms != 0 && local->following) {
        settings_add(out, "wal_init_zero", "off");
    }
    if (local->dynamic.backup.stanza != NULL) {
        add_archive(local, out); /* See CONF_FIRST_USER_LINE. */
    }
    add_self_signed(local, &local->dynamic, out);
}

static void add_raised_wal_keep(const struct conf_files *files, struct text *out)
{
    char size[32];

    if (files->keep_bytes > (uint64_t)pgparams_wal_keep_bytes(files->dynamic_parameters)) {
        text_print(size, sizeof size, "%lluMB", (unsigned long long)(files->keep_bytes >> 20));
        settings_add(out, "wal_keep_size", size);
    }
}

static void add_conf(const struct local *local, const struct pgparams *pgparams, struct text *out)
{
    char base[96];
    bool restores;

    (void)snprintf(base, sizeof base, "%s.base.conf", local->files.base_name);
    text_add(out, SETTINGS_BANNER);
    add_defaults(local, out);
    conf_line_add_include(out, or_default(local->pg.custom_conf, base));
    text_add(out, "\n");
    for (uint32_t i = 0; i < pgparams->count; i++) {
        if (!text_equal_nocase(pgparams->items[i].name, STANDBY_SLOTS_PARAMETER)) {
            settings_add(out, pgparams->items[i].name, pgparams->items[i].value);
        }
    }
    text_add(out, "\n");
    restores = add_recovery(local, pgparams, out);
    add_upstream(local, restores, out);
    add_sync(local, pgparams, out);
    add_standby_slots(local, pgparams_find(pgparams, STANDBY_SLOTS_PARAMETER), out);
    add_raised_wal_keep(local->conf_files, out);
    if (local->conf_files->pauses_archiver) {
        settings_add(out, "archive_command", "");
    }
    if (local->awaits.holds_writes) {
        settings_add(out, "default_transaction_read_only", "on");
    }
    if (local->facts.keeps_clients_out) {
        settings_add(out, "session_preload_libraries", "\"" KEEP_OUT_LIBRARY "\"");
    }
    text_add(out, SETTINGS_END);
}

void local_conf_include(
    const struct local *local, const struct conf_effective *candidate, struct text *out)
{
    const char *custom =
        candidate != NULL ? candidate->postgresql.custom_conf : local->pg.custom_conf;
    char path[FILES_PATH_SIZE * 2];

    add_self_signed(local, candidate != NULL ? &candidate->dynamic : &local->dynamic, out);
    if (custom != NULL) {
        path_print(
            path, sizeof path, "%s%s%s", custom[0] == '/' ? "" : local->files.config_dir,
            custom[0] == '/' ? "" : "/", custom);
        conf_line_add_include(out, path);
    }
}

void local_conf_lines(const struct node *list, struct text *out)
{
    for (const struct node *at = list->first; at != NULL; at = at->next) {
        const char *line = node_text(at);

        if (line != NULL) {
            text_addf(out, "%s\n", line);
        }
    }
}

/* host:port:database:user:password, for every host: the primary changes. */
static void add_passfile(const struct local *local, struct text *out)
{
    const struct conf_user *const users[] = {
        &local->pg.replication, &local->pg.superuser, &local->pg.rewind_user};

    for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
        if (users[i]->password == NULL) {
            continue;
        }
        text_add(out, "*:*:*:");
        quote_passfile(out, or_default(users[i]->username, local_superuser(local)));
        text_add(out, ":");
        quote_passfile(out, passwords_choose(local, users[i]));
        text_add(out, "\n");
    }
}

/*
 * The client library has no file for the password of a key, but it reads any option from a service
 * file. The password file is one, too: lines before the first section mean nothing there, and the
 * sections are no lines of a password file.
 */
static void add_services(const struct local *local, struct text *out)
{
    const struct conf_user *const users[] = {&local->pg.replication, action_rewind_user(local)};

    for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
        const char *service = local_service(local, users[i]);

        if (service != NULL) {
            text_addf(out, "[%s]\nsslpassword=%s\n", service, users[i]->sslpassword);
        }
    }
}

/* An empty builder over a heap block, and back to a text or NULL if it did not fit. */
static void begin(struct text *text, size_t size)
{
    char *data = calloc(1, size);

    ASSERT(data != NULL);
    text_init(text, data, size);
}

static char *end(struct text *text, bool *failed)
{
    *failed = *failed || text_overflowed(text);
    return text->data;
}

static char *print_passfile(const struct local *local, bool *failed)
{
    struct text text;

    begin(&text, PASSFILE_BYTES);
    text_add(&text, WORDS_PASSFILE);
    add_passfile(local, &text);
    add_services(local, &text);
    return end(&text, failed);
}

struct keep_passfile_args {
    bool is_missing; /* The file that the job keeps was missing. */
};

static enum status work_keep_passfile(struct job *job, struct err *err)
{
    struct keep_passfile_args *args = job_args(job, sizeof *args);

    args->is_missing = !file_exists(job->files.passfile_path);
    return args->is_missing ? files_write_passfile(&job->files, job->settings.passfile, err)
                            : STATUS_OK;
}

static void after_keep_passfile(struct local *local, struct job *job)
{
    struct keep_passfile_args *args = job_args(job, sizeof *args);
    /* Data from a backup or from another server begin without that file. */
    const bool is_first_look = local->conf_files->passfile_ms == 0;

    local->conf_files->keeps_passfile = false;
    local->conf_files->passfile_ms = clock_boot_ms();
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    } else if (args->is_missing && !is_first_look) {
        log_warning(
            "the password file \"%s\" was missing and was recreated; do not put postgresql.pgpass "
            "in a directory that is cleaned up regularly",
            job->files.passfile_path);
    }
}

static enum status work_write_passfile(struct job *job, struct err *err)
{
    return files_write_passfile(&job->files, job->settings.passfile, err);
}

void local_write_passfile(struct local *local, job_next *next)
{
    struct job *job = job_new(local, work_write_passfile, next);
    bool failed = false;

    job->settings.passfile = print_passfile(local, &failed);
    if (failed) {
        (void)ERR(&job->err, FULL, "the password file is too large");
    }
    job_submit(job);
}

void local_keep_passfile(struct local *local)
{
    struct job *job;
    bool failed = false;
    char *text;

    if (local->conf_files->keeps_passfile || local->facts.data != PG_DATA_VALID ||
        time_since(clock_boot_ms(), local->conf_files->passfile_ms) < PASSFILE_EVERY_MS) {
        return;
    }
    text = print_passfile(local, &failed);
    if (failed) {
        free(text); /* Whoever writes the settings says so. */
        return;
    }
    local->conf_files->keeps_passfile = true;
    job = job_new(local, work_keep_passfile, after_keep_passfile);
    job->settings.passfile = text;
    job_submit(job);
}

/* A server that runs has its certificate already, and must get its other settings. */
static enum status work_write_settings(struct job *job, struct err *err)
{
    struct err why;

    if (files_keep_self_signed(&job->files, job->settings.conf, &why) != STATUS_OK) {
        log_error("%s", why.text);
    }
    return files_write_settings(&job->files, &job->settings, err);
}

/* As the settings have it, not raised to what a standby needs: until then a restart is pending. */
static const char *configured(const struct pgparams *pgparams, const struct pgparam *param)
{
    for (uint32_t i = 0; i < pgparams->raised_count; i++) {
        if (text_equal(pgparams->raised[i].name, param->name)) {
            return pgparams->raised[i].configured;
        }
    }
    return param->value;
}

/* Files do not change what is on the command line: PostgreSQL does not see that it differs. */
static void note_wanted(struct local *local, const struct pgparams *pgparams)
{
    char wanted[FACTS_PQ_WANTED_SIZE];
    struct text text;

    text_init(&text, wanted, sizeof wanted);
    for (uint32_t i = 0; i < pgparams->count; i++) {
        const struct pgparam *param = &pgparams->items[i];

        if (param->on_command_line) {
            facts_pq_add_wanted(&text, param->name, configured(pgparams, param));
        }
    }
    if (text_overflowed(&text)) {
        wanted[0] = '\0';
    }
    if (!text_equal(wanted, local->wanted)) {
        local->wanted_changed = true;
        text_copy_cut(local->wanted, sizeof local->wanted, wanted);
    }
}

/* It is odd, so it is never 0. */
static uint32_t sum_clusters_hba(const struct local *local)
{
    const struct node *lines = tree_child(local->dynamic.postgresql, "pg_hba");
    uint32_t sum = 0;

    for (const struct node *at = lines == NULL ? NULL : lines->first; at != NULL; at = at->next) {
        const char *line = or_default(node_text(at), "");

        sum = crc32c(sum, line, strlen(line) + 1);
    }
    return sum | 1;
}

static void note_hba(struct local *local, const struct job *job)
{
    local->conf_files->has_generated_hba = job->settings.hba != NULL;
    local->conf_files->hba_source = job->hba_source;
    hba_note_job(local, job);
}

static void note_written(struct local *local, struct job *job)
{
    struct conf_files *files = local->conf_files;
    struct text conninfo;

    if (job->status == STATUS_OK) {
        text_init(&conninfo, files->conninfo, sizeof files->conninfo);
        files->has_written = settings_get(job->settings.conf, "primary_conninfo", &conninfo);
        files->written_ms = clock_boot_ms();
        note_hba(local, job);
    }
}

bool local_is_writing_files(const struct local *local)
{
    for (const struct job *job = local->job_first; job != NULL; job = job->behind) {
        if (job->written == note_written) {
            return true;
        }
    }
    return false;
}

struct job *local_conf_job(struct local *local, job_next *next)
{
    struct job *job = job_new(local, work_write_settings, next);
    struct pgparams *pgparams = calloc(1, sizeof *pgparams);
    const size_t used = local->tree.used;
    bool failed = false;
    struct text text;

    ASSERT(pgparams != NULL);
    local_conf_params(local, NULL, local_role(local), &local->refused, pgparams);
    note_wanted(local, pgparams);
    note_slot_lines(local, pgparams);
    find_program_fault(local, pgparams);
    job->written = note_written;
    hba_prepare_job(local, job);
    job->hba_source = sum_clusters_hba(local);
    job->settings.custom_conf = local->pg.custom_conf;
    begin(&text, CONF_BYTES);
    add_conf(local, pgparams, &text);
    job->settings.conf = end(&text, &failed);
    if (pgparams->hba != NULL && !local->refused.hba) {
        begin(&text, CONF_BYTES);
        text_add(&text, SETTINGS_HBA_BANNER);
        hba_add_rules(job, pgparams->hba, &text);
        hba_file_add_sum(&text);
        job->settings.hba = end(&text, &failed);
    }
    if (pgparams->ident != NULL && !local->refused.ident) {
        begin(&text, CONF_BYTES);
        text_add(&text, SETTINGS_BANNER "\n");
        local_conf_lines(pgparams->ident, &text);
        job->settings.ident = end(&text, &failed);
    }
    job->settings.own_hba = pgparams->hba_managed && pgparams->hba == NULL;
    /* Without a server, the file may have come from a backup that is older than a ban. */
    if (job->settings.own_hba && local->facts.run != PG_RUN_UP) {
        job->hba_edit.may_lift = false;
    }
    job->settings.own_ident = pgparams->ident_managed && pgparams->ident == NULL;
    job->settings.passfile = print_passfile(local, &failed);
    free(pgparams);
    if (tree_full(&local->tree)) {
        failed = true;
    }
    /* What was computed is printed: its texts are not needed any more. */
    local->tree.used = used;
    if (failed) {
        (void)ERR(&job->err, FULL, "the generated configuration is too large");
    }
    return job;
}

void local_write_files(struct local *local, job_next *next)
{
    job_submit(local_conf_job(local, next));
}

/* SIGHUP would end a postmaster that is still being loaded. That one needs no signal, because it
 * sets its handlers before it reads the files. */
void local_signal_reload(struct local *local)
{
    local->reloaded_ms = clock_boot_ms();
    if (local->status.server_pid != 0 &&
        !proc_lacks_handler((pid_t)local->status.server_pid, SIGHUP)) {
        (void)proc_signal((pid_t)local->status.server_pid, SIGHUP);
    }
}

void edits_reload(struct local *local)
{
    local_signal_reload(local);
    local->conf_files->needs_reload = true;
}
