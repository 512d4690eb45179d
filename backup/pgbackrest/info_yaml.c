/*
 * The parser for YAML reads JSON too, and keeps the digits of a number. Jansson would refuse a
 * system identifier from 2038 on, which needs all 64 bits.
 */
#include "backup/pgbackrest/info_yaml.h"

#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/output.h"
#include "base/assert.h"
#include "base/text.h"
#include "conf/tree_yaml.h"
#include "pgfiles/position.h"

#define TREE_BYTES_PER_BYTE 24
#define TREE_BYTES_LEAST    4096
#define NOTED               "annotation."

/* Of status.code. */
#define CODE_OK             0
#define CODE_NO_STANZA      1
#define CODE_NO_BACKUP      2
#define CODE_NO_STANZA_DATA 3

static const char *text_at(const struct node *node, const char *path)
{
    const char *text = node == NULL ? NULL : node_text(tree_get(node, path));

    return text == NULL ? "" : text;
}

static uint64_t number_at(const struct node *node, const char *path)
{
    return strtoull(text_at(node, path), NULL, 10);
}

static uint64_t lsn_at(const struct node *node, const char *path)
{
    uint64_t lsn = 0;

    return pg_lsn_parse(text_at(node, path), &lsn) ? lsn : 0;
}

static const struct node *first_of(const struct node *node, const char *key)
{
    const struct node *list = tree_child(node, key);

    return list == NULL ? NULL : list->first;
}

/* `id` 0 stands for the newest one. NULL: there is none. */
static const struct node *find_database(const struct node *stanza, uint64_t id)
{
    const struct node *found = NULL;

    for (const struct node *at = first_of(stanza, "db"); at != NULL; at = at->next) {
        if (id == 0 ? number_at(at, "id") > number_at(found, "id") : number_at(at, "id") == id) {
            found = at;
        }
    }
    return found;
}

static bool read_item(const struct node *stanza, const struct node *node, struct backups_item *item)
{
    const struct node *database = find_database(stanza, number_at(node, "database.id"));
    char timeline[9];

    text_copy_cut(timeline, sizeof timeline, text_at(node, "archive.start"));
    *item = (struct backups_item){
        .is_full = text_equal(text_at(node, "type"), "full"),
        .is_current = database == find_database(stanza, 0),
        .system_id = number_at(database, "system-id"),
        .major = (uint32_t)number_at(database, "version"),
        .start_wall_ms = number_at(node, "timestamp.start") * 1000,
        .stop_wall_ms = number_at(node, "timestamp.stop") * 1000,
        .timeline = (uint32_t)strtoul(timeline, NULL, 16),
        .start_lsn = lsn_at(node, "lsn.start"),
        .stop_lsn = lsn_at(node, "lsn.stop"),
        .bytes = number_at(node, "info.size"),
        .stored_bytes = number_at(node, "info.repository.delta"),
        .has_bad_pages = text_equal(text_at(node, "error"), "true"),
        .cluster = (uint32_t)strtoul(text_at(node, NOTED BACKUPS_CLUSTER), NULL, 16),
        .is_repair = text_equal(text_at(node, NOTED BACKUPS_REASON), "repair"),
        .follows_gap = text_equal(text_at(node, NOTED BACKUPS_REASON), "gap"),
        .is_scheduled = text_equal(text_at(node, NOTED BACKUPS_REASON), "schedule"),
        .tablespace_wall_ms = number_at(node, NOTED BACKUPS_TABLESPACE),
    };
    text_copy_cut(item->node, sizeof item->node, text_at(node, NOTED BACKUPS_NODE));
    text_copy_cut(item->start_segment, sizeof item->start_segment, text_at(node, "archive.start"));
    text_copy_cut(item->stop_segment, sizeof item->stop_segment, text_at(node, "archive.stop"));
    return text_copy(item->label, sizeof item->label, text_at(node, "label")) &&
           item->label[0] != '\0' && item->stop_wall_ms != 0;
}

static void read_databases(const struct node *stanza, struct backups *backups)
{
    const struct node *current = find_database(stanza, 0);
    const uint64_t id = number_at(current, "id");

    backups->system_id = number_at(current, "system-id");
    backups->major = (uint32_t)number_at(current, "version");
    for (uint64_t i = 0; i < BACKUPS_HISTORY_MAX && i + 1 < id; i++) {
        backups->former_ids[i] = number_at(find_database(stanza, id - 1 - i), "system-id");
    }
    for (const struct node *at = first_of(stanza, "archive"); at != NULL; at = at->next) {
        if (number_at(at, "database.id") == id) {
            text_copy_cut(backups->archive_max, sizeof backups->archive_max, text_at(at, "max"));
            text_copy_cut(backups->archive_id, sizeof backups->archive_id, text_at(at, "id"));
        }
    }
}

