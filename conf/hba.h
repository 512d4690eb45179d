/*
 * conf/hba.h - whether the access lines of PostgreSQL let a replica in. Pure.
 *
 * PostgreSQL itself checks the form of the lines, see pgctl/format/trial.h. But it does not tell
 * for whom a line is missing before somebody is refused, and of a replica that is refused only logs
 * tell. And before there is a database it is not asked, so the usual mistakes are found here.
 */
#ifndef PGBATON_CONF_HBA_H
#define PGBATON_CONF_HBA_H

#include "base/text.h"
#include "conf/conf.h"
#include "conf/problem.h"
#include "conf/tree.h"
#include "pgfiles/hba_rule.h"

/* Goes through the rules in a list of the settings, in which an item may have several lines. The
 * settings do not tell the version, so it reads as the newest does. */
struct hba_list {
    const struct node *item; /* These two have the last rule. */
    struct hba_line line;
    const struct node *next;
    struct hba_reader reader;
};

/* `lines` may be NULL. */
struct hba_list hba_list_begin(const struct node *lines);

/* It leaves out comments and empty lines. False at the end. */
bool hba_list_next(struct hba_list *list, struct hba_rule *rule);

enum hba_answer {
    HBA_REFUSED,
    HBA_LET_IN,
    HBA_UNKNOWN, /* It depends on names, groups or files that only the server knows. */
};

/*
 * `lines` is a list with the lines of pg_hba.conf, and `user` the one for replication. `host` is
 * the address of the replica; NULL: that of any other machine.
 */
enum hba_answer hba_ask(const struct node *lines, const char *user, const char *host);

/* The same for `text`, which is that of a whole file. HBA_UNKNOWN if versions differ on it. */
enum hba_answer hba_ask_file(const char *text, const char *user, const char *host);

/* The line that surely decides about this login, if it has this method; else NULL. A user that does
 * not replicate counts as one of any database. */
const struct node *hba_find_method(
    const struct node *lines, const char *user, bool replicates, const char *host,
    const char *method);

/* True if the list has a line for `hostssl`, and no other one may admit a client over TCP. */
bool hba_demands_tls(const struct node *lines);

/* The lines that replicas meet, which are those of the primary; NULL: the settings have none. */
const struct node *hba_lines(const struct conf_postgresql *postgresql);

/* What to write for a replica that is refused: its user, and its address as hba_address() gives it.
 */
#define HBA_EXAMPLE "add \"host replication %s %s scram-sha-256\""

/* The host as an access line names it: "10.0.0.1/32". PostgreSQL takes no address without a mask. A
 * name stays as it is. */
#define HBA_ADDRESS_SIZE (CONF_HOST_MAX + 4)
const char *hba_address(const char *host, char text[HBA_ADDRESS_SIZE]);

/* Adds what is wrong with a line and what would be right. It adds nothing for a good line. */
void hba_find_fault(const char *text, struct text *why);

/* Warns of lines with which PostgreSQL would not start, wherever the settings have them. With
 * `is_new` they are mistakes. */
void hba_check_form(const struct node *root, bool is_new, struct problems *problems);

/* True for a reject that names roles, and that each node can load whatever its files are. */
#define HBA_BAN_BYTES 4000
bool hba_is_ban(const struct hba_rule *rule);

/* Each item of manual_rejects must be one such line. `lines` may be NULL. */
void hba_check_bans(const struct node *lines, struct problems *problems);

/* Gives `config` the manual_rejects of `stored`, unless that is NULL. A file that replaces the
 * configuration may be older than a ban, or than its removal. Check tree_full(). */
void hba_keep_bans(struct tree *tree, struct node *config, const struct node *stored);

/* Warns if the settings of this node let no replica in, or no pg_rewind. With `is_new`, those of a
 * new cluster count too. */
void hba_check(const struct conf *conf, bool is_new, struct problems *problems);

#endif
