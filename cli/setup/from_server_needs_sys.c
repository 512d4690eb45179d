/*
 * What a database needs of a machine. A replica streams without an extension or a locale, and the
 * lack would show only when it is the primary.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include "base/file_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/setup/from_server.h"
#include "pgctl/os/programs_sys.h"

/* The kind of a tablespace, and of the data directory as ".", is its size in bytes. */
static const char of_server[] =
    "SELECT json_object_agg(name, kind) FROM ("
    " SELECT CASE WHEN place ~ '^/' AND NOT starts_with(place, current_setting('data_directory')"
    "  || '/') THEN place ELSE '.' END, sum(pg_tablespace_size(oid) + 1)::text"
    "  FROM pg_tablespace, pg_tablespace_location(oid) place GROUP BY 1"
    " UNION SELECT unnest(ARRAY[datcollate::text, datctype::text]), 'locale' FROM pg_database"
    " UNION SELECT setting, 'locale' FROM pg_settings WHERE name ~ '^lc_' AND setting <> ''"
    ") n(name, kind)";

static const char of_database[] =
    "WITH libraries(name) AS (SELECT probin FROM pg_proc UNION SELECT btrim(item, ' \"')"
    "  FROM pg_settings, unnest(string_to_array(setting, ',')) item"
    "  WHERE name IN ('shared_preload_libraries', 'session_preload_libraries'))"
    "SELECT coalesce(json_object_agg(name, kind), '{}') FROM ("
    " SELECT format('%s/extension/%s.control', setting, extname), 'extension'"
    "  FROM pg_extension, pg_config WHERE name = 'SHAREDIR' AND extname <> 'plpgsql'"
    " UNION SELECT regexp_replace(regexp_replace(l.name, '^(\\$libdir/|(?!/))', setting || '/'),"
    "  '(\\.so)?$', '.so'), 'library' FROM libraries l, pg_config c"
    "  WHERE c.name = 'PKGLIBDIR' AND l.name <> ''"
    " UNION SELECT collcollate::text, 'locale' FROM pg_collation c JOIN pg_depend"
    "  ON refobjid = c.oid AND refclassid = c.tableoid WHERE collprovider = 'c') n(name, kind)";

struct node *server_list_needs(const struct server *server)
{
    const struct node *shared = server_ask(server, "postgres", of_server);
    struct node *all = shared == NULL ? NULL : server_ask_each(server, of_database);

    if (all != NULL) {
        (void)tree_merge(&server->ctl->tree, all, shared);
    }
    return all;
}

static int check_place(const char *dir, unsigned long long bytes, bool makes)
{
    char above[PLACE_PATH_SIZE];
    struct statvfs volume = {0};
    struct place_user user;
    struct err err;

    text_copy_cut(above, sizeof above, dir);
    while (statvfs(above[0] == '\0' ? "/" : above, &volume) != 0 && strrchr(above, '/') != NULL) {
        *strrchr(above, '/') = '\0';
    }
    if (volume.f_bavail * volume.f_frsize < bytes) {
        return ctl_error(
            "\"%s\" does not have enough disk space for %llu MB; mount a larger volume", dir,
            bytes >> 20);
    }
    if (makes && (place_find_user(&user, &err) != STATUS_OK ||
                  place_make_dirs(dir, &user, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

bool server_is_path(const struct node *parameter)
{
    return parameter->text != NULL && parameter->text[0] == '/' &&
           !text_ends_with(parameter->key, "_command") && strchr(parameter->key, '.') == NULL;
}

int server_check_needs(const struct node *root, bool makes)
{
    const char *data_dir = member_field(tree_get(root, "postgresql"), "data_dir");
    int status = CTL_OK;

    SERVER_EACH (root, SERVER_NEEDS) {
        const unsigned long long bytes = strtoull(at->text, NULL, 10);
        const bool is_path = at->key[0] == '/';

        if (bytes == 0 && !(is_path ? file_exists(at->key) : programs_know_locale(at->key))) {
            status = ctl_error(
                "the database uses the %s %s; install it on this machine", at->text, at->key);
        } else if (bytes > 0 && server_read_version(data_dir) == 0) {
            status |= check_place(is_path ? at->key : data_dir, bytes, makes && is_path);
        }
    }
    SERVER_EACH (root, "postgresql.parameters") {
        if (server_is_path(at) && strpbrk(at->text, ",:") == NULL && !file_exists(at->text)) {
            status = ctl_error(
                "%s is \"%s\", which does not exist on this machine; create it", at->key, at->text);
        }
    }
    return status;
}
