/*
 * Configuration files. PostgreSQL may re-read them at any moment, so each is replaced whole.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/text.h"
#include "conf/hba.h"
#include "conf/hba_file.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_shared_sys.h"
#include "pgctl/datadir/hba_edits_sys.h"
#include "pgctl/datadir/hba_inherit_sys.h"
#include "pgctl/datadir/hba_own_sys.h"
#include "pgctl/format/opts.h"
#include "pgctl/format/settings.h"
#include "pgfiles/conf_line.h"

#define CONF_LIMIT_BYTES ((size_t)1024 * 1024)
#define AUTO_CONF        "postgresql.auto.conf"
#define AUTO_TRIES       3 /* ALTER SYSTEM may write meanwhile. The last try does not wait. */
#define AUTO_BACKUP      AUTO_CONF ".backup"
#define AUTO_REFUSED     AUTO_CONF ".refused"
#define CLOSED_TEXT      SETTINGS_CLOSED_LINE " # pgbaton is starting this server, nobody else can now\n"

#define FLAT_BACKUP "postgresql.flat.conf.backup" /* See write_flat_copy(). */

#define HBA_BASE   "pg_hba.base.conf"
#define HBA_BEFORE "pg_hba.conf.before" /* See files_restore_backups(). */
#define IDENT_BASE "pg_ident.base.conf"

struct names {
    char conf[96];
    char base[96];
    const char *copied[6]; /* Files that have a copy in the data directory. */
};

static void set_names(const struct files *files, struct names *names)
{
    (void)snprintf(names->conf, sizeof names->conf, "%s.conf", files->base_name);
    (void)snprintf(names->base, sizeof names->base, "%s.base.conf", files->base_name);
    names->copied[0] = names->conf;
    names->copied[1] = names->base;
    names->copied[2] = "pg_hba.conf";
    names->copied[3] = HBA_BASE;
    names->copied[4] = "pg_ident.conf";
    names->copied[5] = IDENT_BASE;
}

static enum status read_in(
    const char *dir, const char *name, char **text, size_t *length, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, dir, name, err);

    *text = NULL;
    return status != STATUS_OK ? status
                               : file_read_alloc(path, CONF_LIMIT_BYTES, text, length, err);
}

static enum status write_in(const char *dir, const char *name, const char *text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, dir, name, err);

    return status != STATUS_OK
               ? status
               : file_replace_if_changed(path, text, strlen(text), files_mode_at(path), NULL, err);
}

/* For a file that others write too; see files_shared_replace(). */
static enum status replace_in(
    const char *dir, const char *name, uint64_t seen, const char *text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, dir, name, err);

    return status != STATUS_OK ? status
                               : files_shared_replace(path, seen, text, files_mode_at(path), err);
}

/* One text behind the other. `seen` is for replace_in(); NULL: this write cannot wait. */
static enum status write_joined(
    const struct files *files, const char *name, const uint64_t *seen, const char *head,
    const char *rest, struct err *err)
{
    const size_t size = strlen(head) + strlen(rest) + 2;
    char *joined = malloc(size);
    enum status status;
    struct text text;

    if (joined == NULL) {
        return ERR(err, FULL, "out of memory for \"%s\"", name);
    }
    text_init(&text, joined, size);
    text_add(&text, head);
    text_add(&text, head[0] == '\0' || text_ends_with(head, "\n") ? "" : "\n");
    text_add(&text, rest);
    status = seen != NULL ? replace_in(files->config_dir, name, *seen, joined, err)
                          : write_in(files->config_dir, name, joined, err);
    free(joined);
    return status;
}

/* Copies a file to another name, if it exists. */
static enum status copy_in(
    const char *from_dir, const char *from, const char *to_dir, const char *to, struct err *err)
{
    char *text = NULL;
    enum status status = read_in(from_dir, from, &text, NULL, err);

    if (status == STATUS_OK) {
        status = write_in(to_dir, to, text, err);
    } else if (status == STATUS_NOT_FOUND) {
        status = STATUS_OK;
    }
    free(text);
    return status;
}

/* Somebody has appended lines to our file, as old instructions say. They go on in the base file. */
static enum status keep_added(
    const struct files *files, const struct names *names, const char *added, struct err *err)
{
    char *base = NULL;
    enum status status = read_in(files->config_dir, names->base, &base, NULL, err);

    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = write_joined(files, names->base, NULL, base == NULL ? "" : base, added, err);
    }
    if (status == STATUS_OK) {
        log_info(
            "lines that were added to %s were moved to %s. To change a parameter that is set in "
            "the settings of " PRODUCT_NAME ", use " CTL_NAME " edit-config",
            names->conf, names->base);
    }
    free(base);
    return status;
}

