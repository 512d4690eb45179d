#include "cli/check/check.h"

#include <string.h>

#include "base/assert.h"
#include "cli/member.h"
#include "cli/output/colour.h"

#define LINE_SIZE 2048

static const char *const states[] = {
    [CHECK_OK] = "ok",
    [CHECK_WARNING] = "warning",
    [CHECK_WRONG] = "wrong",
};

/* Advice for a machine, and what takes its place in a container. */
static const struct {
    const char *machine;
    const char *container;
} advice[] = {
    {"`journalctl -u pgbaton`",                               "`docker logs CONTAINER`"                           },
    {"`systemctl start pgbaton`",                             "`docker start CONTAINER`"                          },
    {"`systemctl restart pgbaton`",                           "`docker restart CONTAINER`"                        },
    {"`systemctl reload pgbaton`",                            "`pgbatonctl reload`"                               },
    {"`systemctl start pgbouncer`",                           "start the container of PgBouncer"                  },
    {"`apt install chrony`",                                  "on the host of the container, `apt install chrony`"},
    {"`modprobe softdog`",                                    "give the container the device with `--device /dev/watchdog`, after "
                           "this on its host: `modprobe softdog`"                       },
    {"`chown postgres /dev/watchdog`",
     "on the host of the container, with the number of its user: `chown postgres /dev/watchdog`"                  },
    {"a service with `Delegate=yes`, as the shipped one has",
     "a container that may write to its cgroup, as with deploy/container/suspension.yaml"                         },
    {"restart the service",                                   "restart the container"                             },
};

static void add_for_container(const char *line, struct text *out)
{
    while (*line != '\0') {
        size_t i = 0;

        while (i < ARRAY_SIZE(advice) && !text_starts_with(line, advice[i].machine)) {
            i++;
        }
        if (i < ARRAY_SIZE(advice)) {
            text_add(out, advice[i].container);
            line += strlen(advice[i].machine);
        } else {
            text_add_bytes(out, line++, 1);
        }
    }
}

void check_init(struct check *check, struct tree *tree)
{
    *check = (struct check){.tree = tree, .rows = tree_list(tree)};
}

static void put(struct check *check, struct node *row, const char *key, const char *text)
{
    if (text[0] != '\0') {
        tree_put(check->tree, row, key, tree_string(check->tree, text));
    }
}

void check_add(
    struct check *check, enum check_state state, const char *subject, const char *member,
    const char *format, ...)
{
    struct node *row = tree_map(check->tree);
    char line[LINE_SIZE];
    struct text text;
    va_list args;

    check->counts[state]++;
    if (row == NULL || check->rows == NULL) {
        return; /* The tree is full, and its user looks whether it is. */
    }
    text_init(&text, line, sizeof line);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
    text_flatten(line); /* Users choose the names of databases. */
    put(check, row, "State", states[state]);
    put(check, row, "Check", subject);
    put(check, row, "Member", member);
    put(check, row, "Text", line);
    tree_append(check->rows, row);
}

void check_help(struct check *check, const char *format, ...)
{
    char line[LINE_SIZE];
    char other[LINE_SIZE];
    struct text text;
    va_list args;

    if (check->rows == NULL || check->rows->last == NULL) {
        return;
    }
    text_init(&text, line, sizeof line);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
    text_init(&text, other, sizeof other);
    add_for_container(line, &text);
    put(check, check->rows->last, "Help", check->in_container ? other : line);
}

enum check_state check_worst(const struct check *check)
{
    if (check->counts[CHECK_WRONG] > 0) {
        return CHECK_WRONG;
    }
    return check->counts[CHECK_WARNING] > 0 ? CHECK_WARNING : CHECK_OK;
}

static int width_of(const struct check *check, const char *key)
{
    size_t width = 0;

    for (const struct node *row = check->rows->first; row != NULL; row = row->next) {
        const size_t length = strlen(member_field(row, key));

        width = length > width ? length : width;
    }
    return (int)width;
}

/* Monitoring shows the first line, and the others when somebody asks. */
static void add_summary(const struct check *check, struct text *out)
{
    for (enum check_state state = CHECK_WRONG;; state--) {
        if (check->counts[state] > 0 || state == CHECK_OK) {
            text_addf(
                out, "%u %s%s", check->counts[state], states[state],
                state == CHECK_OK ? "\n" : ", ");
        }
        if (state == CHECK_OK) {
            return;
        }
    }
}

static void add_state(const struct check *check, const char *state, struct text *out)
{
    const enum colour colour = text_equal(state, states[CHECK_OK])      ? COLOUR_GOOD
                               : text_equal(state, states[CHECK_WRONG]) ? COLOUR_WRONG
                                                                        : COLOUR_WARNING;

    colour_add(out, check->has_colours ? colour : COLOUR_NONE, state, strlen(state));
    text_addf(out, "%*s", (int)(strlen(states[CHECK_WARNING]) - strlen(state)), "");
}

void check_print(const struct check *check, bool is_short, struct text *out)
{
    const int subject_width = width_of(check, "Check");
    const int member_width = width_of(check, "Member");

    add_summary(check, out);
    for (const struct node *row = check->rows->first; row != NULL; row = row->next) {
        const char *state = member_field(row, "State");
        const char *help = member_field(row, "Help");

        if (is_short && text_equal(state, states[CHECK_OK])) {
            continue;
        }
        add_state(check, state, out);
        text_addf(
            out, "  %-*s  %-*s  %s%s%s\n", subject_width, member_field(row, "Check"), member_width,
            member_field(row, "Member"), member_field(row, "Text"), help[0] == '\0' ? "" : "; ",
            help);
    }
}

void check_layout(struct rows_layout *layout)
{
    static const char *const keys[] = {"State", "Check", "Member", "Text", "Help"};

    layout->count = ARRAY_SIZE(keys);
    for (uint32_t i = 0; i < layout->count; i++) {
        layout->keys[i] = keys[i];
        layout->columns[i] = (struct table_column){keys[i], TABLE_LEFT};
    }
}
