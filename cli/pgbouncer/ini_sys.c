/*
 * The settings of PgBouncer: pgbaton.ini, and the file beside it for those of the user.
 */
#include <string.h>

#include "base/file_sys.h"
#include "cli/pgbouncer/pooling.h"

#define FILE_SIZE 16384

static void add_setting(struct text *ini, const char *key, const char *value)
{
    if (value != NULL) {
        text_addf(ini, "%s = %s\n", key, value);
    }
}

/* Clients see the certificate of this node's server, and pg_hba says whether they need TLS. The
 * primary is verified as by a replica. The cluster's own authority signs only its nodes, so there
 * the name needs no check, and the daemon may write an address in its place. */
static void add_tls(const struct pooling *job, struct text *ini)
{
    const struct conf_user *replica = &job->node.postgresql.replication;
    const char *authority = job->node.file.conf.tls.authority_file;
    const char *mode = replica->sslmode;

    if (job->certificate[0] != '\0') {
        add_setting(ini, "client_tls_sslmode", "allow");
        add_setting(ini, "client_tls_cert_file", job->certificate);
        add_setting(ini, "client_tls_key_file", job->key);
        /* Without one it loads the system's authorities, and does not start if there are none. */
        add_setting(
            ini, "client_tls_ca_file",
            replica->sslrootcert != NULL ? replica->sslrootcert : job->certificate);
    }
    if (mode != NULL && text_equal(mode, "verify-full") && authority != NULL &&
        replica->sslrootcert != NULL && text_equal(replica->sslrootcert, authority)) {
        mode = "verify-ca";
    }
    add_setting(ini, "server_tls_sslmode", mode);
    add_setting(ini, "server_tls_ca_file", replica->sslrootcert);
}

static void print_ini(const struct pooling *job, struct text *ini)
{
    const struct conf_pgbouncer *conf = &job->node.file.conf.pgbouncer;

    text_addf(
        ini,
        ";" POOLING_MADE_BY "; It writes this file anew. Your settings belong in " POOLER_LOCAL_INI
        ".\n"
        "%%include %s\n\n"
        "[users]\n" POOLER_ROLE " = pool_size=2 pool_mode=transaction%s\n\n"
        "[pgbouncer]\n"
        "listen_addr = %s\n"
        "listen_port = %d\n"
        "listen_backlog = 4096\n"
        "unix_socket_dir = %s\n"
        "auth_type = hba\n"
        "auth_hba_file = %s\n"
        "auth_file = %s\n"
        "auth_user = " POOLER_ROLE "\n"
        "auth_dbname = " POOLER_DATABASE "\n"
        "auth_query = SELECT username, secret FROM " POOLER_ROLE ".lookup($1)\n"
        "pool_mode = transaction\n"
        "server_reset_query_always = 1\n"
        "max_prepared_statements = 200\n"
        "ignore_startup_parameters = extra_float_digits\n"
        "max_client_conn = 10000\n",
        conf->databases_file, job->sizes.reserve > 0 ? " reserve_pool_size=0" : "",
        job->node.postgresql.listen.host, (int)conf->port, node_text(conf->hosts->first),
        job->files.hba, job->files.users);
    pool_sizes_print(&job->sizes, ini);
    text_add(
        ini, "server_connect_timeout = 2\n"
             "server_login_retry = 0.1\n"
             "tcp_keepidle = 1\n"
             "tcp_keepintvl = 1\n"
             "tcp_keepcnt = 2\n");
    add_tls(job, ini);
    text_add(
        ini, "; The watcher closes the port with this file. It stands twice, because yours may\n"
             "; set listen_addr, or end in another section.\n"
             "%include " POOLER_PORT_FILE "\n"
             "%include " POOLER_LOCAL_INI "\n"
             "%include " POOLER_PORT_FILE "\n");
}

enum status pooling_keep_file(
    struct pooling *job, const char *path, const char *text, struct err *err)
{
    bool has_changed = false;
    const enum status status =
        file_replace_if_changed(path, text, strlen(text), 0644, &has_changed, err);

    job->has_changed = job->has_changed || has_changed;
    return status;
}

int pooling_write_ini(void *argument)
{
    struct pooling *job = argument;
    char bytes[FILE_SIZE];
    struct text ini;
    struct err err;

    text_init(&ini, bytes, sizeof bytes);
    print_ini(job, &ini);
    if (text_overflowed(&ini)) {
        return ctl_error("the paths in the settings are too long for " POOLING_INI);
    }
    if ((!file_exists(POOLER_LOCAL_INI) &&
         pooling_keep_file(job, POOLER_LOCAL_INI, POOLING_LOCAL_HEAD, &err) != STATUS_OK) ||
        pooling_keep_file(job, POOLING_INI, bytes, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}