/* A tool or a restore may bring a file of the user's a second time. The first one is not lost. */
static enum status replace_base(
    const struct files *files, const char *base, const char *text, struct err *err)
{
    char before[FILES_PATH_SIZE];
    char *old = NULL;
    enum status status = read_in(files->config_dir, base, &old, NULL, err);

    if (status == STATUS_OK && old[0] != '\0' && !text_equal(old, text)) {
        (void)snprintf(before, sizeof before, "%s.before", base);
        status = write_in(files->config_dir, before, old, err);
        if (status == STATUS_OK) {
            log_info(
                "a configuration file that the daemon generates was replaced externally; the "
                "replacement is now %s, and the previous version is saved as %s",
                base, before);
        }
    }
    free(old);
    return status == STATUS_OK || status == STATUS_NOT_FOUND
               ? write_in(files->config_dir, base, text, err)
               : status;
}

/* The first time: what is there is the user's own, and is included from then on. */
static enum status keep_base(
    const struct files *files, const struct names *names, bool has_custom_conf, struct err *err)
{
    char *text = NULL;
    enum status status = read_in(files->config_dir, names->conf, &text, NULL, err);

    if (status == STATUS_OK && !settings_is_generated(text)) {
        status = replace_base(files, names->base, text, err);
    } else if (status == STATUS_OK && !has_custom_conf && settings_added(text)[0] != '\0') {
        status = keep_added(files, names, settings_added(text), err);
    } else if (status == STATUS_NOT_FOUND) {
        status = STATUS_OK;
    }
    free(text);
    return status;
}

/* The base file must be there to be included. */
static enum status ensure_base(
    const struct files *files, const struct names *names, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, files->config_dir, names->base, err);

    if (status != STATUS_OK || file_exists(path)) {
        return status;
    }
    return write_in(files->config_dir, names->base, "", err);
}

/* Afterwards the log is the only place that has the user's value. The line that closes the
 * directory is our own, and those for an upstream come from pg_basebackup and may have a password.
 */
static void tell_removed(const char *text, const char *stripped)
{
    struct conf_reader reader = conf_line_begin(text);
    struct conf_line line;

    while (conf_line_next(&reader, &line)) {
        const char *bytes = line.span.text;

        if (strncmp(bytes, stripped, line.span.length) == 0) {
            stripped += line.span.length;
        } else if (
            !text_starts_with(bytes, SETTINGS_CLOSED_LINE) &&
            strncasecmp(line.name.text, "primary_", strlen("primary_")) != 0) {
            log_warning(
                "removed this line from " AUTO_CONF
                ", because that parameter may be set only in the daemon's settings: %.*s",
                (int)strcspn(bytes, "\n"), bytes);
        }
    }
}

/*
 * ALTER SYSTEM, pg_basebackup -R and pg_rewind -R write a file that overrides ours. Every server
 * reads it, even if it is started with another configuration file. So this is the place to close
 * it.
 */
static enum status put_auto_conf(
    const struct files *files, const uint64_t *seen, const char *text, bool closed, struct err *err)
{
    const size_t size = strlen(text) + sizeof CLOSED_TEXT + 1;
    char *made = malloc(size);
    enum status status;
    struct text out;

    if (made == NULL) {
        return ERR(err, FULL, "out of memory for \"%s\"", AUTO_CONF);
    }
    text_init(&out, made, size);
    settings_strip_auto(text, &out);
    tell_removed(text, made);
    if (closed) {
        text_add(&out, out.length == 0 || text_ends_with(made, "\n") ? "" : "\n");
        text_add(&out, CLOSED_TEXT);
    }
    status = seen != NULL ? replace_in(files->data_dir, AUTO_CONF, *seen, made, err)
                          : write_in(files->data_dir, AUTO_CONF, made, err);
    free(made);
    return status;
}

static enum status write_auto_conf(const struct files *files, bool closed, struct err *err)
{
    enum status status = STATUS_REFUSED;

    for (int i = 1; i <= AUTO_TRIES && status == STATUS_REFUSED; i++) {
        char *text = NULL;

        status = read_in(files->data_dir, AUTO_CONF, &text, NULL, err);
        if (status == STATUS_OK || (status == STATUS_NOT_FOUND && closed)) {
            const uint64_t seen = files_shared_sum(text);

            status = put_auto_conf(
                files, i < AUTO_TRIES ? &seen : NULL, text != NULL ? text : "", closed, err);
        }
        free(text);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status files_close(const struct files *files, bool closed, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = write_auto_conf(files, closed, err);
    files_act_end(files);
    return status;
}

static enum status remove_in(const char *dir, const char *name, struct err *err)
{
    char path[FILES_PATH_SIZE];
    const enum status status = files_path(path, dir, name, err);

    return status != STATUS_OK ? status : file_remove(path, err);
}

static enum status write_signal(
    const struct files *files, enum files_signal signal, struct err *err)
{
    enum status status = STATUS_OK;

    switch (signal) {
    case FILES_SIGNAL_NONE:
        status = remove_in(files->data_dir, "standby.signal", err);
        break;
    case FILES_SIGNAL_STANDBY:
        status = write_in(files->data_dir, "standby.signal", FILES_STANDBY_TEXT, err);
        break;
    case FILES_SIGNAL_PRIMARY:
        status = write_in(files->data_dir, "standby.signal", FILES_PRIMARY_TEXT, err);
        break;
    }
    return status != STATUS_OK ? status : remove_in(files->data_dir, "recovery.signal", err);
}

enum status files_protect(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "standby.signal", err);

    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    if (!file_exists(path)) {
        status = write_in(files->data_dir, "standby.signal", FILES_PRIMARY_TEXT, err);
    }
    files_act_end(files);
    return status;
}

enum status files_open(const struct files *files, struct err *err)
{
    enum status status = STATUS_OK;

