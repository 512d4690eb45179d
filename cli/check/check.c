#include "cli/check/check.h"

#include <string.h>

#include "cli/member.h"
#include "cli/output/colour.h"
#include "cli/told_findings.h"
#include "findings/judge.h"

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
    {"`journalctl -u pgbaton`",                              "`docker logs CONTAINER`"                            },
    {"`systemctl start pgbaton`",                            "`docker start CONTAINER`"                           },
    {"`systemctl restart pgbaton`",                          "`docker restart CONTAINER`"                         },
    {"`systemctl reload pgbaton`",                           "`pgbatonctl reload`"                                },
    {"`systemctl start pgbouncer`",                          "start the PgBouncer container"                      },
    {"install the package chrony",                           "on the container's host, install the package chrony"},
    {"`modprobe softdog`",                                   "start the container with `--device /dev/watchdog`, after running "
                           "this on its host: `modprobe softdog`"                       },
    {"`chown postgres /dev/watchdog`",
     "on the container's host, with the numeric uid of its user: `chown postgres /dev/watchdog`"                  },
    {"a service with `Delegate=yes`, like the packaged one",
     "a container that can write to its cgroup, as with deploy/container/suspension.yaml"                         },
    {"restart the service",                                  "restart the container"                              },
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
    char line[LINE_SIZE];

    if (row != NULL && text[0] != '\0') {
        text_copy_short(line, sizeof line, text);
        tree_put(check->tree, row, key, tree_string(check->tree, line));
    }
}

/* NULL if the tree is full. Its user looks whether it is. */
static struct node *add_row(struct check *check, const char *what, const char *member)
{
    struct node *row = check->rows == NULL ? NULL : tree_map(check->tree);

    if (row != NULL) {
        put(check, row, "State", states[CHECK_OK]);
        put(check, row, "Check", what);
        put(check, row, "Member", member);
        tree_append(check->rows, row);
    }
    return row;
}

void check_ok(struct check *check, const char *what, const char *member, const char *format, ...)
{
    char line[LINE_SIZE];
    va_list args;

    va_start(args, format);
    text_printv(line, sizeof line, format, args);
    va_end(args);
    put(check, add_row(check, what, member), "Text", line);
}

static void set_level(struct check *check, struct node *row, enum finding_level level)
{
    put(check, row, "State", level == FINDING_NOTE ? states[CHECK_OK] : finding_level_name(level));
    put(check, row, "Level", finding_level_name(level));
}

static void set_accepted(struct check *check, struct node *row)
{
    set_level(check, row, FINDING_NOTE);
    tree_put(check->tree, row, "Accepted", tree_scalar(check->tree, NODE_BOOL, "true"));
}

static struct node *find_row(struct check *check, const char *member, const struct finding *one)
{
    struct node *row = check->rows == NULL ? NULL : check->rows->first;

    while (row != NULL && !(text_equal(member_field(row, "Code"), one->name) &&
                            text_equal(member_field(row, "Member"), member) &&
                            text_equal(member_field(row, "Subject"), one->subject))) {
        row = row->next;
    }
    return row;
}

/* Our own look is the newer one, so it takes the place of what a daemon has told. */
static void add_finding(
    struct check *check, const char *what, const char *member, const struct finding *one,
    bool is_own)
{
    const char *label = judge_shared_label(one->code);
    struct node *row = label == NULL ? NULL : find_row(check, member, one);
    char help[LINE_SIZE];
    struct text text;

    if (row != NULL && !is_own) {
        return;
    }
    row = row != NULL ? row : add_row(check, label != NULL ? label : what, member);
    text_init(&text, help, sizeof help);
    add_for_container(one->remedy, &text);
    put(check, row, "Text", one->text);
    put(check, row, "Help", check->in_container ? help : one->remedy);
    put(check, row, "Code", one->name);
    put(check, row, "Subject", one->subject);
    set_level(check, row, is_own ? judge_level_in_check(one) : one->level);
    if (row != NULL && ((one->traits & FINDING_ACCEPTED) != 0 || member_flag(row, "Accepted"))) {
        set_accepted(check, row);
    }
}

