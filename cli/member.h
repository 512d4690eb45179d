/*
 * cli/member.h - the members as GET /cluster describes them: their fields and roles, and whether
 * they may take over. Pure.
 */
#ifndef PGBATON_CLI_MEMBER_H
#define PGBATON_CLI_MEMBER_H

#include <stdbool.h>
#include <stdint.h>

#include "conf/tree.h"

/* The text of a field of the member, or "" if it does not have this field. */
const char *member_field(const struct node *member, const char *key);

/* The same as a number, and as a truth value. Without such a field they are 0 and false. */
uint64_t member_number(const struct node *member, const char *key);
bool member_flag(const struct node *member, const char *key);

/* The first item of the list under this key. NULL if there is no list, or it is empty. */
const struct node *member_first(const struct node *member, const char *key);

/* True if the member has the role of a node that holds the lease. */
bool member_is_leader(const struct node *member);

bool member_is_witness(const struct node *member);

/* True if its state is the one that its role asks for. */
bool member_is_well(const struct node *member);

/* The member that holds the lease, or NULL if there is none. */
const struct node *member_find_leader(const struct node *cluster);

/* The member with this name, or NULL if there is none. */
const struct node *member_find(const struct node *cluster, const char *name);

/* True if `role` is one of leader, primary, standby-leader, replica, standby, any, or the old name
 * master. */
bool member_is_role(const char *role);

/* True if the member has the role that a user named. The role is one of those above. */
bool member_has_role(const struct node *member, const char *role);

/* True if it is tagged noloadbalance or is delayed, so that no reader is sent there in any role. */
bool member_takes_no_reads(const struct node *member);

/* True if it still receives WAL, but has stopped replaying it. */
bool member_replay_hangs(const struct node *member);

/* As member_has_role(), for a command that chooses a server to read from now. It leaves out the
 * replicas above. */
bool member_serves_as(const struct node *member, const char *role);

/* True if it tells where its WAL ends. The lag counts from the end of the last primary, as far as
 * that is known. */
bool member_has_lag(const struct node *member);

/* True if a primary runs, which hands over all its WAL. One that was lost a moment ago is still
 * listed as running. Then a node with all commits goes first, but not in a pause. */
bool member_leader_hands_over(const struct node *cluster);

/* The member that has the most WAL, if it has more than this one has. NULL: there is none, or a
 * primary hands over all that it has. */
const struct node *member_ahead_of(const struct node *cluster, const struct node *member);

/* Why a switchover to this member would be refused now; "" if it would be accepted. The nodes judge
 * this. The text follows the name. */
const char *member_why_no_candidate(const struct node *member);

#endif
