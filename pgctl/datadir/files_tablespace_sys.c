#include "pgctl/datadir/files_tablespace_sys.h"

#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"

/* A visitor ends the search with an error when it has found a table. */
static enum status refuse_table(
    const char *path, const char *name, const void *context, struct err *err)
{
    const bool is_temporary = name[0] == 't';

    (void)context;
    return is_temporary ? STATUS_OK : ERR(err, REFUSED, "\"%s\" is a table", path);
}

static enum status search_database(
    const char *path, const char *name, const void *context, struct err *err)
{
    return text_equal(name, "pgsql_tmp") ? STATUS_OK : files_each(path, refuse_table, context, err);
}

bool files_tablespace_has_tables(const char *dir)
{
    struct err found;

    return files_each(dir, search_database, NULL, &found) != STATUS_OK;
}
