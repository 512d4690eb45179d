#include "cli/pgbouncer/hba_effects_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "cli/member.h"
#include "cli/output/visible.h"
#include "pgctl/pgbouncer/auth_hba.h"

struct telling {
    const struct node *logins; /* postgresql.authentication, or NULL. */
    const char *before;        /* The text of the file as it is now. */
    const struct pooler_reject *reject;
    bool is_old; /* `before` has that `reject` too. */
    struct text *out;
};

/* The lines of a node that has the role of this key. The caller frees the text. */
static char *make_file(const struct node *config, const char *key)
{
    const struct node *postgresql = tree_child(config, "postgresql");
    const struct node *first = member_first(postgresql, key);
    size_t size = 1;
    struct text text;
    char *file;

    first = first != NULL ? first : member_first(postgresql, "pg_hba");
    for (const struct node *at = first; at != NULL; at = at->next) {
        size += node_text(at) == NULL ? 0 : strlen(node_text(at)) + 1;
    }
    file = malloc(size);
    ASSERT(file != NULL);
    text_init(&text, file, size);
    for (const struct node *at = first; at != NULL; at = at->next) {
        if (node_text(at) != NULL) {
            text_addf(&text, "%s\n", node_text(at));
        }
    }
    return file;
}

static void find_rejects(const char *file, pooler_reject_visitor *visit, struct telling *telling)
{
    const char *superuser = node_text(tree_get(telling->logins, "superuser.username"));
    const struct pooler_hba source = {
        .file = file,
        .joins_lines = true,
        .owner = telling,
        .own_roles =
            {superuser != NULL ? superuser : "postgres",
                        node_text(tree_get(telling->logins, "replication.username")),
                        node_text(tree_get(telling->logins, "rewind.username"))},
    };

    pooler_hba_find_rejects(&source, visit);
}

static bool is_same(const struct hba_line *a, const struct hba_line *b)
{
    return a->span.length == b->span.length &&
           (a->span.length == 0 || memcmp(a->span.text, b->span.text, a->span.length) == 0);
}

static void compare(void *owner, const struct pooler_reject *old)
{
    struct telling *telling = owner;
    const struct pooler_reject *reject = telling->reject;

    if (is_same(&old->line, &reject->line) &&
        (reject->hidden.number == 0 || is_same(&old->hidden, &reject->hidden))) {
        telling->is_old = true;
    }
}

static void add_line(struct text *out, const struct hba_line *line)
{
    text_add(out, "\"");
    visible_add_bytes(out, line->span.text, line->span.length);
    text_add(out, "\"");
}

static void tell(void *owner, const struct pooler_reject *reject)
{
    struct telling *telling = owner;
    struct text *out = telling->out;

    telling->reject = reject;
    telling->is_old = false;
    find_rejects(telling->before, compare, telling);
    if (telling->is_old) {
        return;
    }
    if (reject->hidden.number == 0) {
        text_add(out, "PgBouncer will reject all clients that ");
        add_line(out, &reject->line);
        text_addf(out, " may match, because it does not support %s\n", reject->what);
        return;
    }
    text_add(out, "Warning: PgBouncer will reject clients that ");
    add_line(out, &reject->hidden);
    text_addf(out, " allows, because it does not support %s in ", reject->what);
    add_line(out, &reject->line);
    text_add(
        out, ". Rewrite that line with plain names and a numeric network, or move it below the "
             "other line if that allows no unwanted clients\n");
}

void pooling_tell_hba_effects(
    const struct node *before, const struct node *wanted, const struct node *own, struct text *out)
{
    const char *key =
        tree_child(wanted, "standby_cluster") != NULL ? "pg_hba_standby_leader" : "pg_hba_primary";
    char *old_file;
    char *new_file;

    if (member_first(wanted, "pgbouncer_nodes") == NULL) {
        return;
    }
    old_file = make_file(before, key);
    new_file = make_file(wanted, key);
    if (!text_equal(old_file, new_file)) {
        struct telling telling = {
            .logins = tree_child(own, "authentication"), .before = old_file, .out = out};

        find_rejects(new_file, tell, &telling);
    }
    free(new_file);
    free(old_file);
}
