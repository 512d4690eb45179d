/* cli/output/listing.h - the table of the members, once or again and again. */
#ifndef PGBATON_CLI_OUTPUT_LISTING_H
#define PGBATON_CLI_OUTPUT_LISTING_H

#include "cli/output/show.h"
#include "cli/output/watch.h"

struct listing {
    enum rows_form form;
    bool extended;
    bool timestamp;
    struct watch watch;
};

/* Shows the clusters with these names, or our own if there is none. Returns an exit status. */
int listing_show(struct ctl *ctl, char *const names[], int count, const struct listing *view);

#endif
