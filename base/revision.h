/*
 * base/revision.h - the revision of the sources that this program was built from, and the
 * releases that it can run beside.
 */
#ifndef PGBATON_BASE_REVISION_H
#define PGBATON_BASE_REVISION_H

#include <stdbool.h>

/* A rolling upgrade works from this release. */
#define PRODUCT_PREVIOUS_VERSION "0.8.0"

/* Such as "1a2b3c4", or "1a2b3c4.modified" with changes that were not committed; "" if unknown. */
const char *product_revision(void);

/*
 * Such as "0.4.0+1a2b3c4"; only the version if the revision is unknown. It is one word, because
 * scripts take the second or the last word of --version.
 */
const char *product_full_version(void);

/* True if `version` is older than the previous release. An unknown version, "", is not. */
bool product_is_too_old(const char *version);

#endif
