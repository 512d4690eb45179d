#include "daemon/pgbouncer/auth_files_sys.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "pgctl/pgbouncer/auth_hba.h"
#include "pgctl/pgbouncer/auth_role_pq.h"

#define PATH_SIZE (PATH_MAX + 64)

/* These are the addresses that PostgreSQL takes for samenet and samehost. */
static enum status write_interfaces(const char *data_dir, struct text *text, struct err *err)
{
    struct ifaddrs *list;
    char path[PATH_SIZE];

    if (getifaddrs(&list) != 0) {
        return ERR(err, IO, "could not list the addresses of this machine: %s", strerror(errno));
    }
    for (const struct ifaddrs *at = list; at != NULL; at = at->ifa_next) {
        char printed[2][IP_TEXT_SIZE];
        struct ip address;
        struct ip mask;

        if (ip_of_socket_address(at->ifa_addr, &address) &&
            ip_of_socket_address(at->ifa_netmask, &mask)) {
            ip_print(&address, printed[0], IP_TEXT_SIZE);
            ip_print(&mask, printed[1], IP_TEXT_SIZE);
            if (printed[1][strspn(printed[1], "0.:")] == '\0') { /* It counts as a full mask. */
                text_addf(text, "%s/%d\n", printed[0], ip_is_v4(&address) ? 32 : 128);
            } else {
                text_addf(text, "%s %s\n", printed[0], printed[1]);
            }
        }
    }
    freeifaddrs(list);
    if (text_overflowed(text)) {
        return ERR(err, FULL, "this machine has too many addresses");
    }
    path_print(path, sizeof path, "%s/" POOLER_INTERFACES_FILE, data_dir);
    return file_replace_if_changed(path, text->data, text->length, 0644, NULL, err);
}

static void keep(struct pgbouncer_auth_files *files, const char *path, const struct text *text)
{
    bool has_changed = false;
    struct err err;

    if (file_replace_if_changed(path, text->data, text->length, 0600, &has_changed, &err) !=
        STATUS_OK) {
        files->err = err;
    }
    files->needs_reload = files->needs_reload || has_changed;
}

/* A node whose own server is down still follows the primary's rules, with the last password. */
static void keep_users(struct pgbouncer_auth_files *files, struct text *text)
{
    char path[PATH_SIZE];
    struct err err;

    path_print(path, sizeof path, "%s/" POOLER_USERS_FILE, files->directory);
    if (files->password[0] != '\0') {
        text_addf(text, POOLER_USERS_BEGIN "%s\"\n", files->password);
        keep(files, path, text);
    } else if (file_read(path, text->data, text->size, NULL, &err) != STATUS_OK) {
        files->err = err;
    } else if (text_starts_with(text->data, POOLER_USERS_BEGIN)) {
        text_copy_cut(
            files->password, sizeof files->password, &text->data[strlen(POOLER_USERS_BEGIN)]);
    }
}

/* PgBouncer does not read this file, so a change needs no RELOAD. */
static void keep_members(struct pgbouncer_auth_files *files)
{
    char path[PATH_SIZE];
    struct err err;

    path_print(path, sizeof path, "%s/" POOLER_MEMBERS_FILE, files->directory);
    if (files->members[0] != '\0' &&
        file_replace_if_changed(path, files->members, strlen(files->members), 0600, NULL, &err) !=
            STATUS_OK) {
        files->err = err;
    }
}

static void note_reject(void *owner, uint32_t line, const char *what)
{
    findings_add(owner, FINDING_POOLER_RULE_REJECTS, finding_number(line), what);
}

static void keep_hba(struct pgbouncer_auth_files *files, struct text *text)
{
    const struct pooler_hba source = {
        .file = files->hba,
        .joins_lines = files->joins_lines,
        .interfaces = files->interfaces,
        .own_address = files->own_address,
        .parse_ip = ip_parse,
        .rejects = note_reject,
        .owner = &files->rejects,
    };
    const size_t length = strlen(files->hba) / 2;
    char path[PATH_SIZE];

    for (size_t i = 0; i < length; i++) {
        const char digits[] = {files->hba[2 * i], files->hba[(2 * i) + 1], '\0'};

        files->hba[i] = (char)strtoul(digits, NULL, 16);
    }
    files->hba[length] = '\0';
    pooler_hba_translate(&source, text);
    path_print(path, sizeof path, "%s/" POOLER_HBA_FILE, files->directory);
    keep(files, path, text);
}

void pgbouncer_auth_write(struct pgbouncer_auth_files *files)
{
    char *bytes = malloc(POOLER_HBA_SIZE);
    struct text text;
    struct err err;

    ASSERT(bytes != NULL);
    text_init(&text, bytes, POOLER_HBA_SIZE);
    if (files->data_dir[0] != '\0' && write_interfaces(files->data_dir, &text, &err) != STATUS_OK) {
        files->interfaces_err = err;
    }
    if (files->directory[0] != '\0') {
        text_init(&text, bytes, POOLER_HBA_SIZE);
        keep_users(files, &text);
        keep_members(files);
        (void)port_file_is_closed(files->why_closed);
        (void)local_ini_find_heading(POOLER_LOCAL_INI, files->heading);
    }
    if (files->hba != NULL) {
        text_init(&text, bytes, POOLER_HBA_SIZE);
        keep_hba(files, &text);
    }
    free(bytes);
}
