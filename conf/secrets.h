/*
 * conf/secrets.h - keeps secrets out of a text that leaves the machine. Pure.
 *
 * First hide them in each tree of settings, which also teaches this module their values. Then scrub
 * the whole text, because logs and messages may quote them.
 */
#ifndef PGBATON_CONF_SECRETS_H
#define PGBATON_CONF_SECRETS_H

#include "base/mask.h"
#include "base/text.h"
#include "conf/tree.h"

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
