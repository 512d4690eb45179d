/*
 * cli/kit/meet/invite.h - lets other machines fetch their settings from this node, and takes them
 * in there.
 */
#ifndef PGBATON_CLI_INVITE_H
#define PGBATON_CLI_INVITE_H

#include "base/name.h"
#include "cli/ctl.h"
#include "cli/kit/meet/handout_sys.h"
#include "cli/kit/meet/plan.h"
#include "cli/kit/place_sys.h"

#define INVITE_DEFAULT_PATH "/etc/" PRODUCT_NAME "/" PRODUCT_NAME ".yaml"

/* The first lines of each file that is made here. */
#define INVITE_HEAD                                                                           \
    "# Made by " CTL_NAME ". /usr/share/doc/" PRODUCT_NAME "/examples/" PRODUCT_NAME ".yaml " \
    "explains all settings.\n"

/* How long the code for the other machines is valid. */
#define INVITE_MINUTES ((uint64_t)15)
#define INVITE_MS      (INVITE_MINUTES * 60 * 1000)

/* The file with the settings of this node. */
const char *invite_path(const struct ctl *ctl);

/* Prints the code and the command for the other machines, and waits until they have their settings,
 * which come from the file of this node. Returns an exit status. */
int invite(struct ctl *ctl, const struct plan_node nodes[], uint32_t count);

struct invite_how {
    const char *code; /* From a file, and so it is not shown. NULL: a new one. */
    bool is_again;    /* A node that is a member, or becomes one meanwhile, need not come. */
};

/* The same, as `how` says. */
int invite_as(
    struct ctl *ctl, const struct plan_node nodes[], uint32_t count, const struct invite_how *how);

/* handout_fetch() for a program, which starts its commands on all machines at once. So it tries
 * again until the other machine answers. */
MUST_CHECK enum status invite_fetch_patiently(
    const char *from, const char *code, handout_keep *keep, void *owner, struct err *err);

/* Reads the code of the option --code-file into the tree. Without a `path` it is NULL. */
MUST_CHECK enum status invite_read_code(
    struct ctl *ctl, const char *path, const char **code, struct err *err);

/* Reads the settings of this machine, as its file has them. */
MUST_CHECK enum status invite_read_own(struct ctl *ctl, struct node **root, struct err *err);

/* Fails if this machine cannot give the node its settings. Call it before you change the cluster
 * for a node that is to be invited. */
MUST_CHECK enum status invite_check(struct ctl *ctl, const struct plan_node *node, struct err *err);

/* Makes the file of another node from the settings `own`. The text lives until the process ends. */
MUST_CHECK enum status invite_write_other(
    struct ctl *ctl, const struct node *own, const struct plan_node *node, const char **text,
    struct err *err);

/* Takes the "NAME=ADDRESS" of a new node apart. INVALID if it cannot have this name or address. */
MUST_CHECK enum status invite_read_node(const char *text, struct plan_node *node, struct err *err);

/* Finds the address for what `host` has, which may be an address itself. Then `host` is emptied.
 * INVALID if other machines could not reach it. */
MUST_CHECK enum status invite_find_address(struct plan_node *node, struct err *err);

/* Where other machines reach the node of these settings. False if it is not this machine. */
MUST_CHECK bool invite_find_own_address(const struct node *root, char *address, size_t size);

/* Whether a program of this machine listens there. */
bool invite_is_port_used(const struct conf_address *address);

/* A new password for the setting at `path`. If this machine has settings, because the command was
 * interrupted and is run again, it is theirs. NULL if the tree is full. */
const char *invite_password(struct ctl *ctl, const char *path);

/* Says that a node has its settings, or that somebody was refused; see struct handout. */
void invite_tell(
    void *owner, const struct handout_item *item, const char *address, const char *why);

/* Whether something else uses the ports of the node now, and will stop before the daemon starts. */
enum invite_place {
    INVITE_ALONE,
    INVITE_BESIDE,
};

/*
 * Writes the settings of this machine, with all that the daemon needs around them. REFUSED if it
 * has other settings, INVALID if they do not fit this machine.
 */
MUST_CHECK enum status invite_settle(
    struct ctl *ctl, const struct node *root, const char *text, enum invite_place place,
    struct err *err);

/* The path of a file in the directory of the settings. */
void invite_path_beside(const struct ctl *ctl, const char *name, char path[PLACE_PATH_SIZE]);

/* Gives the service what these settings need. invite_settle() does that too. */
MUST_CHECK enum status invite_equip(const struct node *root, struct err *err);

/* Starts the daemon, or says how. Returns an exit status. */
int invite_start(const struct ctl *ctl);

#endif
