#include "pgctl/datadir/hba_names_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/file_sys.h"
#include "base/hosts_sys.h"
#include "conf/hba_file.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_shared_sys.h"
#include "pgctl/format/settings.h"
#include "pgfiles/hba_rule.h"

#define FILE_BYTES ((size_t)1 << 20)

#define SPACES     " \t"
#define NAME_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

/* A line whose name cannot be looked up now. */
struct stale_line {
    int head_bytes;   /* What stands before the name. */
    const char *tail; /* What stands behind it. */
    struct hosts_found found;
};

static bool needs_name_server(const char *name)
{
    return name[0] != '.' && !text_equal(name, "localhost") && hosts_is_name(name);
}

/*
 * A name that the name server denies stays, so that it lets nobody in. So does a name in quotes, or
 * in an item that is not exactly one line.
 */
static bool find_stale(const char *line, struct stale_line *stale)
{
    const struct hba_rule rule = hba_rule_of(line, HBA_MAJOR_UNKNOWN);
    const char *address = rule.address.host.text;
    const size_t length = rule.address.host.length;
    char name[HOSTS_NAME_SIZE];

    if (!hba_rule_is_for_tcp(&rule) || hba_is_quoted(rule.type_field) ||
        rule.address.origin != HBA_ORIGIN_NAME || strchr(line, '\n') != NULL ||
        text_ends_with(line, "\\") || length >= sizeof name ||
        strspn(address, NAME_BYTES) != length || strspn(&address[length], SPACES) == 0) {
        return false;
    }
    hba_join(rule.address.host, name);
    if (!needs_name_server(name)) {
        return false;
    }
    stale->head_bytes = (int)(address - line);
    stale->tail = &address[length];
    hosts_peek(name, &stale->found);
    return stale->found.count > 0 && stale->found.is_stale && !stale->found.is_denied;
}

static void add_line(const char *line, struct text *out)
{
    struct stale_line stale;

    if (!find_stale(line, &stale)) {
        text_addf(out, "%s\n", line);
        return;
    }
    text_addf(out, HBA_ORIGINAL_MARK "%s\n", line);
    for (uint32_t i = 0; i < stale.found.count; i++) {
        const char *address = stale.found.addresses[i];

        text_addf(
            out, "%.*s%s/%s%s" HBA_ADDRESS_MARK "\n", stale.head_bytes, line, address,
            strchr(address, ':') == NULL ? "32" : "128", stale.tail);
    }
}

void hba_names_add_lines(const struct node *lines, struct text *out)
{
    for (const struct node *at = lines->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL) {
            add_line(node_text(at), out);
        }
    }
}

uint64_t hba_names_fingerprint(const struct node *lines)
{
    uint64_t sum = 0;

    for (const struct node *at = lines == NULL ? NULL : lines->first; at != NULL; at = at->next) {
        struct stale_line stale = {.tail = NULL};
        const bool is_stale = node_text(at) != NULL && find_stale(node_text(at), &stale);

        /* The file may have been written during a failure that was over before this call. */
        sum += stale.found.count > 0 ? stale.found.stale_count : 0;
        for (uint32_t i = 0; is_stale && i < stale.found.count; i++) {
            sum += hash64(HASH64_SEED, stale.found.addresses[i], strlen(stale.found.addresses[i]));
        }
    }
    return sum;
}

void hba_names_renew(char *old, struct text *out)
{
    for (char *line = old, *next; *line != '\0'; line = next) {
        char *end = &line[strcspn(line, "\n")];

        next = *end == '\0' ? end : &end[1];
        *end = '\0';
        if (text_starts_with(line, HBA_ORIGINAL_MARK)) {
            add_line(&line[strlen(HBA_ORIGINAL_MARK)], out);
        } else if (!text_ends_with(line, HBA_ADDRESS_MARK)) {
            add_line(line, out);
        }
    }
}

static enum status write_renewed(
    const struct files *files, const char *path, char *old, struct err *err)
{
    const uint64_t seen = files_shared_sum(old);
    char *made = malloc(FILE_BYTES);
    enum status status;
    struct text text;

    ASSERT(made != NULL);
    text_init(&text, made, FILE_BYTES);
    hba_names_renew(old, &text);
    files_act_begin(files);
    status = text_overflowed(&text)
                 ? ERR(err, FULL, "file \"%s\" would become too long", path)
                 : files_shared_replace(path, seen, made, files_mode_at(path), err);
    files_act_end(files);
    free(made);
    return status;
}

enum status hba_names_renew_file(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *old = NULL;
    enum status status = files_path(path, files->config_dir, "pg_hba.conf", err);

    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    status = file_read_alloc(path, FILE_BYTES, &old, NULL, err);
    files_act_end(files);
    if (status == STATUS_OK && strstr(old, SETTINGS_BANNER) != NULL) {
        status = write_renewed(files, path, old, err);
    } else if (status == STATUS_OK) {
        status = ERR(err, REFUSED, "\"%s\" was not generated", path);
    }
    free(old);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
