#include "cli/output/show.h"

#include <stdlib.h>

#include "cli/edit.h"
#include "cli/member.h"
#include "cli/output/colour_sys.h"
#include "cli/output/notes.h"
#include "cli/output/outlook.h"
#include "cli/output/visible.h"
#include "cli/prompt_sys.h"
#include "cli/told_findings.h"
#include "conf/tree_json.h"
#include "conf/tree_yaml.h"

static int show_table(
    struct ctl *ctl, const struct node *rows, const struct rows_layout *layout, const char *header,
    enum rows_form form)
{
    struct table table = {
        .header = header,
        .columns = layout->columns,
        .column_count = layout->count,
        .row_count = rows->count,
        /* Only the table of members has a header. */
        .colour_of = header != NULL && colour_is_wanted() ? colour_of_member_cell : NULL,
    };
    const char **cells = calloc((size_t)rows->count * layout->count + 1, sizeof *cells);

    if (cells == NULL) {
        return ctl_error("out of memory");
    }
    rows_cells(&ctl->tree, rows, layout, form, cells);
    table.cells = cells;
    if (form == ROWS_TSV) {
        table_render_tsv(&table, &ctl->text);
    } else {
        table_render(&table, &ctl->text);
    }
    free(cells);
    return CTL_OK;
}

/* JSON keeps the order of the columns; YAML has its keys sorted, as users know it. */
int show_data(struct ctl *ctl, struct node *rows, enum rows_form form)
{
    enum status status;
    struct err err;

    if (rows == NULL || tree_full(&ctl->tree)) {
        return ctl_error("the output is too large to fit in memory");
    }
    if (form == ROWS_JSON) {
        status = tree_json_print(rows, 0, &ctl->text, &err);
        text_add(&ctl->text, "\n");
    } else {
        edit_sort(rows);
        status = tree_yaml_print(rows, &ctl->text, &err);
    }
    return status == STATUS_OK ? ctl_print(ctl) : ctl_fail(&err);
}

bool show_form(const char *name, enum rows_form *form)
{
    if (rows_form_parse(name, form)) {
        return true;
    }
    (void)ctl_error("unknown format \"%s\"; specify pretty, tsv, json or yaml", name);
    return false;
}

bool show_watch(struct watch *watch)
{
    if (watch_parse(watch)) {
        return true;
    }
    (void)ctl_error("--watch \"%s\" is not valid; specify seconds, such as 5", watch->typed);
    return false;
}

/* Its sentences name databases, files and sessions, whose names users choose. */
static void add_footer(struct ctl *ctl, const struct node *cluster)
{
    const size_t table_length = ctl->text.length;
    const char *footer;

    /* `list | grep n1` shall find only the row of n1 while all is well. */
    rows_footer(cluster, prompt_is_terminal() || !outlook_is_usual(cluster), &ctl->text);
    if (prompt_is_terminal()) {
        told_add_unlike(cluster, &ctl->text);
        told_add_notes(cluster, &ctl->text);
    }
    footer = tree_text(&ctl->tree, &ctl->text.data[table_length]);
    ctl->text.length = table_length;
    ctl->text.data[table_length] = '\0';
    visible_add_lines(&ctl->text, footer == NULL ? "" : footer);
}

int show_list(struct ctl *ctl, const struct node *cluster, enum rows_form form, bool extended)
{
    struct node *rows = rows_members(&ctl->tree, cluster, form);
    struct rows_layout layout;
    char header[512];
    struct text text;
    int status;

    if (rows == NULL || tree_full(&ctl->tree)) {
        return ctl_error("the cluster is too large to show");
    }
    if (form == ROWS_JSON || form == ROWS_YAML) {
        return notes_add(&ctl->tree, rows, cluster) ? show_data(ctl, rows, form)
                                                    : ctl_error("the cluster is too large to show");
    }
    text_init(&text, header, sizeof header);
    rows_header(cluster, &text);
    rows_members_layout(rows, form, extended, &layout);
    status = show_table(ctl, rows, &layout, header, form);
    if (form != ROWS_TSV) {
        add_footer(ctl, cluster);
    }
    return status != CTL_OK ? status : ctl_print(ctl);
}

/* A backup that is running stays, because a stop may cancel it. Trouble comes as a finding. */
int show_members(struct ctl *ctl, const struct node *cluster, enum rows_form form, bool extended)
{
    struct node *brief = tree_copy(&ctl->tree, cluster);
    struct node *backup = tree_map(&ctl->tree);

    if (tree_full(&ctl->tree)) {
        return ctl_error("the cluster is too large to show");
    }
    if (member_flag(tree_child(cluster, "backup"), "running")) {
        ctl_put_true(ctl, backup, "running");
    }
    tree_put(&ctl->tree, brief, "backup", backup);
    return show_list(ctl, brief, form, extended);
}

int show_rows(
    struct ctl *ctl, struct node *rows, const struct rows_layout *layout, enum rows_form form)
{
    int status;

    if (form == ROWS_JSON || form == ROWS_YAML) {
        return show_data(ctl, rows, form);
    }
    status = show_table(ctl, rows, layout, NULL, form);
    return status != CTL_OK ? status : ctl_print(ctl);
}

int show_history_table(struct ctl *ctl, const struct node *history, enum rows_form form)
{
    struct node *rows = rows_history(&ctl->tree, history);
    struct rows_layout layout;

    rows_history_layout(&layout);
    return rows == NULL || tree_full(&ctl->tree) ? ctl_error("the history is too long to show")
                                                 : show_rows(ctl, rows, &layout, form);
}

int show_grants_table(struct ctl *ctl, const struct node *state, enum rows_form form)
{
    struct node *rows = rows_grants(&ctl->tree, state);
    struct rows_layout layout;

    rows_grants_layout(&layout);
    return rows == NULL || tree_full(&ctl->tree) ? ctl_error("the history is too long to show")
                                                 : show_rows(ctl, rows, &layout, form);
}
