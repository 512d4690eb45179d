/*
 * What `setup --from-server` and its undo change in /etc/postgresql.
 *
 * The server no longer reads these files, but Debian's tools do. If the files name an
 * external_pid_file that is missing, the tools call the server "down", and pg_dropcluster deletes
 * its data. Without that parameter they try the server's socket, so it is commented out.
 *
 * To let the server write that file would not be enough: systemd removes it whenever something
 * tries to start Debian's unit, as the timer pg_dump@ does.
 *
 * Each original waits under another name, so it keeps its owner, and a link keeps its target.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/member.h"
#include "cli/setup/from_server_impl.h"
#include "pgctl/format/settings.h"
#include "pgfiles/conf_line.h"

/* The undo of a later release looks for these three texts, so they must not change. */
#define BANNER                                                                        \
    "# This file is unused, because " PRODUCT_NAME " runs the server. Use: " CTL_NAME \
    " edit-config\n"
#define SWITCHED_OFF "# Off, so that pg_lsclusters sees the server of " PRODUCT_NAME ": "
#define ADDED_BELOW  "# " PRODUCT_NAME " has added the next line, for Debian's tools.\n"

static const char *path_of(const struct server *server, const char *name)
{
    return server_print(server->ctl, SERVER_DEBIAN "%s/%s", server_former(server, "debian"), name);
}

/* --- start.conf: neither a boot nor a package starts a server that it disables --- */

enum status server_debian_disable(const struct server *server, struct err *err)
{
    static const char by_default[] = "auto\n";
    static const char disabled[] = "disabled # " PRODUCT_NAME " starts it.\n";
    const char *path = path_of(server, "start.conf");
    const char *original = path_of(server, "start.conf" SERVER_ASIDE);

    if (!server_is_debians(server)) {
        return STATUS_OK;
    }
    if (!file_exists(original) && file_rename(path, original, err) != STATUS_OK) {
        return err->status;
    }
    /* If there was no such file, the undo still needs one to put back. */
    if (!file_exists(original) &&
        file_replace(original, by_default, strlen(by_default), 0644, err) != STATUS_OK) {
        return err->status;
    }
    return file_replace(path, disabled, strlen(disabled), 0644, err);
}

enum status server_debian_enable(const struct server *server, struct err *err)
{
    if (!server_is_debians(server)) {
        return STATUS_OK;
    }
    return file_rename(
        path_of(server, "start.conf" SERVER_ASIDE), path_of(server, "start.conf"), err);
}

/* --- The text of an unused file --- */

static const char *next_line(const char *line)
{
    const char *end = line + strcspn(line, "\n");

    return *end == '\n' ? end + 1 : end;
}

static void add_parameter(struct text *out, const char *name, const char *value)
{
    if (value[0] != '\0') {
        text_add(out, ADDED_BELOW);
        settings_add(out, name, value);
    }
}

static void add_marked(
    const struct server *server, const char *path, const char *text, struct text *out)
{
    static const char sockets[] = "unix_socket_directories";
    struct conf_reader reader = conf_line_begin(text);
    struct conf_line line;

    text_add(out, BANNER);
    while (conf_line_next(&reader, &line)) {
        if (conf_line_has_name(&line, "external_pid_file")) {
            text_add(out, SWITCHED_OFF);
        }
        text_add_bytes(out, line.span.text, strcspn(line.span.text, "\n"));
        text_add(out, "\n");
    }
    /* ALTER SYSTEM may have chosen the socket, and its file is put aside. */
    if (text_equal(path, path_of(server, "postgresql.conf"))) {
        add_parameter(out, "port", member_field(server->facts, "port"));
        add_parameter(out, sockets, member_field(tree_get(server->facts, "parameters"), sockets));
    }
}

static void add_unmarked(const char *text, struct text *out)
{
    for (const char *line = text; *line != '\0'; line = next_line(line)) {
        if (text_starts_with(line, SWITCHED_OFF)) {
            line += strlen(SWITCHED_OFF);
        }
        if (text_starts_with(line, ADDED_BELOW)) {
            line = next_line(line);
        } else if (!text_starts_with(line, BANNER)) {
            text_add_bytes(out, line, (size_t)(next_line(line) - line));
        }
    }
}

