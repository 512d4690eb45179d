#include "cli/upgrade/accept_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "pgctl/format/settings.h"

#define OUTPUT_SIZE 16384
#define CONF_BYTES  ((size_t)1 << 20)
#define UNKNOWN_MAX 200 /* Each line is found in a run of its own. */

/*
 * `output` becomes the value, or else what PostgreSQL has said. Without -D it does not know where
 * the files are that the configuration does not name, such as pg_hosts.conf since version 19.
 */
static bool ask(const struct upgrade *upgrade, const char *name, char output[OUTPUT_SIZE])
{
    char file[UPGRADE_FILE_SIZE];
    const char *last;

    dirs_config_file(upgrade, true, file);
    if (run_program(
            (const char *const[]){
                DIRS_PATH("%s/postgres", upgrade->new_programs), "-C", name, "-D",
                upgrade->new_data, DIRS_PATH("--config_file=%s", file),
                DIRS_PATH("--data_directory=%s", upgrade->new_data), "--lc_messages=C",
                "--log_line_prefix=", "--log_min_messages=warning", NULL},
            output, OUTPUT_SIZE) != 0) {
        return false;
    }
    if (text_ends_with(output, "\n")) {
        output[strlen(output) - 1] = '\0';
    }
    last = strrchr(output, '\n'); /* Warnings come before it. */
    if (last != NULL) {
        memmove(output, last + 1, strlen(last));
    }
    return true;
}

/* --- Parameters that the new version lacks --- */

struct unknown {
    char name[128];
    char file[UPGRADE_PATH_SIZE];
    uint32_t line;
};

static bool find_unknown(const char *output, struct unknown *unknown)
{
    const char *at = strstr(output, "unrecognized configuration parameter \"");
    char line[12];

    if (at == NULL || sscanf(
                          at,
                          "unrecognized configuration parameter \"%127[^\"]\" in file "
                          "\"%1023[^\"]\" line %11[0-9]",
                          unknown->name, unknown->file, line) != 3) {
        return false;
    }
    unknown->line = (uint32_t)strtoul(line, NULL, 10);
    return true;
}

/* A link to a file elsewhere becomes a file, so the old version keeps its line. */
static enum status leave_out(
    const struct upgrade *upgrade, const struct unknown *unknown, struct err *err)
{
    char dir[UPGRADE_PATH_SIZE];
    static char text[CONF_BYTES + 1];
    static char changed[2 * CONF_BYTES];
    struct stat info;
    struct text out;

    dirs_find_parent(unknown->file, dir);
    if (!dirs_lies_in(dir, upgrade->new_data) && !dirs_lies_in(dir, upgrade->new_config)) {
        return ERR(
            err, INVALID,
            "PostgreSQL %u has no parameter %s, and both versions read \"%s\": remove line %u from "
            "that file",
            upgrade->to, unknown->name, unknown->file, unknown->line);
    }
    if (file_read(unknown->file, text, sizeof text, NULL, err) != STATUS_OK) {
        return err->status;
    }
    text_init(&out, changed, sizeof changed);
    return settings_comment_out(text, unknown->line, &out) && stat(unknown->file, &info) == 0
               ? file_replace(unknown->file, changed, out.length, (info.st_mode & 0777) | 0600, err)
               : ERR(err, INVALID,
                     "PostgreSQL %u has no parameter %s, and line %u of the copy \"%s\" could not "
                     "be "
                     "commented out: remove the parameter from the configuration of the old "
                     "version",
                     upgrade->to, unknown->name, unknown->line, unknown->file);
}

static enum status leave_out_unknown(const struct upgrade *upgrade, bool tells, struct err *err)
{
    char output[OUTPUT_SIZE];
    struct unknown unknown;

