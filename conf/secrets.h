/*
 * conf/secrets.h - which settings are secrets, and how they are masked. Pure.
 *
 * Passwords, commands, variables, parameters with a dot and the texts of unknown keys become stars.
 * Any other text keeps all but the parts that base/mask.h finds, such as a password in a line of
 * pg_hba.
 */
#ifndef PGBATON_CONF_SECRETS_H
#define PGBATON_CONF_SECRETS_H

#include "base/mask.h"
#include "base/text.h"
#include "conf/tree.h"

/* --- The cluster's configuration, for callers that may not change it. --- */

/*
 * A mask is the stars and a tag, as in *****(5f0c19ab). The tag differs for another place or value.
 * All items of a list have the same `place`. `number` counts the masks of the configuration.
 */
struct secrets_tagger {
    uint32_t (*tag)(const void *owner, const char *place, const char *value, uint32_t number);
    const void *owner;
};

/* True if anything was masked. Without a `tagger` the masks are only stars. The caller checks
 * tree_full(). */
bool secrets_mask(struct tree *tree, struct node *config, const struct secrets_tagger *tagger);

/*
 * Replaces each mask in `config` by the value of `stored` that secrets_mask() shows in this way at
 * the same place, and adds its path to `kept`. The items of a list may have moved. `stored` may be
 * NULL. The paths of the other masks go to `stale`. Both lists are separated by commas, and end in
 * "..." if a path did not fit. The caller checks tree_full().
 */
void secrets_unmask(
    struct tree *tree, struct node *config, const struct node *stored,
    const struct secrets_tagger *tagger, struct text *kept, struct text *stale);

/* A copy of `config` as secrets_unmask() will leave it if each tag is right. It is only for
 * display, because it checks no tag. NULL if the tree is full. */
const struct node *secrets_guess_unmasked(
    struct tree *tree, const struct node *config, const struct node *stored);

/* The first value that is exactly what secrets_mask() makes, or NULL. `root` may be NULL. */
const struct node *secrets_find_mask(const struct node *root);

/* True if this value of a parameter of PostgreSQL would be masked, or a part of it. */
bool secrets_in_parameter(const char *name, const char *value);

/* --- A text that leaves the machine. ---
 *
 * First hide the secrets in each tree of settings, which also teaches this module their values.
 * Then scrub the whole text, because logs and messages may quote them.
 */

struct secrets {
    struct tree *tree;   /* Borrowed. The caller checks tree_full() at the end. */
    struct node *values; /* A list of what was hidden. */
    struct node *shown;  /* A list of the keys and texts that were not. */
};

enum secrets_source {
    SECRETS_IN_SETTINGS, /* The file of a node. */
    SECRETS_IN_CONFIG,   /* The cluster's configuration. */
    SECRETS_IN_ANSWER,   /* Another answer of a node. Only the names of its fields count. */
};

void secrets_init(struct secrets *secrets, struct tree *tree);

/* Puts stars in the place of passwords, commands and variables, and of each text whose key pgbaton
 * does not know. `root` may be NULL. */
void secrets_hide(struct secrets *secrets, struct node *root, enum secrets_source source);

/* Takes note of a secret that is in no tree. */
void secrets_add(struct secrets *secrets, const char *value);

/*
 * Adds `text` to `out`, with stars for the hidden values, for the password of a URL, and for the
 * rest of a line in which a name such as "password" gets a value. `marks` has an element for each
 * byte of `text`, and all are false.
 */
void secrets_scrub(const struct secrets *secrets, const char *text, bool *marks, struct text *out);

#endif