void check_add(struct check *check, const char *what, const char *member, const struct finding *one)
{
    add_finding(check, what, member, one, true);
}

void check_add_told(
    struct check *check, const char *what, const char *member, const struct finding *one)
{
    add_finding(check, what, member, one, false);
}

void check_add_all(
    struct check *check, const char *what, const char *member, const struct findings *found)
{
    struct finding one;

    for (size_t at = 0; findings_next(found, &at, &one);) {
        check_add(check, what, member, &one);
    }
}

void check_find_with(
    struct check *check, const char *what, const char *member, enum finding_code code,
    const char *const args[])
{
    struct finding one;

    finding_make_with(&one, code, args);
    check_add(check, what, member, &one);
}

void check_accept(struct check *check, const struct node *config)
{
    const struct node *entries = tree_child(config, "accept_findings");

    for (const struct node *entry = entries == NULL || check->rows == NULL ? NULL : entries->first;
         entry != NULL; entry = entry->next) {
        for (struct node *row = check->rows->first; row != NULL; row = row->next) {
            const struct party party = {
                .name = member_field(row, "Member"), .accepted = node_text(entry)};

            if (judge_accepts_in_check(
                    &party, member_field(row, "Code"), member_field(row, "Subject"))) {
                set_accepted(check, row);
            }
        }
    }
}

/* "ok", "note", "warning" or "wrong" */
static const char *word_of(const struct node *row)
{
    return member_field(row, tree_child(row, "Level") != NULL ? "Level" : "State");
}

static unsigned count_rows(const struct check *check, const char *word)
{
    unsigned count = 0;

    for (const struct node *row = check->rows == NULL ? NULL : check->rows->first; row != NULL;
         row = row->next) {
        count += text_equal(word_of(row), word);
    }
    return count;
}

enum check_state check_worst(const struct check *check)
{
    if (count_rows(check, states[CHECK_WRONG]) > 0) {
        return CHECK_WRONG;
    }
    return count_rows(check, states[CHECK_WARNING]) > 0 ? CHECK_WARNING : CHECK_OK;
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
    for (int level = FINDING_WRONG; level >= FINDING_NOTE; level--) {
        const char *word = finding_level_name((enum finding_level)level);

        if (count_rows(check, word) > 0) {
            text_addf(out, "%u %s, ", count_rows(check, word), word);
        }
    }
    text_addf(out, "%u ok\n", count_rows(check, states[CHECK_OK]));
}

static void add_state(const struct check *check, const char *state, struct text *out)
{
    const enum colour colour = text_equal(state, states[CHECK_OK])        ? COLOUR_GOOD
                               : text_equal(state, states[CHECK_WRONG])   ? COLOUR_WRONG
                               : text_equal(state, states[CHECK_WARNING]) ? COLOUR_WARNING
                                                                          : COLOUR_NONE;

    colour_add(out, check->has_colours ? colour : COLOUR_NONE, state, strlen(state));
    text_addf(out, "%*s", (int)(strlen(states[CHECK_WARNING]) - strlen(state)), "");
}

void check_print(const struct check *check, bool is_short, struct text *out)
{
    const int subject_width = width_of(check, "Check");
    const int member_width = width_of(check, "Member");

    add_summary(check, out);
    for (const struct node *row = check->rows->first; row != NULL; row = row->next) {
        const char *code = member_field(row, "Code");
        const char *help = member_field(row, "Help");

        if (is_short && text_equal(member_field(row, "State"), states[CHECK_OK]) &&
            !text_equal(member_field(row, "Check"), "detail") &&
            !(member_flag(row, "Accepted") && told_is_outage(code))) {
            continue;
        }
        add_state(check, word_of(row), out);
        text_addf(
            out, "  %-*s  %-*s  %s%s%s", subject_width, member_field(row, "Check"), member_width,
            member_field(row, "Member"), member_field(row, "Text"), help[0] == '\0' ? "" : "; ",
            help);
        if (code[0] != '\0') {
            text_addf(out, " [%s%s]", code, member_flag(row, "Accepted") ? ", accepted" : "");
        }
        text_add(out, "\n");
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
