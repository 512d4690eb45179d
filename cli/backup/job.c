#include "cli/backup/job.h"

#include <stdlib.h>

#include "cli/kit/run_sys.h"
#include "pgctl/sql/session.h"

/* The last line of a parameter wins. The server shows no archive_command while its mode is off. */
#define IN_FILES(name)                                                 \
    "(SELECT setting FROM pg_file_settings WHERE lower(name) = '" name \
    "' ORDER BY seqno DESC LIMIT 1)"
#define MODE_IN_FILES    IN_FILES("archive_mode")
#define COMMAND_IN_FILES IN_FILES("archive_command")
#define LIBRARY_IN_FILES IN_FILES("archive_library")

static const char question[] =
    "SET search_path = pg_catalog, pg_temp;"
    " SELECT system_identifier, current_setting('server_version_num')::int / 10000,"
    " pg_is_in_recovery(), current_setting('archive_mode') <> 'off',"
    " coalesce(lower(" MODE_IN_FILES ") IN ('off', 'false', 'no', '0'), false),"
    " " COMMAND_IN_FILES ", nullif(" LIBRARY_IN_FILES ", ''), " BACKUPS_ARCHIVER_FAILS
    " FROM pg_control_system()";

enum status backup_read_node(struct backup_job *job, bool needs_cluster, struct err *err)
{
    struct ctl *ctl = job->ctl;
    struct node *config = NULL;

    if (this_node_load(ctl->settings.path, &job->node, err) != STATUS_OK ||
        (ctl_get_config(ctl, &config, NULL, err) != STATUS_OK && needs_cluster)) {
        return err->status;
    }
    job->config = config != NULL ? config : this_node_stored_config(&job->node, &ctl->tree);
    this_node_apply(&job->node, job->config);
    job->repository =
        (struct repository){job->node.dynamic.backup, job->node.postgresql.environment};
    return STATUS_OK;
}

static enum status ask_at(struct backup_job *job, const char *host, struct err *err)
{
    const struct server_login login = {
        .host = host,
        .port = job->postmaster.port,
        .user = &job->node.postgresql.superuser,
        .database = job->server.database,
        .major = server_read_version(job->node.postgresql.data_dir)};

    job->host = host;
    query_close(job->answer);
    return server_query(&login, question, &job->answer, err);
}

enum status backup_ask_server(struct backup_job *job, struct err *err)
{
    const struct conf_postgresql *postgresql = &job->node.postgresql;
    const char *socket_dir = job->postmaster.socket_dir;

    job->server = (struct backups_server){
        postgresql->data_dir, postgresql->listen.port, postgresql->superuser.username,
        postgresql->database};
    if (run_become(postgresql->data_dir, err) != STATUS_OK ||
        server_read_pid(postgresql->data_dir, &job->postmaster, err) != STATUS_OK) {
        err_add_context(err, "PostgreSQL must be running on this node");
        return err->status;
    }
    return socket_dir[0] == '/' && ask_at(job, socket_dir, err) == STATUS_OK
               ? STATUS_OK
               : ask_at(job, postgresql->connect_address.host, err);
}

struct node *backup_make_environment(const struct backup_job *job)
{
    const struct conf_postgresql *postgresql = &job->node.postgresql;
    const struct session session = {.server_major = server_read_version(postgresql->data_dir)};
    struct tree *tree = &job->ctl->tree;
    struct node *map =
        postgresql->environment != NULL ? tree_copy(tree, postgresql->environment) : tree_map(tree);
    const char *own = map == NULL ? NULL : node_text(tree_child(map, "PGOPTIONS"));
    char options[4 * SESSION_OPTIONS_SIZE];
    struct text text;

    own = own != NULL ? own : getenv("PGOPTIONS");
    text_init(&text, options, sizeof options);
    text_add(&text, own != NULL ? own : "");
    session_add_limits(&session, &text);
    if (!text_overflowed(&text)) { /* Otherwise the user's options stay as they are. */
        ctl_put_text(job->ctl, map, "PGOPTIONS", options);
    }
    return map;
}

bool backup_is_told(const struct backup_job *job, enum column column)
{
    return text_equal(query_value(job->answer, 0, column), "t");
}
