/*
 * conf/tls.h - what follows from the section `tls`: the cluster has an authority of its own. Pure.
 *
 * The section only supplies defaults. Where the user has set a certificate or an sslmode, that
 * stays as it is.
 */
#ifndef PGBATON_CONF_TLS_H
#define PGBATON_CONF_TLS_H

#include "conf/conf.h"

/* In raft.data_dir, which no clone, rewind or backup copies. Users' files name them. */
#define CONF_TLS_AUTHORITY_FILE "tls-ca.crt"
#define CONF_TLS_NODE_FILE      "tls-node.pem"

/* The end of the path of the certificate that `self_signed_tls` gives to PostgreSQL. */
#define CONF_TLS_SELF_SIGNED_FILE "self-signed.pem"

/* What a PostgreSQL that was built without SSL says to `ssl = on`. */
#define CONF_TLS_NOT_BUILT "SSL is not supported by this build"

#define CONF_TLS_PATH_SIZE 256
#define CONF_TLS_NAMES_MAX 32

/* Fills in the paths of conf->tls, and adds the problems of the section. */
void conf_tls_read(
    struct conf *conf, struct tree *tree, enum conf_check level, struct problems *problems);

/* True if a certificate can have this host name or address. */
bool conf_tls_is_name(const char *name);

/* The parameter by which this section `postgresql` names a certificate or turns TLS off, or NULL.
 */
const char *conf_tls_own_parameter(const struct node *postgresql);

/* Gives PostgreSQL the node's certificate, and lets the logins verify it. A standby cluster logs in
 * at a server of another cluster, so its logins stay as they are. */
void conf_tls_imply(
    const struct conf *conf, bool is_standby, struct tree *tree,
    struct conf_postgresql *postgresql);

/* True if the API has the certificate of the cluster's authority. Its port then takes plain HTTP
 * too, as far as tls.plain_http allows. */
bool conf_tls_serves_api(const struct conf *conf);

/* True if the node has the authority, but neither tls.verify nor the sslmode of its roles makes it
 * verify the other nodes. */
bool conf_tls_is_unverified(const struct conf *conf);

/* "http" or "https", for the address of the API that the node publishes. */
const char *conf_tls_scheme(const struct conf *conf);

#endif
