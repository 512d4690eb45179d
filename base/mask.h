/*
 * base/mask.h - recognises a secret by the name in front of it, and masks it in a text. Pure.
 *
 * The log, the events and the findings pass through here. conf/secrets.h builds on it for settings.
 */
#ifndef PGBATON_BASE_MASK_H
#define PGBATON_BASE_MASK_H

#include "base/text.h"

#define MASK_STARS "*****"

/* A greater kind is more secret. */
enum mask_kind {
    MASK_PUBLIC,
    MASK_DOUBTFUL, /* It may have a secret anywhere, as a command does. */
    MASK_SECRET,
};

/* Judges the name of a key, a parameter, a variable or an option, in upper or lower case. */
enum mask_kind mask_judge_name(const char *name);

/*
 * Visits the secret parts of a text in order: the password of a URL, and the rest of a line in
 * which a name such as "password" gets a value.
 *
 *     for (struct mask_scan scan = mask_begin(text); mask_next(&scan);) { ... scan.secret ... }
 */
struct mask_scan {
    const char *secret; /* It points into the text. */
    size_t length;      /* Never 0. */

    const char *at;
    bool begins_line;
    bool is_in_path;
    const char *login; /* The password of the last URL, and its end. */
    const char *login_end;
};

struct mask_scan mask_begin(const char *text);
MUST_CHECK bool mask_next(struct mask_scan *scan);

/* Adds `text` to `out`, with stars in place of each such part. */
void mask_add(struct text *out, const char *text);

/* The same with `mask` in place of the stars. */
void mask_add_as(struct text *out, const char *text, const char *mask);

#endif