    for (int tries = 0; !ask(upgrade, "port", output); tries++) {
        if (tries == UNKNOWN_MAX || !find_unknown(output, &unknown) || unknown.file[0] != '/') {
            (void)fputs(output, stderr);
            return ERR(
                err, INVALID,
                "PostgreSQL %u rejects a copy of the configuration, as shown above: correct the "
                "original",
                upgrade->to);
        }
        if (leave_out(upgrade, &unknown, err) != STATUS_OK) {
            return err->status;
        }
        if (tells) {
            (void)printf(
                "PostgreSQL %u has no parameter %s, so it is omitted from \"%s\"\n", upgrade->to,
                unknown.name, unknown.file);
        }
    }
    return STATUS_OK;
}

/* --- Files that it needs for a start --- */

static enum status check_key(const struct upgrade *upgrade, const char *parameter, struct err *err)
{
    char value[OUTPUT_SIZE];
    const char *path;

    if (!ask(upgrade, parameter, value) || value[0] == '\0') {
        return STATUS_OK;
    }
    path = value[0] == '/' ? value : DIRS_PATH("%s/%s", upgrade->new_data, value);
    return access(path, R_OK) == 0
               ? STATUS_OK
               : ERR(err, INVALID,
                     "the new version would not find its %s at \"%s\": specify an absolute path",
                     parameter, path);
}

static bool has_library(const char *dir, const char *name)
{
    static const char libdir[] = "$libdir/";

    name += text_starts_with(name, libdir) ? strlen(libdir) : 0;
    dir = name[0] == '/' ? "" : dir;
    return file_exists(DIRS_PATH("%s/%s.so", dir, name)) ||
           file_exists(DIRS_PATH("%s/%s", dir, name));
}

/* False if we cannot tell. Then only the primary finds out what is missing, by a start. */
static bool find_libraries(const struct upgrade *upgrade, char dir[OUTPUT_SIZE])
{
    if (!ask(upgrade, "dynamic_library_path", dir) || !text_equal(dir, "$libdir") ||
        run_program(
            (const char *const[]){
                DIRS_PATH("%s/pg_config", upgrade->new_programs), "--pkglibdir", NULL},
            dir, OUTPUT_SIZE) != 0) {
        return false;
    }
    dir[strcspn(dir, "\n")] = '\0';
    return true;
}

enum status accept_libraries(
    const struct upgrade *upgrade, const char *user, const char *list, struct err *err)
{
    char names[OUTPUT_SIZE];
    char dir[OUTPUT_SIZE];
    char *rest = NULL;

    text_copy_cut(names, sizeof names, list);
    if (names[0] == '\0' || !find_libraries(upgrade, dir)) {
        return STATUS_OK;
    }
    for (char *name = strtok_r(names, ",\"", &rest); name != NULL;
         name = strtok_r(NULL, ",\"", &rest)) {
        name += strspn(name, " \t");
        while (text_ends_with(name, " ")) {
            name[strlen(name) - 1] = '\0';
        }
        if (name[0] != '\0' && !has_library(dir, name)) {
            return ERR(
                err, INVALID,
                "%s refers to \"%s\", which is not installed for PostgreSQL %u on this node", user,
                name, upgrade->to);
        }
    }
    return STATUS_OK;
}

static enum status check_libraries(
    const struct upgrade *upgrade, const char *parameter, struct err *err)
{
    char names[OUTPUT_SIZE];

    return ask(upgrade, parameter, names) ? accept_libraries(upgrade, parameter, names, err)
                                          : STATUS_OK;
}

enum status accept_configuration(const struct upgrade *upgrade, bool tells, struct err *err)
{
    static const char *const keys[] = {
        "ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file"};
    char ssl[OUTPUT_SIZE];
    enum status status = leave_out_unknown(upgrade, tells, err);

    if (status == STATUS_OK && ask(upgrade, "ssl", ssl) && text_equal(ssl, "on")) {
        for (size_t i = 0; i < ARRAY_SIZE(keys) && status == STATUS_OK; i++) {
            status = check_key(upgrade, keys[i], err);
        }
    }
    status =
        status != STATUS_OK ? status : check_libraries(upgrade, "shared_preload_libraries", err);
    return status != STATUS_OK ? status
                               : check_libraries(upgrade, "session_preload_libraries", err);
}