    files_act_begin(files);
    if (files_read_signal(files) == FILES_SIGNAL_PRIMARY) {
        status = write_signal(files, FILES_SIGNAL_NONE, err);
    }
    if (status == STATUS_OK) {
        status = write_auto_conf(files, false, err);
    }
    files_act_end(files);
    return status;
}

bool files_is_protected(const struct files *files)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return files_path(path, files->data_dir, "standby.signal", &err) == STATUS_OK &&
           file_exists(path);
}

enum status files_forget_wal_level(const struct files *files, struct err *err)
{
    char *text = NULL;
    enum status status;

    files_act_begin(files);
    status = read_in(files->data_dir, "postmaster.opts", &text, NULL, err);
    if (status == STATUS_OK) {
        opts_drop_wal_level(text);
        status = write_in(files->data_dir, "postmaster.opts", text, err);
    }
    files_act_end(files);
    free(text);
    return status;
}

/* The files that PostgreSQL reads for include_dir, in its order. */
static enum status add_included(const char *dir, struct text *out, struct err *err)
{
    struct dirent **entries = NULL;
    const int count = scandir(dir, &entries, NULL, alphasort);
    enum status status = count < 0 ? files_sys_err(err, "read directory", dir) : STATUS_OK;

    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        char *text = NULL;

        if (status == STATUS_OK && name[0] != '.' && text_ends_with(name, ".conf")) {
            status = read_in(dir, name, &text, NULL, err);
            text_addf(out, "\n# From %s/%s:\n%s\n", dir, name, status == STATUS_OK ? text : "");
        }
        free(text);
        free(entries[i]);
    }
    free(entries);
    return status;
}

/* Adds `text`, and behind each include_dir with a relative path the files of that directory. */
static enum status flatten(
    const struct files *files, const char *text, struct text *out, struct err *err)
{
    enum status status = STATUS_OK;

    while (text != NULL && status == STATUS_OK) {
        char name[FILES_PATH_SIZE];
        char dir[FILES_PATH_SIZE];
        struct text included;
        bool is_dir = false;
        const char *rest;

        text_init(&included, name, sizeof name);
        rest = conf_line_next_include(text, &included, &is_dir);
        text_add_bytes(out, text, rest == NULL ? strlen(text) : (size_t)(rest - text));
        if (rest != NULL && is_dir && name[0] != '/') {
            status = files_path(dir, files->config_dir, name, err);
            status = status == STATUS_OK ? add_included(dir, out, err) : status;
        }
        text = rest;
    }
    return text_overflowed(out) ? ERR(err, FULL, "they exceed 1 MB") : status;
}

/* A clone gets only the data directory, and Debian's conf.d lies outside of it. This server does
 * not need the copy, so a failure is only logged. */
static void write_flat_copy(const struct files *files, const struct names *names)
{
    char *base = NULL;
    struct err err;
    enum status status = read_in(files->config_dir, names->base, &base, NULL, &err);

    if (status == STATUS_OK && settings_has_value(base, "data_directory")) {
        char *flat = malloc(CONF_LIMIT_BYTES);
        struct text out;

        ASSERT(flat != NULL);
        text_init(&out, flat, CONF_LIMIT_BYTES);
        status = flatten(files, base, &out, &err);
        if (status != STATUS_OK ||
            write_in(files->data_dir, FLAT_BACKUP, flat, &err) != STATUS_OK) {
            log_warning(
                "a clone of this node may be missing the files in include_dir: %s", err.text);
        }
        free(flat);
    }
    free(base);
}

/* Copies that are there are of a start that came up: `all` replaces them. */
static enum status write_copies(
    const struct files *files, const struct names *names, bool all, struct err *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(names->copied) && status == STATUS_OK; i++) {
        char path[FILES_PATH_SIZE];
        char copy[112];

        (void)snprintf(copy, sizeof copy, "%s.backup", names->copied[i]);
        status = files_path(path, files->data_dir, copy, err);
        if (status == STATUS_OK && (all || !file_exists(path))) {
            status = copy_in(files->config_dir, names->copied[i], files->data_dir, copy, err);
            if (status == STATUS_OK && names->copied[i] == names->base) {
                write_flat_copy(files, names);
            }
        }
    }
    return status;
}

enum status files_keep_copies(const struct files *files, struct err *err)
{
    enum status status;
    struct names names;

    set_names(files, &names);
    files_act_begin(files);
    status = write_copies(files, &names, true, err);
    if (status == STATUS_OK) {
        status = copy_in(files->data_dir, AUTO_CONF, files->data_dir, AUTO_BACKUP, err);
    }
    files_act_end(files);
    return status;
}

