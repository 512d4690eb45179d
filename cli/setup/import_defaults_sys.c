#include "cli/setup/import_defaults_sys.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"

enum status import_ask_locale(
    const struct recovery *recovery, char locale[IMPORT_LOCALE_SIZE], struct err *err)
{
    static const char sql[] = "SELECT datctype FROM pg_database WHERE datname = current_database()";
    struct query *query = NULL;
    enum status status = recovery_ask(recovery, "postgres", sql, &query, err);

    if (status == STATUS_OK && !text_copy(locale, IMPORT_LOCALE_SIZE, query_value(query, 0, 0))) {
        status = ERR(err, INVALID, "the locale name of the database postgres is too long");
    }
    query_close(query);
    return status;
}

/* Only initdb knows the language of a locale, and the zone of a machine. Its directory lies within
 * the data, so it goes with them if this process is killed. */
static enum status add_of_initdb(
    const struct recovery *recovery, const char *locale, struct pgconf *conf, struct err *err)
{
    const char *initdb = DIRS_PATH("%s/initdb", recovery->programs);
    const char *dir = DIRS_PATH("%s/" PRODUCT_NAME ".initdb", recovery->dir);
    const char *const argv[] = {initdb, "--no-sync", "--locale", locale, "-D", dir, NULL};
    char said[4096];

    (void)unsetenv("TZ"); /* That is the zone of the person at the terminal. */
    if (run_program(argv, said, sizeof said) != 0) {
        /* The recovery may have taken hours, and its data are of use without these. */
        (void)printf(
            "%sWarning: initdb failed, so set timezone, datestyle and default_text_search_config "
            "manually.\n",
            said);
    }
    if (pgconf_read(conf, DIRS_PATH("%s/postgresql.conf", dir), err) != STATUS_OK) {
        return err->status;
    }
    return file_remove_tree(dir, err);
}

static void put(struct pgconf *conf, const char *name, const char *value)
{
    tree_put(conf->tree, conf->parameters, name, tree_string(conf->tree, value));
}

static void add_of_control_file(const struct controldata *control, struct pgconf *conf)
{
    const struct {
        const char *name;
        uint32_t value;
        uint32_t least; /* A single server may have had less than a cluster needs. */
    } limits[] = {
        {"max_connections",           control->max_connections,           25},
        {"max_locks_per_transaction", control->max_locks_per_transaction, 32},
        {"max_prepared_transactions", control->max_prepared_transactions, 0 },
        {"max_wal_senders",           control->max_wal_senders,           10},
        {"max_worker_processes",      control->max_worker_processes,      2 },
    };

    for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
        put(conf, limits[i].name, DIRS_PATH("%" PRIu64, u64_max(limits[i].value, limits[i].least)));
    }
    if (control->is_logical) {
        put(conf, "wal_level", "logical");
    }
    if (control->track_commit_timestamp) {
        put(conf, "track_commit_timestamp", "on");
    }
}

enum status import_add_defaults(
    const struct recovery *recovery, const char *locale, struct pgconf *conf, struct err *err)
{
    static const char *const guesses[] = {
        "timezone", "datestyle", "default_text_search_config", "lc_monetary", "shared_buffers"};

    if (add_of_initdb(recovery, locale, conf, err) != STATUS_OK) {
        return err->status;
    }
    add_of_control_file(&recovery->of_backup, conf);
    (void)printf(
        "Warning: the backup has no postgresql.conf. Limits such as max_connections come from its "
        "control file.\n"
        "Other settings, such as memory and shared_preload_libraries, are unknown, so the defaults "
        "of\n"
        "initdb on this machine are used. Correct them with `edit-config -p`, especially these:\n");
    for (size_t i = 0; i < ARRAY_SIZE(guesses); i++) {
        (void)printf("    %s = '%s'\n", guesses[i], member_field(conf->parameters, guesses[i]));
    }
    return STATUS_OK;
}