static enum status refuse_form(struct err *err)
{
    return ERR(err, INVALID, "this version cannot parse the output of `pgbackrest info`");
}

static enum status read_backups(const struct node *stanza, struct backups *backups, struct err *err)
{
    const struct node *list = tree_child(stanza, "backup");

    read_databases(stanza, backups);
    if (list == NULL || backups->system_id == 0) {
        return refuse_form(err);
    }
    backups->has_stanza = true;
    backups->items = calloc(list->count + 1, sizeof *backups->items);
    ASSERT(backups->items != NULL);
    for (const struct node *at = list->first; at != NULL; at = at->next) {
        if (!read_item(stanza, at, &backups->items[backups->count++])) {
            backups_free(backups);
            return refuse_form(err);
        }
        if (backups->items[backups->count - 1].is_current) {
            backups_note_read(&backups->verified, text_at(at, NOTED BACKUPS_VERIFIED));
            backups_note_read(&backups->damage, text_at(at, NOTED BACKUPS_DAMAGE));
        }
    }
    backups_set_segment_bytes(backups, backups_find_segment_bytes(backups));
    backups_mark_broken(backups);
    return STATUS_OK;
}

static enum status read_stanza(const struct node *stanza, struct backups *backups, struct err *err)
{
    const char *why = text_at(first_of(stanza, "repo"), "status.message");

    if (text_at(stanza, "status.code")[0] == '\0') {
        return refuse_form(err);
    }
    backups->is_locked = text_equal(text_at(stanza, "status.lock.backup.held"), "true");
    backups->is_encrypted = text_starts_with(text_at(stanza, "cipher"), "aes-");
    switch (number_at(stanza, "status.code")) {
    case CODE_NO_STANZA:
    case CODE_NO_STANZA_DATA:
        return STATUS_OK;
    case CODE_OK:
    case CODE_NO_BACKUP:
        return read_backups(stanza, backups, err);
    default:
        why = why[0] != '\0' ? why : text_at(stanza, "status.message");
        /* A line that ends with a colon has its cause in the next one. After an error of HTTP only
         * the request follows. */
        while (strstr(why, ":\n") == why + strcspn(why, "\n") - 1 &&
               !text_starts_with(why + strcspn(why, "\n"), "\n***")) {
            why += strcspn(why, "\n") + 1;
        }
        return ERR(err, IO, "%.*s", (int)text_line_length(why), why);
    }
}

/* A wrong passphrase gives random bytes. pgBackRest quotes them, so its answer is no valid JSON. */
static bool is_undeciphered(const char *answer)
{
    if (strstr(answer, "\"cipher\":\"aes-") == NULL) {
        return false;
    }
    return strstr(answer, "\"[FormatError] unable to load info file") != NULL ||
           strstr(answer, "\\nCryptoError: unable to flush") != NULL;
}

/* Without a cipher pgBackRest quotes the encrypted file, which begins as those of OpenSSL do. */
static bool lacks_cipher(const char *answer)
{
    return strstr(answer, "at line 1: Salted__") != NULL;
}

static unsigned find_repository(const char *answer)
{
    static const char label[] = "\"key\":";
    const char *key = strstr(answer, label);

    return key == NULL ? 1 : (unsigned)strtoul(key + strlen(label), NULL, 10);
}

enum status backups_parse(const char *output, size_t size, struct backups *backups, struct err *err)
{
    const size_t tree_bytes = TREE_BYTES_LEAST + size * TREE_BYTES_PER_BYTE;
    const char *answer = backups_skip_warnings(output);
    struct node *root = NULL;
    struct tree tree;
    enum status status;
    void *memory;

    *backups = (struct backups){.has_stanza = false};
    if (size >= BACKUPS_JSON_MAX) {
        return ERR(err, FULL, "the stanza has too many backups to list them; let old ones expire");
    }
    if (is_undeciphered(answer)) {
        return ERR(
            err, IO,
            "backup.info cannot be decrypted; set repo%u-cipher-pass in pgbackrest.conf to the "
            "passphrase with which the stanza was created",
            find_repository(answer));
    }
    if (lacks_cipher(answer)) {
        return ERR(
            err, IO,
            "the backups are encrypted, but pgbackrest.conf here has no passphrase; copy "
            "repo%u-cipher-type and repo%u-cipher-pass from another node",
            find_repository(answer), find_repository(answer));
    }
    size -= (size_t)(answer - output);
    memory = malloc(tree_bytes);
    ASSERT(memory != NULL);
    tree_init(&tree, memory, tree_bytes);
    status = tree_yaml_parse(&tree, answer, size, NULL, &root, err) == STATUS_OK &&
                     root->kind == NODE_LIST && root->count == 1
                 ? read_stanza(root->first, backups, err)
                 : refuse_form(err);
    free(memory);
    return status;
}

void backups_free(struct backups *backups)
{
    free(backups->items);
    backups->items = NULL;
    backups->count = 0;
}