/* Reads a file, and copies it without some of its lines. Both texts are for free(). */
static enum status read_and_strip(
    const struct files *files, const char *name, void (*strip)(const char *text, struct text *out),
    char **text, char **stripped, struct err *err)
{
    size_t length = 0;
    enum status status = read_in(files->data_dir, name, text, &length, err);
    struct text out;

    *stripped = status == STATUS_OK ? malloc(length + 1) : NULL;
    if (*stripped != NULL) {
        text_init(&out, *stripped, length + 1);
        strip(*text, &out);
    } else if (status == STATUS_OK) {
        status = ERR(err, FULL, "out of memory for \"%s\"", name);
    }
    return status;
}

/* Without the lines that are not the user's. */
static enum status read_auto(
    const struct files *files, const char *name, char **stripped, struct err *err)
{
    char *text = NULL;
    const enum status status =
        read_and_strip(files, name, settings_strip_auto, &text, stripped, err);

    free(text);
    return status;
}

/* TLS and the access rules are never taken back. The result is for free(). */
static char *with_access_of(const char *text, const char *now)
{
    const size_t size = strlen(text) + strlen(now) + 2;
    char *made = malloc(size);
    struct text out;

    ASSERT(made != NULL);
    text_init(&out, made, size);
    settings_take_back(text, now, &out);
    return made;
}

static enum status take_back(const struct files *files, bool *taken, struct err *err)
{
    char *same = NULL;
    char *back = NULL;
    char *now = NULL;
    char *before = NULL;
    enum status status = read_auto(files, AUTO_CONF, &now, err);

    if (status == STATUS_OK) {
        status = read_auto(files, AUTO_BACKUP, &before, err);
    }
    if (status == STATUS_OK) {
        same = with_access_of(now, now);
        back = with_access_of(before, now);
        *taken = !text_equal(same, back);
    }
    if (*taken) {
        status = write_in(files->data_dir, AUTO_REFUSED, now, err);
    }
    if (status == STATUS_OK && *taken) {
        status = put_auto_conf(files, NULL, back, true, err);
    }
    free(same);
    free(back);
    free(now);
    free(before);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status files_take_back_auto(const struct files *files, bool *taken, struct err *err)
{
    enum status status;

    *taken = false;
    files_act_begin(files);
    status = take_back(files, taken, err);
    files_act_end(files);
    return status;
}

enum status files_give_back_auto(const struct files *files, struct err *err)
{
    char *text = NULL;
    enum status status;

