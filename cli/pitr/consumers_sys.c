#include "cli/pitr/consumers_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "cli/output/visible.h"
#include "conf/load_sys.h"
#include "conf/tree_json.h"

#define STATEMENT_BYTES 1024 /* Without the slots. */

/* Without its slot a plain ENABLE fails, and the slot on the publisher stays for an undo. */
static void add_statement(const char *slots, struct text *sql)
{
    text_add(
        sql, "WITH off AS (UPDATE pg_subscription s SET subenabled = false, subslotname = NULL"
             " FROM pg_subscription was WHERE was.oid = s.oid AND was.subslotname IS NOT NULL");
    if (slots[0] != '\0') {
        text_add(sql, " AND was.subslotname::text = ANY (");
        sql_add_literal(sql, slots);
        text_add(sql, "::text[])");
    }
    text_add(
        sql, " RETURNING s.subname, s.subdbid, was.subslotname)"
             " SELECT format('%I in database %I, with the slot %s', subname, datname, subslotname)"
             " FROM off JOIN pg_database d ON d.oid = subdbid ORDER BY datname, subname");
}

enum status consumers_disable_subscriptions(
    const struct recovery *recovery, const char *database, const char *slots, struct err *err)
{
    const size_t size = STATEMENT_BYTES + 2 * strlen(slots);
    char *bytes = malloc(size);
    struct query *query;
    struct text text;
    enum status status;

    ASSERT(bytes != NULL);
    text_init(&text, bytes, size);
    add_statement(slots, &text);
    status = recovery_ask(recovery, database, bytes, &query, err);
    free(bytes);
    if (status == STATUS_OK && query_row_count(query) > 0) {
        (void)printf("These subscriptions are disabled and detached from their slots, because "
                     "their publishers do not resend changes:\n");
        for (uint32_t row = 0; row < query_row_count(query); row++) {
            char line[2048];

            text_init(&text, line, sizeof line);
            visible_add(&text, query_value(query, row, 0));
            (void)printf("    %s\n", line);
        }
        (void)printf("To continue, drop each subscription here and its slot on the publisher, "
                     "empty its tables, and subscribe again. Until then the slot retains WAL on "
                     "the publisher\n");
    }
    query_close(query);
    return status;
}

enum status consumers_read_config(
    struct tree *tree, const char *data_dir, struct node **config, struct err *err)
{
    const char *path = DIRS_PATH("%s/patroni.dynamic.json", data_dir);
    char *text = NULL;
    size_t length = 0;
    enum status status = file_read_alloc(path, CONF_FILE_BYTES, &text, &length, err);

    if (status == STATUS_OK) {
        status = tree_json_parse(tree, text, length, config, err);
    }
    free(text);
    return status == STATUS_OK && (*config)->kind != NODE_MAP
               ? ERR(err, INVALID, "\"%s\" does not contain a map", path)
               : status;
}

void consumers_add_configured(
    struct tree *tree, const struct node *config, struct slot_names *names)
{
    static struct conf_dynamic dynamic;
    struct problems problems; /* The daemons report these. */

    problems_init(&problems);
    conf_dynamic_read(&dynamic, tree, config, &problems);
    for (uint32_t i = 0; i < dynamic.permanent.count; i++) {
        const struct conf_slot *slot = &dynamic.permanent.items[i];

        if (slot->type == CONF_SLOT_LOGICAL &&
            (slot->cluster_type == NULL || text_equal_nocase(slot->cluster_type, "primary")) &&
            !slot_names_add(names, slot->name)) {
            (void)printf("Warning: the name of the slot \"%s\" cannot be blocked\n", slot->name);
        }
    }
}

void consumers_tell_blocked(const struct slot_names *names)
{
    if (names->count == 0) {
        return;
    }
    (void)printf("The names of these logical slots are blocked, so their consumers get an error "
                 "instead of wrong data:\n");
    for (uint32_t i = 0; i < names->count; i++) {
        (void)printf("    %s\n", names->items[i]);
    }
    (void)printf("To continue, stop each consumer, run SELECT pg_drop_replication_slot('NAME') on "
                 "the primary, and let the consumer copy the tables again\n");
}
