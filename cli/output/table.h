/*
 * cli/output/table.h - prints rows and columns as a table with a frame, or as text with tabs. Pure.
 *
 * Control characters are shown as visible.h says. In a frame, cells may have several lines. If one
 * has, there is a line between all rows, because otherwise nobody could see where a row ends.
 */
#ifndef PGBATON_CLI_TABLE_H
#define PGBATON_CLI_TABLE_H

#include <stdint.h>

#include "base/text.h"
#include "cli/output/colour.h"

#define TABLE_COLUMNS_MAX 1664 /* A row of PostgreSQL has no more. */

enum table_align {
    TABLE_LEFT,
    TABLE_RIGHT,
};

struct table_column {
    const char *title;
    enum table_align align;
};

struct table {
    const char *header; /* The text in the top border; NULL or empty: a plain border. */
    const struct table_column *columns;
    uint32_t column_count;
    const char *const *cells; /* Row by row. An empty cell is "" and never NULL. */
    uint32_t row_count;
    enum colour (*colour_of)(const char *title, const char *cell); /* NULL: no colours. */
};

/* Adds the table with its frame to `out`. Every line ends with a line feed. */
void table_render(const struct table *table, struct text *out);

/* Adds a line with the titles and a line for each row to `out`. Tabs separate the cells. */
void table_render_tsv(const struct table *table, struct text *out);

#endif