    files_act_begin(files);
    status = read_in(files->data_dir, AUTO_REFUSED, &text, NULL, err);
    if (status == STATUS_OK) {
        status = put_auto_conf(files, NULL, text, true, err);
    }
    if (status == STATUS_OK) {
        status = remove_in(files->data_dir, AUTO_REFUSED, err);
    }
    files_act_end(files);
    free(text);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status try_clean_auto(
    const struct files *files, void (*strip)(const char *file_text, struct text *out), bool is_last,
    bool *cleaned, struct err *err)
{
    char *text = NULL;
    char *stripped = NULL;
    enum status status;

    *cleaned = false;
    files_act_begin(files);
    status = read_and_strip(files, AUTO_CONF, strip, &text, &stripped, err);
    /* The line that closes the directory is ours, and is taken away elsewhere. */
    if (status == STATUS_OK && !settings_is_closed(text) && !text_equal(text, stripped)) {
        *cleaned = true;
        tell_removed(text, stripped);
        status =
            is_last ? write_in(files->data_dir, AUTO_CONF, stripped, err)
                    : replace_in(files->data_dir, AUTO_CONF, files_shared_sum(text), stripped, err);
    }
    files_act_end(files);
    free(text);
    free(stripped);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status clean_auto(
    const struct files *files, void (*strip)(const char *file_text, struct text *out),
    bool *cleaned, struct err *err)
{
    enum status status = STATUS_REFUSED;

    for (int i = 1; i <= AUTO_TRIES && status == STATUS_REFUSED; i++) {
        status = try_clean_auto(files, strip, i == AUTO_TRIES, cleaned, err);
    }
    return status;
}

enum status files_clean_auto(const struct files *files, bool *cleaned, struct err *err)
{
    return clean_auto(files, settings_strip_auto, cleaned, err);
}

enum status files_clean_auto_in_pause(const struct files *files, bool *cleaned, struct err *err)
{
    return clean_auto(files, settings_strip_recovery_ends, cleaned, err);
}

enum status files_take_libraries(const struct files *files, bool *taken, struct err *err)
{
    char *text = NULL;
    char *stripped = NULL;
    enum status status;

    *taken = false;
    files_act_begin(files);
    status = read_and_strip(files, AUTO_CONF, settings_strip_libraries, &text, &stripped, err);
    if (status == STATUS_OK && !text_equal(text, stripped)) {
        *taken = true;
        status = write_in(files->data_dir, AUTO_REFUSED, text, err);
    }
    if (status == STATUS_OK && *taken) {
        status = write_in(files->data_dir, AUTO_CONF, stripped, err);
    }
    files_act_end(files);
    free(text);
    free(stripped);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status comment_out(
    const char *path, const char *text, struct files_line line, struct err *err)
{
    const size_t size = strlen(text) + sizeof SETTINGS_COMMENTED;
    enum status status;
    struct stat info;
    struct text out;
    char *made;

    if (strlen(text) != line.file_bytes || stat(path, &info) == -1) {
        return ERR(err, REFUSED, "\"%s\" is being modified, or is not a text file", path);
    }
    made = malloc(size);
    if (made == NULL) {
        return ERR(err, FULL, "out of memory for \"%s\"", path);
    }
    text_init(&out, made, size);
    status =
        settings_comment_out(text, line.number, &out)
            ? files_shared_replace(path, files_shared_sum(text), made, info.st_mode & 07777, err)
            : ERR(err, REFUSED, "\"%s\" has no setting in line %u", path, line.number);
    free(made);
    return status;
}

enum status files_comment_out(
    const struct files *files, const char *path, struct files_line line, struct err *err)
{
    enum status status;
    char *text = NULL;
    char *real;

    files_act_begin(files);
    real = realpath(path, NULL); /* A link stays one. */
    status = real == NULL ? files_sys_err(err, "find", path)
                          : file_read_alloc(real, CONF_LIMIT_BYTES, &text, NULL, err);
    if (status == STATUS_OK) {
        ASSERT(text != NULL);
        status = comment_out(real, text, line, err);
    }
    files_act_end(files);
    free(text);
    free(real);
    return status;
}

enum status files_read_copy(const struct files *files, char **text, struct err *err)
{
    char name[112];
    enum status status;

    (void)snprintf(name, sizeof name, "%s.conf.backup", files->base_name);
    files_act_begin(files);
    status = read_in(files->data_dir, name, text, NULL, err);
    files_act_end(files);
    return status;
}

bool files_base_has_changed(const struct files *files)
{
    char name[112];
    char *before = NULL;
    char *now = NULL;
    struct names names;
    struct err err;
    bool differs;

    set_names(files, &names);
    (void)snprintf(name, sizeof name, "%s.backup", names.base);
    files_act_begin(files);
    differs = read_in(files->config_dir, names.base, &now, NULL, &err) == STATUS_OK &&
              read_in(files->data_dir, name, &before, NULL, &err) == STATUS_OK &&
              !text_equal(now, before);
    files_act_end(files);
    free(now);
    free(before);
    return differs;
}

void files_dir_of(const char *path, char dir[FILES_PATH_SIZE])
{
    char *slash;

    text_copy_cut(dir, FILES_PATH_SIZE, path);
    slash = strrchr(dir, '/');
    if (slash != NULL) {
        slash[slash == dir ? 1 : 0] = '\0';
    }
}

/*
 * True if a file outside of the data directory must be written as PostgreSQL's user. This is so if
 * the directory belongs to this user, because he could have made a link there. Otherwise root
 * writes the file, because that user cannot.
 */
static bool is_users_dir(const struct files *files, const char *path)
{
    char dir[FILES_PATH_SIZE];
    struct stat info;

    files_dir_of(path, dir);
    return stat(dir, &info) == 0 && info.st_uid == files->user.uid;
}

/*
 * In a directory like /tmp somebody else may have laid a pipe there, which nobody opens without
 * waiting. The client library ignores a file that others may read.
 */
static bool is_private(const struct files *files, const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISREG(info.st_mode) && (info.st_mode & 07777) == 0600 &&
           info.st_uid == files->user.uid;
}

enum status files_write_private(
    const struct files *files, const char *path, const char *text, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    enum status status = STATUS_OK;
    bool as_user;

    files_dir_of(path, dir);
    if (!file_exists(dir)) { /* Swept with the file, perhaps. */
        files_act_begin(files);
        status = file_make_dirs(dir, 0700, err);
        files_act_end(files);
    }
    if (status != STATUS_OK) {
        return status;
    }
    as_user = !files->change_user || is_users_dir(files, path);
    if (as_user) {
        files_act_begin(files);
    }
    status = is_private(files, path)
                 ? file_replace_if_changed(path, text, strlen(text), 0600, NULL, err)
                 : file_replace(path, text, strlen(text), 0600, err);
    if (as_user) {
        files_act_end(files);
    } else if (status == STATUS_OK && chown(path, files->user.uid, files->user.gid) == -1) {
        status = files_sys_err(err, "make PostgreSQL's user the owner of", path);
    }
    return status;
}

enum status files_remove_private(const struct files *files, const char *path, struct err *err)
{
    const bool as_user = !files->change_user || is_users_dir(files, path);
    enum status status;

    if (as_user) {
        files_act_begin(files);
    }
    status = file_remove(path, err);
    if (as_user) {
        files_act_end(files);
    }
    return status;
}

enum status files_make_private_dir(const struct files *files, const char *path, struct err *err)
{
    const bool as_user = !files->change_user || is_users_dir(files, path);
    enum status status = STATUS_OK;

    if (as_user) {
        files_act_begin(files);
    }
    if (mkdir(path, 0700) == -1) {
        status = files_sys_err(err, "create directory", path);
    }
    if (as_user) {
        files_act_end(files);
    } else if (status == STATUS_OK && lchown(path, files->user.uid, files->user.gid) == -1) {
        status = files_sys_err(err, "make PostgreSQL's user the owner of", path);
    }
    return status;
}

enum status files_remove_private_dir(const struct files *files, const char *path, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = file_remove_tree(path, err);
    files_act_end(files);
    /* The user can empty it, but perhaps not remove it from a directory of root. */
    return status != STATUS_OK && files->change_user && rmdir(path) == 0 ? STATUS_OK : status;
}

enum status files_choose_passfile(struct files *files, const char *own_dir, struct err *err)
{
    char dir[FILES_PATH_SIZE];
    struct text text;

    files_dir_of(files->data_dir, dir);
    text_init(&text, files->passfile_path, sizeof files->passfile_path);
    if (geteuid() != 0 && access(dir, W_OK | X_OK) == -1 && errno != ENOENT) {
        text_addf(&text, "%s/pgpass", own_dir);
    } else {
        text_addf(&text, "%s.pgpass", files->data_dir);
    }
    return text_overflowed(&text) ? ERR(err, INVALID, "a path is too long") : STATUS_OK;
}

enum status files_write_passfile(const struct files *files, const char *text, struct err *err)
{
    return files_write_private(files, files->passfile_path, text, err);
}

/* Settings may name a directory that nobody has made yet. */
static enum status make_config_dir(const struct files *files, struct err *err)
{
    return file_exists(files->config_dir) ? STATUS_OK
                                          : file_make_dirs(files->config_dir, 0700, err);
}

static bool rests(const struct files *files, const char *name, const struct hba_edit *edit)
{
    char path[FILES_PATH_SIZE];
    struct err err; /* The caller has read the file. */

    return edit == NULL || files_path(path, files->config_dir, name, &err) != STATUS_OK ||
           files_shared_rests(path, edit->rest_ms);
}

/*
 * Without the line that lets the daemon in, it would be locked out again. `lines` that are NULL
 * bring the user's own ones back, which were kept as `base` when the first others came. With
 * `edit`, the status is REFUSED if somebody is writing the file. `seen` may be NULL.
 */
static enum status write_access(
    const struct files *files, const char *name, const char *base, const char *lines,
    const struct hba_edit *edit, const uint64_t *seen, struct err *err)
{
    char *old = NULL;
    char *own = NULL;
    enum status status = read_in(files->config_dir, name, &old, NULL, err);
    const bool is_own = status == STATUS_OK && !settings_is_generated(hba_file_after_let_in(old));
    const uint64_t sum = seen != NULL ? *seen : files_shared_sum(old);

    if (lines != NULL && is_own) {
        status = rests(files, name, edit)
                     ? replace_base(files, base, hba_file_after_let_in(old), err)
                     : ERR(err, REFUSED, "%s is being written", name);
    } else if (lines == NULL && !is_own) {
        status = read_in(files->config_dir, base, &own, NULL, err);
        lines = own;
    } else {
        status = STATUS_OK;
    }
    if (old != NULL) {
        old[hba_file_after_let_in(old) - old] = '\0';
    }
    if (status == STATUS_OK && lines != NULL) {
        status = write_joined(
            files, name, edit != NULL ? &sum : NULL, old == NULL ? "" : old, lines, err);
    }
    free(old);
    free(own);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* No start or promotion waits for somebody who is writing the file. A later write follows. */
static enum status write_hba(
    const struct files *files, const struct files_settings *settings, const char *merged,
    struct err *err)
{
    struct hba_edit *edit = settings->hba_edit;
    enum status status = STATUS_OK;

    if (edit != NULL && edit->is_deferred) {
        return STATUS_OK;
    }
    if (edit != NULL && merged != NULL) {
        status = replace_in(files->config_dir, "pg_hba.conf", edit->seen, merged, err);
        edit->seen = status == STATUS_OK ? files_shared_sum(merged) : edit->seen;
    } else if (settings->hba != NULL || settings->own_hba) {
        status = write_access(
            files, "pg_hba.conf", HBA_BASE, settings->hba, edit,
            edit != NULL && settings->hba != NULL ? &edit->seen : NULL, err);
    }
    if (status == STATUS_REFUSED && edit != NULL) {
        edit->is_deferred = true;
        return STATUS_OK;
    }
    /* A clone may take this copy, so it has the edits of the present, not those of the last start.
     */
    return status == STATUS_OK && settings->hba != NULL
               ? copy_in(
                     files->config_dir, "pg_hba.conf", files->data_dir, "pg_hba.conf.backup", err)
               : status;
}

static enum status write_ident(
    const struct files *files, const struct files_settings *settings, struct err *err)
{
    struct hba_edit *edit = settings->hba_edit;
    const enum status status =
        write_access(files, "pg_ident.conf", IDENT_BASE, settings->ident, edit, NULL, err);

    if (status == STATUS_REFUSED && edit != NULL) {
        edit->is_ident_deferred = true;
        return STATUS_OK;
    }
    return status;
}

/* `merged_hba` is NULL, or takes the place of settings->hba. */
static enum status write_all(
    const struct files *files, const struct files_settings *settings, const char *merged_hba,
    struct err *err)
{
    enum status status = STATUS_OK;
    struct names names;

    set_names(files, &names);
    if (settings->conf != NULL) {
        status = keep_base(files, &names, settings->custom_conf != NULL, err);
        if (status == STATUS_OK && settings->custom_conf == NULL) {
            status = ensure_base(files, &names, err);
        }
        if (status == STATUS_OK) {
            status = write_in(files->config_dir, names.conf, settings->conf, err);
        }
    }
    if (status == STATUS_OK) {
        status = write_auto_conf(files, settings->closed, err);
    }
    if (status == STATUS_OK) {
        status = write_hba(files, settings, merged_hba, err);
    }
    if (status == STATUS_OK && (settings->ident != NULL || settings->own_ident)) {
        status = write_ident(files, settings, err);
    }
    /* The line that closes the directory was written before, so others cannot start a primary. */
    if (status == STATUS_OK && !settings->keep_signal) {
        status = write_signal(files, settings->signal, err);
    }
    return status != STATUS_OK ? status : write_copies(files, &names, false, err);
}

enum status files_write_dynamic_copy(const struct files *files, const char *json, struct err *err)
{
    char *old = NULL;
    enum status status;

    files_act_begin(files);
    status = read_in(files->data_dir, FILES_DYNAMIC_NAME, &old, NULL, err);
    if (status == STATUS_OK && !text_ends_with(old, "\n")) {
        status = write_in(files->data_dir, FILES_DYNAMIC_NAME ".patroni", old, err);
    }
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = write_in(files->data_dir, FILES_DYNAMIC_NAME, json, err);
    }
    files_act_end(files);
    free(old);
    return status;
}

/* The result is for free(). A failure here must not hold up a failover. */
static char *merge_edited_hba(const struct files *files, const struct files_settings *settings)
{
    char *merged = NULL;
    struct err err;

    if (settings->hba != NULL && settings->hba_edit != NULL &&
        hba_edits_merge(files, settings->hba, settings->hba_edit, &merged, &err) != STATUS_OK) {
        log_error(
            "could not keep %s of pg_hba.conf: %s", merged == NULL ? "the edits" : "a copy",
            err.text);
    }
    return merged;
}

enum status files_write_settings(
    const struct files *files, const struct files_settings *settings, struct err *err)
{
    enum status status = STATUS_OK;
    char *merged_hba;

    if (settings->passfile != NULL) {
        status = files_write_passfile(files, settings->passfile, err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    merged_hba = merge_edited_hba(files, settings);
    files_act_begin(files);
    status = make_config_dir(files, err);
    if (status == STATUS_OK) {
        status = files_open_to_group(files, err);
    }
    if (status == STATUS_OK) {
        status = write_all(files, settings, merged_hba, err);
    }
    if (status == STATUS_FULL && files_use_reserve(files)) {
        status = write_all(files, settings, merged_hba, err);
    }
    files_act_end(files);
    free(merged_hba);
    if (status == STATUS_OK && settings->own_hba && settings->hba_edit != NULL &&
        !settings->hba_edit->is_deferred) {
        hba_own_update(files, settings->hba_edit);
    }
    return status;
}

/*
 * The copy of another node's file. If that node has its files outside of its data directory, as in
 * Debian, they name directories that are not ours, or not here.
 */
static enum status restore_in(
    const struct files *files, const char *backup, const char *name, struct err *err)
{
    char *text = NULL;
    char *made;
    size_t length = 0;
    enum status status = read_in(files->data_dir, backup, &text, &length, err);
    struct text out;

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    made = malloc(length + 1);
    if (made == NULL) {
        free(text);
        return ERR(err, FULL, "out of memory for \"%s\"", name);
    }
    text_init(&out, made, length + 1);
    if (settings_has_value(text, "data_directory")) {
        settings_strip_places(text, &out);
    } else {
        text_add(&out, text);
    }
    status = write_in(files->config_dir, name, made, err);
    free(made);
    free(text);
    return status;
}

/* A source that has its files in its data directory may have inherited such a copy. */
static bool has_flat_copy(const struct files *files, const char *base_backup)
{
    char path[FILES_PATH_SIZE];
    char *text = NULL;
    struct err err; /* restore_in() meets the same error. */
    const bool has = read_in(files->data_dir, base_backup, &text, NULL, &err) == STATUS_OK &&
                     settings_has_value(text, "data_directory") &&
                     files_path(path, files->data_dir, FLAT_BACKUP, &err) == STATUS_OK &&
                     file_exists(path);

    free(text);
    return has;
}

/* Replaces a pg_hba.conf that is of no use for a primary, if the source has brought a better one.
 */
static enum status take_better_hba(const struct files *files, const char *user, struct err *err)
{
    char *own = NULL;
    char *better = NULL;
    enum status status = read_in(files->config_dir, "pg_hba.conf", &own, NULL, err);

    if (status == STATUS_OK) {
        status = read_in(files->data_dir, "pg_hba.conf.backup", &better, NULL, err);
    }
    if (status == STATUS_OK && hba_ask_file(own, user, NULL) == HBA_REFUSED &&
        hba_ask_file(better, user, NULL) != HBA_REFUSED) {
        log_info(
            "%s/pg_hba.conf allows no replication connections, so it is replaced by the primary's; "
            "the old file is saved as " HBA_BEFORE,
            files->config_dir);
        status = write_in(files->config_dir, HBA_BEFORE, own, err);
        if (status == STATUS_OK) {
            status = write_in(files->config_dir, "pg_hba.conf", better, err);
        }
    }
    free(own);
    free(better);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status files_restore_backups(const struct files *files, const char *user, struct err *err)
{
    enum status status;
    struct names names;

    set_names(files, &names);
    files_act_begin(files);
    status = make_config_dir(files, err);
    if (status == STATUS_OK && user != NULL && !text_equal(files->config_dir, files->data_dir)) {
        status = take_better_hba(files, user, err);
    }
    /* What is missing in the configuration directory comes from the copy. */
    for (size_t i = 0; i < ARRAY_SIZE(names.copied) && status == STATUS_OK; i++) {
        char path[FILES_PATH_SIZE];
        char backup[112];

        (void)snprintf(backup, sizeof backup, "%s.backup", names.copied[i]);
        status = files_path(path, files->config_dir, names.copied[i], err);
        if (status == STATUS_OK && !file_exists(path)) {
            const bool is_flat = names.copied[i] == names.base && has_flat_copy(files, backup);

            status = restore_in(files, is_flat ? FLAT_BACKUP : backup, names.copied[i], err);
        }
    }
    files_act_end(files);
    return status;
}

static enum status prepend(
    const struct files *files, const char *name, const char *lines, struct err *err)
{
    char *text = NULL;
    enum status status;

    files_act_begin(files);
    status = make_config_dir(files, err);
    if (status == STATUS_OK) {
        status = read_in(files->config_dir, name, &text, NULL, err);
    }
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = write_joined(files, name, NULL, lines, text == NULL ? "" : text, err);
    }
    files_act_end(files);
    free(text);
    return status;
}

enum status files_prepend_hba(const struct files *files, const char *lines, struct err *err)
{
    return prepend(files, "pg_hba.conf", lines, err);
}

/* `text` is for free(). A missing file counts as an empty one. */
static enum status read_hba(const struct files *files, char **text, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = read_in(files->config_dir, "pg_hba.conf", text, NULL, err);
    files_act_end(files);
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    *text = strdup("");
    return *text != NULL ? STATUS_OK : ERR(err, FULL, "out of memory for pg_hba.conf");
}

static enum status write_inherited_hba(
    const struct files *files, const struct hba_heir *heir, const char *source, struct err *err)
{
    char *joined = malloc(CONF_LIMIT_BYTES);
    enum status status;
    struct text text;

    if (joined == NULL) {
        return ERR(err, FULL, "out of memory for pg_hba.conf");
    }
    text_init(&text, joined, CONF_LIMIT_BYTES);
    hba_inherit(heir, source, hba_read_major(files), &text);
    if (text_overflowed(&text)) {
        free(joined);
        return ERR(
            err, FULL,
            "bootstrap.pg_hba and %s/pg_hba.conf together exceed %zu bytes; put the rules that "
            "this cluster needs in postgresql.pg_hba",
            files->config_dir, CONF_LIMIT_BYTES);
    }
    files_act_begin(files);
    status = write_in(files->config_dir, "pg_hba.conf", joined, err);
    files_act_end(files);
    free(joined);
    return status;
}

enum status files_inherit_access(
    const struct files *files, const struct hba_heir *heir, struct err *err)
{
    static const char head[] = "# The lines below have come from another cluster.";
    char *source = NULL;
    enum status status = read_hba(files, &source, err);

    /* A file outside the data directory is still there from this node's last clone. */
    if (status != STATUS_OK || text_starts_with(hba_file_after_let_in(source), heir->head)) {
        free(source);
        return status;
    }
    status = prepend(files, "pg_ident.conf", head, err);
    if (status == STATUS_OK) {
        status = write_inherited_hba(files, heir, source, err);
    }
    free(source);
    return status;
}

enum status files_extend_restored_hba(
    const struct files *files, const struct hba_heir *heir, struct err *err)
{
    char *source = NULL;
    enum status status = read_hba(files, &source, err);

    if (status != STATUS_OK) {
        return status;
    }
    if (hba_has_reject(source, hba_read_major(files))) {
        status = write_inherited_hba(files, heir, source, err);
    } else {
        status = files_prepend_hba(files, heir->lines, err);
    }
    free(source);
    return status;
}

enum status files_let_in(
    const struct files *files, const char *name, const char *line, struct err *err)
{
    char own[1024];
    char *text = NULL;
    enum status status;
    struct text head;

    text_init(&head, own, sizeof own);
    text_addf(&head, HBA_LET_IN_MARK "%s\n", line);
    if (text_overflowed(&head)) {
        return ERR(err, FULL, "the line for \"%s\" is too long", name);
    }
    files_act_begin(files);
    status = read_in(files->config_dir, name, &text, NULL, err);
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        const uint64_t seen = files_shared_sum(text);

        status = write_joined(
            files, name, &seen, own, text == NULL ? "" : hba_file_after_let_in(text), err);
    }
    files_act_end(files);
    free(text);
    return status;
}