/* --- One unused file --- */

static enum status write_like(
    const char *path, const char *like, const struct text *text, struct err *err)
{
    struct stat info;

    if (text_overflowed(text)) {
        return ERR(err, FULL, "\"%s\" would become too large", path);
    }
    if (stat(like, &info) != 0) {
        return ERR(err, IO, "could not read \"%s\": %s", like, strerror(errno));
    }
    return file_replace(path, text->data, text->length, info.st_mode & 0666, err);
}

static enum status mark(const struct server *server, const char *path, struct err *err)
{
    const char *original = DIRS_PATH("%s" SERVER_ASIDE, path);
    /* After a crash between the two last calls, only the original is there. */
    const char *source = file_exists(path) ? path : original;
    struct text marked = server->ctl->text;
    const char *text;

    /* The server has not used a file that it cannot read. One among the data is the daemon's. */
    if (access(source, R_OK) != 0 || dirs_lies_in(source, server->dir)) {
        return STATUS_OK;
    }
    if (server_read_text(server->ctl, source, &text, err) != STATUS_OK) {
        return err->status;
    }
    if (strstr(text, BANNER) != NULL) {
        return STATUS_OK;
    }
    add_marked(server, path, text, &marked);
    if (file_rename(path, original, err) != STATUS_OK) {
        return err->status;
    }
    return write_like(path, original, &marked, err);
}

static enum status unmark(const struct server *server, const char *path, struct err *err)
{
    const char *original = DIRS_PATH("%s" SERVER_ASIDE, path);
    struct text out = server->ctl->text;
    const char *before;
    const char *now;

    if (!file_exists(original)) {
        return STATUS_OK;
    }
    if (server_read_text(server->ctl, original, &before, err) != STATUS_OK ||
        server_read_text(server->ctl, path, &now, err) != STATUS_OK) {
        return err->status;
    }
    add_marked(server, path, before, &out);
    if (!file_exists(path) || text_equal(now, out.data)) {
        return file_rename(original, path, err);
    }
    (void)printf("%s was edited after setup, and those changes take effect now.\n", path);
    text_init(&out, out.data, out.size);
    add_unmarked(now, &out);
    if (!text_equal(now, out.data) && write_like(path, path, &out, err) != STATUS_OK) {
        return err->status;
    }
    return file_remove(original, err);
}

/* --- All unused files --- */

struct walk {
    const struct server *server;
    enum status (*change)(const struct server *server, const char *path, struct err *err);
};

static enum status change_included(
    const char *entry, const char *name, void *context, struct err *err)
{
    const struct walk *walk = context;
    size_t length = strlen(entry);

    if (text_ends_with(name, ".conf" SERVER_ASIDE)) {
        length -= strlen(SERVER_ASIDE);
    } else if (name[0] == '.' || !text_ends_with(name, ".conf")) {
        return STATUS_OK;
    }
    return walk->change(walk->server, DIRS_PATH("%.*s", (int)length, entry), err);
}

static enum status change_all(struct walk walk, struct err *err)
{
    static const char *const names[] = {
        "postgresql.conf", "pg_hba.conf", "pg_ident.conf", "environment"};
    const char *included = path_of(walk.server, "conf.d");

    if (!server_is_debians(walk.server)) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (walk.change(walk.server, path_of(walk.server, names[i]), err) != STATUS_OK) {
            return err->status;
        }
    }
    /* Other servers may share a folder that lies elsewhere, and one of root is not ours to change.
     */
    if (!dirs_lies_in(included, path_of(walk.server, ".")) || !file_is_writable(included)) {
        return STATUS_OK;
    }
    return dirs_each(included, change_included, &walk, err);
}

enum status server_debian_mark(const struct server *server, struct err *err)
{
    return change_all((struct walk){server, mark}, err);
}

enum status server_debian_unmark(const struct server *server, struct err *err)
{
    return change_all((struct walk){server, unmark}, err);
}
