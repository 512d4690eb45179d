/*
 * cli/output/rows.h - turns the answer to GET /cluster into rows of named values, and rows into a
 * table. Pure.
 *
 * A row is a map from the key of a column to its value, without empty values. JSON and YAML print
 * the rows as they are. The other forms print them in columns. The memory is that of the tree.
 * Check tree_full() before you use a result.
 */
#ifndef PGBATON_CLI_ROWS_H
#define PGBATON_CLI_ROWS_H

#include <stdint.h>

#include "base/text.h"
#include "cli/output/table.h"
#include "conf/tree.h"

enum rows_form {
    ROWS_PRETTY,
    ROWS_TOPOLOGY,
    ROWS_TSV,
    ROWS_JSON,
    ROWS_YAML,
};

/* False if `name` is not one of pretty, tsv, json, yaml, yml. */
MUST_CHECK bool rows_form_parse(const char *name, enum rows_form *form);

struct rows_layout {
    struct table_column columns[TABLE_COLUMNS_MAX];
    const char *keys[TABLE_COLUMNS_MAX]; /* The keys in the rows. Titles need not be unique. */
    uint32_t count;
};

/*
 * A list with one row per member. It is sorted by name. For ROWS_TOPOLOGY it is a tree below the
 * leader.
 */
struct node *rows_members(struct tree *tree, const struct node *cluster, enum rows_form form);

/* A list with one row per entry of GET /history. */
struct node *rows_history(struct tree *tree, const struct node *history);

/* A list with one row per grant in GET /state. */
struct node *rows_grants(struct tree *tree, const struct node *state);

/* Adds a row for each report of this member, as GET /lost tells them. */
void rows_add_lost(
    struct tree *tree, struct node *rows, const char *member, const struct node *reports);

/*
 * The columns for rows of members. A table for people is short, so that it fits into 80 columns.
 * With `extended` it has all columns, even those that are empty in every row.
 */
void rows_members_layout(
    const struct node *rows, enum rows_form form, bool extended, struct rows_layout *layout);

void rows_history_layout(struct rows_layout *layout);
void rows_grants_layout(struct rows_layout *layout);
void rows_lost_layout(struct rows_layout *layout);

/* Fills `cells`, which has rows->count * layout->count places. */
void rows_cells(
    struct tree *tree, const struct node *rows, const struct rows_layout *layout,
    enum rows_form form, const char *cells[]);

/* Adds " Cluster: demo (7415036829190013573) ", for the top border. */
void rows_header(const struct node *cluster, struct text *out);

/*
 * Adds the lines below the table: why no node is primary, why a member does not run as it should,
 * restarts that are pending or scheduled, the pause, and a scheduled switchover. Normally there are
 * none but the forecasts, for the primary and for each site.
 */
void rows_footer(const struct node *cluster, bool with_forecast, struct text *out);

#endif
