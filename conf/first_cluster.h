/*
 * conf/first_cluster.h - finds settings with which no new cluster would form. Pure.
 *
 * Each of them looks right by itself. It would fail only after initdb, or when the first replica
 * logs in, and would then fail again and again.
 */
#ifndef PGBATON_CONF_FIRST_CLUSTER_H
#define PGBATON_CONF_FIRST_CLUSTER_H

#include "conf/conf.h"
#include "conf/problem.h"

/* Adds a problem for each. Ask only while the node has no database: one that is there may have
 * other roles and settings than these would make. */
void first_cluster_check(const struct conf *conf, struct problems *problems);

#endif
