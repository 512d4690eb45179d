/*
 * conf/keys.h - the only list of all settings. The reader, the checks, the environment variables,
 * the list of what a reload changes, and conf/pgbaton.yaml are made from it.
 *
 * X(path, env, type, field, range, fallback, example, when, sentence)
 *
 *   path      with dots; a MAP, LIST, LINES, WORDS or ANY also covers everything below it
 *   env       PGBATON_<env>, or Patroni's PATRONI_<env>; "" if there is none
 *   type      one of CONF_TYPE_MAP
 *   field     where struct conf (conf_dynamic, conf_postgresql) keeps the value; `root` for
 *             IGNORED, whose values are not read
 *   range     "low..high", where one of both may be missing; for a CHOICE its words, "a|b", in the
 *             order of its enumerators; for addresses the port of one that has none
 *   fallback  the default as text; NULL if there is none. For a key without an effect it is the
 *             value that asks for nothing, so that nobody needs a message about it
 *   example   what the example shows instead of the default; NULL: the default
 *   when      one of CONF_WHEN_MAP
 *   sentence  what the setting does, in whole sentences; if it has no effect, why it has none
 *
 * `make keys` fails for a key that should have an effect and that no code reads.
 */
#ifndef PGBATON_CONF_KEYS_H
#define PGBATON_CONF_KEYS_H

#define CONF_TYPE_MAP(X)                                                                   \
    X(TEXT, "text")                        /* const char *; a range has its only words */  \
    X(SECRET, "text")                      /* const char *; never shown */                 \
    X(COMMAND, "a command line")           /* const char *, for the shell */               \
    X(COUNT, "an integer")                 /* int64_t */                                   \
    X(SECONDS, "seconds (or 500ms, 5min)") /* int64_t, milliseconds */                     \
    X(BYTES, "bytes (or 16MB, 1GB)")       /* int64_t */                                   \
    X(MODE, "permissions such as 0640")    /* int64_t */                                   \
    X(BOOL, "true or false")               /* bool */                                      \
    X(CHOICE, "one of a few words")        /* int: place among the words */                \
    X(ADDRESS, "host:port")                /* struct conf_address */                       \
    X(LISTEN, "host[,host...]:port")       /* struct conf_address */                       \
    X(ADDRESSES, "a list of host:port")    /* struct conf_addresses */                     \
    X(WORDS, "a list of strings")          /* const struct node *, a list */               \
    X(LINES, "a list of lines")            /* the same; one text is not split at commas */ \
    X(LIST, "a list")                      /* const struct node *, a list */               \
    X(MAP, "a map")                        /* const struct node *, a map */                \
    X(ANY, "a list or a map")              /* const struct node * */                       \
    X(FIELDS, "text, or a list of fields") /* the same */

#define CONF_WHEN_MAP(X)                                                \
    X(RELOAD, "reload")         /* A reload applies it. */              \
    X(RESTART, "restart")       /* It needs a restart of the daemon. */ \
    X(BOOTSTRAP, "new cluster") /* Read when a new cluster is made. */  \
    X(IGNORED, "no effect")     /* Patroni has it, and there is nothing here that it could do. */

/* What one node is told. Fields of struct conf. */
#define KEYS_LOCAL(X)                                                                              \
    X("scope", "SCOPE", TEXT, scope, "", NULL, "demo", RESTART,                                    \
      "The name of the cluster. It must be the same on every node, and is used as PostgreSQL's "   \
      "cluster_name.")                                                                             \
    X("namespace", "NAMESPACE", TEXT, root, "", "/service", NULL, IGNORED,                         \
      "There is no external configuration store, so no path prefix is needed.")                    \
    X("name", "NAME", TEXT, name, "", NULL, "n1", RESTART,                                         \
      "The name of this node. It must be unique in the cluster.")                                  \
    X("site", "SITE", TEXT, site, "", NULL, "dc1", RELOAD,                                         \
      "The data center or zone of this node. Cloning and failover prefer nodes in the same site.") \
    X("witness", "WITNESS", BOOL, witness, "", "false", NULL, RESTART,                             \
      "Makes this node a witness, which votes but does not run PostgreSQL. A witness has no "      \
      "postgresql section.")                                                                       \
    X("thread_pool_size", "THREAD_POOL_SIZE", COUNT, root, "", "5", NULL, IGNORED,                 \
      "The daemon has no thread pool to configure.")                                               \
    X("thread_stack_size", "THREAD_STACK_SIZE", TEXT, root, "", "512kB", NULL, IGNORED,            \
      "The daemon has no thread pool to configure.")                                               \
    X("log.type", "LOG_TYPE", CHOICE, log.type, "plain|json", "plain", NULL, RELOAD,               \
      "The log format. With json, each line is an object with the fields listed in log.format.")   \
    X("log.level", "LOG_LEVEL", CHOICE, log.level, "DEBUG|INFO|WARNING|ERROR|CRITICAL", "INFO",    \
      NULL, RELOAD, "The lowest severity that is logged.")                                         \
    X("log.traceback_level", "LOG_TRACEBACK_LEVEL", TEXT, root, "", "ERROR", NULL, IGNORED,        \
      "There are no tracebacks.")                                                                  \
    X("log.format", "LOG_FORMAT", FIELDS, log.fields, "",                                          \
      "%(asctime)s %(levelname)s: %(message)s", NULL, RELOAD,                                      \
      "The format of a log line, using the field names of Python's logging module. With type "     \
      "json, it can be a list of fields, where {field: other name} renames a field.")              \
    X("log.dateformat", "LOG_DATEFORMAT", TEXT, root, "", NULL, "%Y-%m-%d", IGNORED,               \
      "Timestamps always have the format YYYY-MM-DD HH:MM:SS,mmm.")                                \
    X("log.static_fields", "LOG_STATIC_FIELDS", MAP, log.static_fields, "", NULL,                  \
      "{app: pgbaton}", RELOAD, "Extra fields to add to each JSON log line.")                      \
    X("log.max_queue_size", "LOG_MAX_QUEUE_SIZE", COUNT, root, "", "1000", NULL, IGNORED,          \
      "The size of the log queue is fixed at 64 KiB.")                                             \
    X("log.dir", "LOG_DIR", TEXT, log.dir, "", NULL, "/var/log/pgbaton", RELOAD,                   \
      "The directory for the log file. If it is not set, the daemon logs to standard error.")      \
    X("log.mode", "LOG_MODE", MODE, log.mode, "0..0777", "0644", NULL, RELOAD,                     \
      "The permissions of the log file.")                                                          \
    X("log.file_size", "LOG_FILE_SIZE", BYTES, log.file_size_bytes, "0..", "25000000", NULL,       \
      RELOAD, "The log file is rotated before it exceeds this size. 0 disables rotation.")         \
    X("log.file_num", "LOG_FILE_NUM", COUNT, log.file_num, "0..", "4", NULL, RELOAD,               \
      "The number of rotated log files to keep. Above 1000, only 1000 files are kept, and each "   \
      "grows larger to make up for it.")                                                           \
    X("log.loggers", "LOG_LOGGERS", MAP, root, "", NULL, "{urllib3: WARNING}", IGNORED,            \
      "It applies only to Python's loggers.")                                                      \
    X("log.deduplicate_heartbeat_logs", "LOG_DEDUPLICATE_HEARTBEAT_LOGS", BOOL, root, "", "false", \
      NULL, IGNORED, "Heartbeats are not logged.")                                                 \
    X("restapi.listen", "RESTAPI_LISTEN", LISTEN, restapi.listen, "8008", NULL, "0.0.0.0:8008",    \
      RESTART, "The address and port on which the REST API listens.")                              \
    X("restapi.connect_address", "RESTAPI_CONNECT_ADDRESS", ADDRESS, restapi.connect_address,      \
      "8008", NULL, "10.0.0.1:8008", RESTART,                                                      \
      "The address at which other nodes and tools connect to the REST API.")                       \
    X("restapi.authentication.username", "RESTAPI_USERNAME", TEXT,                                 \
      restapi.authentication.username, "", NULL, "admin", RELOAD,                                  \
      "The user name required for API requests that make changes.")                                \
    X("restapi.authentication.password", "RESTAPI_PASSWORD", SECRET,                               \
      restapi.authentication.password, "", NULL, "secret", RELOAD,                                 \
      "The password required for API requests that make changes.")                                 \
    X("restapi.authentication.next_password", "RESTAPI_NEXT_PASSWORD", SECRET,                     \
      restapi.authentication.next_password, "", NULL, "secret", RELOAD,                            \
      "A second password that the API accepts during a password change.")                          \
    X("restapi.auth", "", SECRET, restapi.auth, "", NULL, "admin:secret", RELOAD,                  \
      "The user name and password in one string, as in older configuration files.")                \
    X("restapi.certfile", "RESTAPI_CERTFILE", TEXT, restapi.certfile, "", NULL,                    \
      "/etc/pgbaton/api.crt", RESTART,                                                             \
      "The server certificate of the API, in PEM format. Setting it enables HTTPS.")               \
    X("restapi.keyfile", "RESTAPI_KEYFILE", TEXT, restapi.keyfile, "", NULL,                       \
      "/etc/pgbaton/api.key", RESTART,                                                             \
      "The private key of the certificate, if it is in a separate file.")                          \
    X("restapi.keyfile_password", "RESTAPI_KEYFILE_PASSWORD", SECRET, restapi.keyfile_password,    \
      "", NULL, "secret", RESTART, "The password of the private key.")                             \
    X("restapi.cafile", "RESTAPI_CAFILE", TEXT, restapi.cafile, "", NULL, "/etc/pgbaton/ca.crt",   \
      RESTART, "The CA certificates used to verify client certificates.")                          \
    X("restapi.ciphers", "RESTAPI_CIPHERS", TEXT, restapi.ciphers, "", NULL,                       \
      "SECURE128:-VERS-ALL:+VERS-TLS1.3", RESTART,                                                 \
      "The GnuTLS priority string for HTTPS. If you specify an OpenSSL cipher list instead, the "  \
      "API ignores it and uses TLS 1.2 or later with strong ciphers.")                             \
    X("restapi.verify_client", "RESTAPI_VERIFY_CLIENT", CHOICE, restapi.verify_client,             \
      "none|optional|required", "none", NULL, RESTART,                                             \
      "With optional, requests that make changes require a client certificate. With required, "    \
      "all requests do.")                                                                          \
    X("restapi.allowlist", "RESTAPI_ALLOWLIST", WORDS, restapi.allowlist, "", NULL,                \
      "[10.0.0.0/24]", RELOAD,                                                                     \
      "The hosts and networks that may make changes through the API. If no allowlist, password "   \
      "or client certificates are configured, only root and the PostgreSQL user on the node "      \
      "itself may make changes.")                                                                  \
    X("restapi.allowlist_include_members", "RESTAPI_ALLOWLIST_INCLUDE_MEMBERS", BOOL,              \
      restapi.allowlist_include_members, "", "false", NULL, RELOAD,                                \
      "Also allows the members of the cluster to make changes.")                                   \
    X("restapi.http_extra_headers", "RESTAPI_HTTP_EXTRA_HEADERS", MAP, restapi.http_extra_headers, \
      "", NULL, "{X-Frame-Options: SAMEORIGIN}", RELOAD,                                           \
      "Extra headers to add to every response.")                                                   \
    X("restapi.https_extra_headers", "RESTAPI_HTTPS_EXTRA_HEADERS", MAP,                           \
      restapi.https_extra_headers, "", NULL, "{Strict-Transport-Security: max-age=31536000}",      \
      RELOAD, "Extra headers to add to every HTTPS response.")                                     \
    X("restapi.request_queue_size", "RESTAPI_REQUEST_QUEUE_SIZE", COUNT,                           \
      restapi.request_queue_size, "0..4096", "5", NULL, RESTART,                                   \
      "The number of connections that can wait to be accepted. Values below 64 are treated as "    \
      "64.")                                                                                       \
    X("restapi.thread_pool_size", "", COUNT, root, "", "5", NULL, IGNORED,                         \
      "A single thread answers all requests from memory.")                                         \
    X("restapi.server_tokens", "RESTAPI_SERVER_TOKENS", CHOICE, restapi.server_tokens,             \
      "original|productonly|minimal", "original", NULL, RELOAD,                                    \
      "Controls how much detail the Server header contains.")                                      \
    X("ctl.authentication.username", "CTL_USERNAME", TEXT, ctl.authentication.username, "", NULL,  \
      "admin", RELOAD,                                                                             \
      "The user name that pgbatonctl sends to the API. The default is the one in the restapi "     \
      "section.")                                                                                  \
    X("ctl.authentication.password", "CTL_PASSWORD", SECRET, ctl.authentication.password, "",      \
      NULL, "secret", RELOAD,                                                                      \
      "The password that pgbatonctl sends to the API. The default is the one in the restapi "      \
      "section.")                                                                                  \
    X("ctl.auth", "", SECRET, ctl.auth, "", NULL, "admin:secret", RELOAD,                          \
      "The user name and password in one string, as in older configuration files.")                \
    X("ctl.insecure", "CTL_INSECURE", BOOL, ctl.insecure, "", "false", NULL, RELOAD,               \
      "With true, pgbatonctl does not verify the certificate of the API.")                         \
    X("ctl.cacert", "CTL_CACERT", TEXT, ctl.cacert, "", NULL, "/etc/pgbaton/ca.crt", RELOAD,       \
      "The CA certificates used to verify the certificate of the API. The default is "             \
      "restapi.cafile.")                                                                           \
    X("ctl.certfile", "CTL_CERTFILE", TEXT, ctl.certfile, "", NULL, "/etc/pgbaton/client.crt",     \
      RELOAD, "The client certificate that pgbatonctl presents to the API.")                       \
    X("ctl.keyfile", "CTL_KEYFILE", TEXT, ctl.keyfile, "", NULL, "/etc/pgbaton/client.key",        \
      RELOAD, "The private key of the client certificate.")                                        \
    X("ctl.keyfile_password", "CTL_KEYFILE_PASSWORD", SECRET, ctl.keyfile_password, "", NULL,      \
      "secret", RELOAD, "The password of the private key.")                                        \
    X("ctl.hosts", "CTL_HOSTS", WORDS, ctl.hosts, "", NULL, "[\"http://10.0.0.1:8008\"]", RELOAD,  \
      "The API addresses that pgbatonctl tries, in order. The default is this node, then its "     \
      "partners.")                                                                                 \
    X("raft.self_addr", "RAFT_SELF_ADDR", ADDRESS, raft.self_addr, "2222", NULL, "10.0.0.1:2222",  \
      RESTART, "The address at which the other nodes connect to Raft on this node.")               \
    X("raft.bind_addr", "RAFT_BIND_ADDR", LISTEN, raft.bind_addr, "2222", NULL, "0.0.0.0:2222",    \
      RESTART, "The address and port on which Raft listens. The default is raft.self_addr.")       \
    X("raft.partner_addrs", "RAFT_PARTNER_ADDRS", ADDRESSES, raft.partner_addrs, "2222", NULL,     \
      "[\"10.0.0.2:2222\", \"10.0.0.3:2222\"]", RESTART,                                           \
      "The raft.self_addr of every other node. It is used until this node has joined the "         \
      "cluster. After that, the cluster's own member list is used.")                               \
    X("raft.wait_for_partners", "RAFT_WAIT_FOR_PARTNERS", BOOL, raft.wait_for_partners, "",        \
      "true", NULL, RESTART,                                                                       \
      "With true, nodes without a Raft store wait for all partners before they form a cluster. "   \
      "With false, a majority is enough, so nodes that have lost their disks can form a second "   \
      "cluster.")                                                                                  \
    X("raft.moved_addrs", "", MAP, raft.moved_addrs, "", NULL,                                     \
      "{\"10.0.0.2:2222\": \"10.9.0.2:2222\"}", RESTART,                                           \
      "For nodes that have moved: maps the old address, which is still their raft.self_addr, to "  \
      "their current address.")                                                                    \
    X("raft.data_dir", "RAFT_DATA_DIR", TEXT, raft.data_dir, "", ".", "/var/lib/pgbaton", RESTART, \
      "The directory of the Raft store, which holds the replicated log.")                          \
    X("raft.password", "RAFT_PASSWORD", SECRET, raft.password, "", NULL, "change me", RESTART,     \
      "The password shared by all nodes. Connections between nodes use TLS 1.3 with a key "        \
      "derived from it.")                                                                          \
    X("raft.old_password", "RAFT_OLD_PASSWORD", SECRET, raft.old_password, "", NULL, "secret",     \
      RESTART,                                                                                     \
      "The previous password. While you change the password node by node, it lets this node "      \
      "communicate with nodes that have only the previous one.")                                   \
    X("raft.certfile", "RAFT_CERTFILE", TEXT, raft.certfile, "", NULL, "/etc/pgbaton/raft.crt",    \
      RESTART,                                                                                     \
      "The certificate of this node, if the nodes authenticate each other with certificates "      \
      "instead of a password. The daemon reloads the file automatically when it is renewed.")      \
    X("raft.keyfile", "RAFT_KEYFILE", TEXT, raft.keyfile, "", NULL, "/etc/pgbaton/raft.key",       \
      RESTART, "The private key of that certificate.")                                             \
    X("raft.cafile", "RAFT_CAFILE", TEXT, raft.cafile, "", NULL, "/etc/pgbaton/ca.crt", RESTART,   \
      "The CA certificates used to verify the certificates of the other nodes.")                   \
    X("raft.insecure", "RAFT_INSECURE", BOOL, raft.insecure, "", "false", NULL, RESTART,           \
      "Disables encryption between the nodes. Use it only for experiments.")                       \
    X("raft.heartbeat", "RAFT_HEARTBEAT", SECONDS, raft.heartbeat_ms, "0.01..10", "0.1", NULL,     \
      RESTART,                                                                                     \
      "The interval between heartbeats of the Raft leader. An election starts after five to "      \
      "seven missed heartbeats.")                                                                  \
    X("raft.min_timeout", "RAFT_MIN_TIMEOUT", SECONDS, root, "", "0.4", NULL, IGNORED,             \
      "The value is derived from raft.heartbeat.")                                                 \
    X("raft.max_timeout", "RAFT_MAX_TIMEOUT", SECONDS, root, "", "1.4", NULL, IGNORED,             \
      "The value is derived from raft.heartbeat.")                                                 \
    X("raft.connection_timeout", "RAFT_CONNECTION_TIMEOUT", SECONDS, root, "", "3.5", NULL,        \
      IGNORED, "The value is derived from raft.heartbeat.")                                        \
    X("raft.append_entries_period", "RAFT_APPEND_ENTRIES_PERIOD", SECONDS, root, "", "0.1", NULL,  \
      IGNORED, "The value is derived from raft.heartbeat.")                                        \
    X("raft.connection_retry_time", "RAFT_CONNECTION_RETRY_TIME", SECONDS, root, "", "5.0", NULL,  \
      IGNORED, "The value is derived from raft.heartbeat.")                                        \
    X("raft.leader_fallback_timeout", "RAFT_LEADER_FALLBACK_TIMEOUT", SECONDS, root, "", "30.0",   \
      NULL, IGNORED, "The value is derived from raft.heartbeat.")                                  \
    X("bootstrap.dcs", "", MAP, bootstrap.dcs, "", NULL, NULL, BOOTSTRAP,                          \
      "The initial cluster-wide settings. To change them later, use pgbatonctl edit-config.")      \
    X("bootstrap.method", "", TEXT, bootstrap.method, "", "initdb", NULL, BOOTSTRAP,               \
      "How the first data directory is created: initdb, or the name of a section under "           \
      "bootstrap. In that section, command restores a backup, and recovery_conf holds the "        \
      "recovery settings.")                                                                        \
    X("bootstrap.initdb", "", ANY, bootstrap.initdb, "", NULL,                                     \
      "[{encoding: UTF8}, data-checksums]", BOOTSTRAP,                                             \
      "Options for initdb: a list of flags and {option: value} entries, or a map of options. By "  \
      "default, auth-local is peer, auth-host is scram-sha-256, the encoding is UTF8 if the "      \
      "locale allows it, and data checksums are enabled. no-data-checksums disables them in "      \
      "every PostgreSQL version.")                                                                 \
    X("bootstrap.limit_logical_messages", "", BOOL, bootstrap.limit_logical_messages, "", "false", \
      NULL, BOOTSTRAP,                                                                             \
      "In PostgreSQL 15 and older, any user can crash all replicas with a logical message of 1 "   \
      "GB. With true, the catalog is changed after initdb to limit messages to 256 MB.")           \
    X("bootstrap.pg_hba", "", LINES, bootstrap.pg_hba, "", NULL,                                   \
      "[\"host replication replicator 10.0.0.0/24 scram-sha-256\", \"host all all 10.0.0.0/24 "    \
      "scram-sha-256\"]",                                                                          \
      BOOTSTRAP,                                                                                   \
      "Rules to add at the top of the pg_hba.conf that initdb creates. In a standby cluster, "     \
      "reject rules and rules for the nodes' own logins go above the source cluster's rules, and " \
      "the rest go below.")                                                                        \
    X("bootstrap.users", "", MAP, bootstrap.users, "", NULL,                                       \
      "{app: {password: secret, options: [createdb]}}", BOOTSTRAP,                                 \
      "Roles to create in a new cluster. Each role name maps to a password and to options of "     \
      "CREATE ROLE.")                                                                              \
    X("bootstrap.post_bootstrap", "", COMMAND, bootstrap.post_bootstrap, "", NULL,                 \
      "/usr/local/bin/first.sh", BOOTSTRAP,                                                        \
      "A command to run when a new cluster is up. It receives a connection string.")               \
    X("bootstrap.post_init", "", COMMAND, bootstrap.post_init, "", NULL,                           \
      "/usr/local/bin/first.sh", BOOTSTRAP, "The old name of bootstrap.post_bootstrap.")           \
    X("tags", "", MAP, tags.all, "", NULL, NULL, RELOAD,                                           \
      "The properties of this node. You can add your own tags, which are displayed too. Health "   \
      "checks can filter on them with ?tag_NAME=VALUE.")                                           \
    X("tags.nofailover", "", BOOL, tags.nofailover, "", "false", NULL, RELOAD,                     \
      "This node is never promoted automatically.")                                                \
    X("tags.failover_priority", "", COUNT, tags.failover_priority, "", "1", NULL, RELOAD,          \
      "Among otherwise equal candidates, the one with the highest priority is promoted. A node "   \
      "with priority 0 is never promoted automatically.")                                          \
    X("tags.novote", "", BOOL, tags.novote, "", "false", NULL, RELOAD,                             \
      "This node joins as a read replica. It does not vote, and is never promoted automatically.") \
    X("tags.nosync", "", BOOL, tags.nosync, "", "false", NULL, RELOAD,                             \
      "This node is not used as a synchronous replica, unless synchronous_mode_strict is set and " \
      "no other replica is available.")                                                            \
    X("tags.sync_priority", "", COUNT, tags.sync_priority, "", "1", NULL, RELOAD,                  \
      "With synchronous_mode on, the replicas with the highest priority are chosen as "            \
      "synchronous. 0 is the same as nosync.")                                                     \
    X("tags.clonefrom", "", BOOL, tags.clonefrom, "", "false", NULL, RELOAD,                       \
      "New replicas are cloned from this node if possible.")                                       \
    X("tags.noloadbalance", "", BOOL, tags.noloadbalance, "", "false", NULL, RELOAD,               \
      "The health checks for read traffic return 503 on this node. recovery_min_apply_delay "      \
      "implies this tag, unless you set the tag to false.")                                        \
    X("tags.replicatefrom", "", TEXT, tags.replicatefrom, "", NULL, "n2", RELOAD,                  \
      "The name of the member from which this replica streams. If that is not possible, it "       \
      "streams from the primary.")                                                                 \
    X("tags.nostream", "", BOOL, tags.nostream, "", "false", NULL, RELOAD,                         \
      "This replica does not stream. It gets WAL only from the archive, using restore_command.")   \
    X("vip", "VIP", WORDS, vip, "", NULL, "[10.0.0.100/24]", RESTART,                              \
      "The virtual IP addresses (VIPs) at which clients reach the primary, whichever node it "     \
      "runs on. Specify the same list on every node. Only the primary holds the addresses.")       \
    X("vip_interface", "VIP_INTERFACE", TEXT, vip_interface, "", NULL, "eth0", RESTART,            \
      "The network interface for the VIP. The default is the interface that is in the same "       \
      "network.")                                                                                  \
    X("vip_switchover", "VIP_SWITCHOVER", BOOL, vip_switchover, "", "false", NULL, RELOAD,         \
      "If the VIP's interface on the primary loses its link, switches over to a node whose link "  \
      "is up, at most once an hour.")                                                              \
    X("vip_tickle", "VIP_TICKLE", BOOL, vip_tickle, "", "true", NULL, RELOAD,                      \
      "The node that takes over the VIP resets the client connections to the old primary, which "  \
      "would otherwise hang. With false, this node neither resets connections nor tells the "      \
      "other nodes which ones to reset.")                                                          \
    X("vip_hold_logins", "VIP_HOLD_LOGINS", BOOL, vip_hold_logins, "", "true", NULL, RELOAD,       \
      "During a switchover or restart of this primary, new connections to the VIP wait up to 10 "  \
      "seconds for the next primary. With false, they are refused.")                               \
    X("tls.authority_secret", "TLS_AUTHORITY_SECRET", SECRET, tls.authority_secret, "", NULL,      \
      "secret", RELOAD,                                                                            \
      "The key of the cluster's own certificate authority (CA), as printed by `pgbatonctl tls "    \
      "new-secret`. It must be the same on every node. The node uses it to issue and renew its "   \
      "own certificate for PostgreSQL and the API, unless you have configured one.")               \
    X("tls.other_authority_secret", "TLS_OTHER_AUTHORITY_SECRET", SECRET,                          \
      tls.other_authority_secret, "", NULL, "secret", RELOAD,                                      \
      "The key of a second CA that the node trusts while the CA is being replaced.")               \
    X("tls.names", "TLS_NAMES", WORDS, tls.names, "", NULL, "[db.example.com]", RELOAD,            \
      "Host names and addresses to include in the certificate, in addition to the node's own and " \
      "the VIP.")                                                                                  \
    X("tls.verify", "TLS_VERIFY", BOOL, tls.verify, "", "true", NULL, RELOAD,                      \
      "With true, replication, the daemon's connections and pgbatonctl's HTTP requests verify "    \
      "the certificates of the nodes. Set it to false until all nodes have a certificate.")        \
    X("tls.plain_http", "TLS_PLAIN_HTTP", CHOICE, tls.plain_http, "all|health|none", "all", NULL,  \
      RELOAD,                                                                                      \
      "Which requests from other machines the API accepts without TLS: all, only health checks "   \
      "and /patroni, or none.")                                                                    \
    X("on_event", "ON_EVENT", COMMAND, on_event, "", NULL, "/usr/local/bin/notify.sh", RELOAD,     \
      "A command to run when the primary changes, or the cluster's health verdict (ok, warning "   \
      "or wrong) does. It receives JSON on standard input. Set it on every node; only one of "     \
      "them runs it.")                                                                             \
    X("on_event_delay", "ON_EVENT_DELAY", SECONDS, on_event_delay_ms, "1..86400", "30", NULL,      \
      RELOAD,                                                                                      \
      "How long on_event waits after the health verdict changes. If the verdict changes back "     \
      "within this time, on_event does not run.")                                                  \
    X("on_event_risk_delay", "ON_EVENT_RISK_DELAY", SECONDS, on_event_risk_delay_ms, "0..604800",  \
      "0", NULL, RELOAD,                                                                           \
      "on_event also runs when a pause or replication lag has made failover impossible for this "  \
      "long. 0 disables this.")                                                                    \
    X("pgbouncer.hosts", "PGBOUNCER_HOSTS", WORDS, pgbouncer.hosts, "", NULL,                      \
      "[/var/run/postgresql]", RESTART,                                                            \
      "The Unix socket directory or the address of PgBouncer on this machine. The daemon pauses "  \
      "PgBouncer before a planned change of the primary, and resumes it afterwards. If there are " \
      "several PgBouncer processes, list one directory for each.")                                 \
    X("pgbouncer.port", "PGBOUNCER_PORT", COUNT, pgbouncer.port, "1..65535", "6432", NULL,         \
      RESTART, "The port of PgBouncer.")                                                           \
    X("pgbouncer.username", "PGBOUNCER_USERNAME", TEXT, pgbouncer.username, "", "pgbouncer", NULL, \
      RESTART,                                                                                     \
      "A user in PgBouncer's admin_users. The default, pgbouncer, can connect through a Unix "     \
      "socket without a password if PgBouncer runs as the same operating system user as "          \
      "PostgreSQL.")                                                                               \
    X("pgbouncer.password", "PGBOUNCER_PASSWORD", SECRET, pgbouncer.password, "", NULL, "secret",  \
      RESTART, "The password of that user.")                                                       \
    X("pgbouncer.pause_timeout", "PGBOUNCER_PAUSE_TIMEOUT", SECONDS, pgbouncer.pause_timeout_ms,   \
      "0..30", "5", NULL, RELOAD,                                                                  \
      "How long a planned stop of this primary waits for open transactions that use PgBouncer on " \
      "any node. Other PgBouncer clients wait during this time.")                                  \
    X("pgbouncer.databases_file", "PGBOUNCER_DATABASES_FILE", TEXT, pgbouncer.databases_file, "",  \
      NULL, "/var/lib/postgresql/databases.ini", RESTART,                                          \
      "The daemon writes PgBouncer's [databases] section to this file, with the address of the "   \
      "primary, and reloads PgBouncer. Add the line %include FILE to your pgbouncer.ini.")         \
    X("pgbouncer.databases", "", MAP, pgbouncer.databases, "", NULL,                               \
      "{app: pool_size=50, \"*\": \"\"}", RESTART,                                                 \
      "The databases to list in that file, with their options other than host and port. The "      \
      "default is all databases, with no further options.")                                        \
    X("pgbouncer.kill_on_failover", "PGBOUNCER_KILL_ON_FAILOVER", BOOL,                            \
      pgbouncer.kill_on_failover, "", "false", NULL, RELOAD,                                       \
      "PgBouncer before 1.24 cannot close individual connections to a failed primary. With true, " \
      "if those connections fill a pool, the daemon disconnects all clients of that database, "    \
      "including idle ones. True also makes the daemon resume all paused databases each time it "  \
      "starts. Requires databases_file.")                                                          \
    X("pgbouncer.hold_after_crash", "PGBOUNCER_HOLD_AFTER_CRASH", SECONDS,                         \
      pgbouncer.hold_after_crash_ms, "0..60", "0", NULL, RELOAD,                                   \
      "After the primary fails, clients of this PgBouncer wait up to this long for the next "      \
      "primary. With 0, they get errors until then.")                                              \
    X("pgbouncer.directory", "PGBOUNCER_DIRECTORY", TEXT, pgbouncer.directory, "", NULL,           \
      "/var/lib/postgresql/pgbouncer", RESTART,                                                    \
      "The directory in which the daemon maintains PgBouncer's auth_file, and an auth_hba_file "   \
      "with the primary's pg_hba rules. `pgbouncer enable` sets this.")                            \
    X("watchdog.mode", "", CHOICE, watchdog.mode, "off|automatic|required", "automatic", NULL,     \
      RELOAD,                                                                                      \
      "With automatic or required, a kernel watchdog is armed while this node is the primary.")    \
    X("watchdog.device", "", TEXT, watchdog.device, "", "/dev/watchdog", NULL, RELOAD,             \
      "The path of the watchdog device.")                                                          \
    X("watchdog.safety_margin", "", SECONDS, watchdog.safety_margin_ms, "-1..3600", "5", NULL,     \
      RELOAD,                                                                                      \
      "The watchdog fires this long before ttl expires; with -1, after half of ttl. However, it "  \
      "always waits at least 99 % of ttl, so that the guard can stop PostgreSQL first.")           \
    X("watchdog.driver", "", CHOICE, watchdog.driver, "default|testing", "default", NULL, RELOAD,  \
      "With testing, the device is a FIFO instead of a real watchdog.")                            \
    X("guard.program", "GUARD_PROGRAM", TEXT, guard.program, "", NULL,                             \
      "/usr/lib/pgbaton/pgbaton-guard", RESTART,                                                   \
      "The path of the guard program. By default, the daemon looks in its own directory, then in " \
      "PATH.")                                                                                     \
    X("guard.kill_budget", "GUARD_KILL_BUDGET", SECONDS, guard.kill_budget_ms, "0.01..60", NULL,   \
      "0.3", RELOAD,                                                                               \
      "If the leader lease is not renewed, PostgreSQL is stopped this long before the lease "      \
      "expires. The value is capped at a quarter of ttl. The default is derived from ttl.")

#define KEYS_HBA \
    "[\"local all all peer\", \"host replication replicator 10.0.0.0/24 scram-sha-256\"]"

/* The options of one database user; `who` is superuser, replication or rewind, `member` its
 * field. */
#define KEYS_USER(X, who, member, ENV, role)                                                       \
    X("authentication." #who ".username", ENV "_USERNAME", TEXT, member.username, "", NULL, role,  \
      RELOAD, "The name of the " #who " role.")                                                    \
    X("authentication." #who ".password", ENV "_PASSWORD", SECRET, member.password, "", NULL,      \
      "secret", RELOAD, "The password of the " #who " role.")                                      \
    X("authentication." #who ".next_password", ENV "_NEXT_PASSWORD", SECRET, member.next_password, \
      "", NULL, "secret", RELOAD,                                                                  \
      "During a password change, the daemon tries this password if the current one is rejected.")  \
    X("authentication." #who ".sslmode", ENV "_SSLMODE", TEXT, member.sslmode,                     \
      "disable|allow|prefer|require|verify-ca|verify-full", NULL, "prefer", RELOAD,                \
      "The libpq option sslmode.")                                                                 \
    X("authentication." #who ".sslkey", ENV "_SSLKEY", TEXT, member.sslkey, "", NULL,              \
      "/etc/pgbaton/pg.key", RELOAD, "The libpq option sslkey.")                                   \
    X("authentication." #who ".sslpassword", ENV "_SSLPASSWORD", SECRET, member.sslpassword, "",   \
      NULL, "secret", RELOAD, "The libpq option sslpassword.")                                     \
    X("authentication." #who ".sslcert", ENV "_SSLCERT", TEXT, member.sslcert, "", NULL,           \
      "/etc/pgbaton/pg.crt", RELOAD, "The libpq option sslcert.")                                  \
    X("authentication." #who ".sslrootcert", ENV "_SSLROOTCERT", TEXT, member.sslrootcert, "",     \
      NULL, "/etc/pgbaton/ca.crt", RELOAD, "The libpq option sslrootcert.")                        \
    X("authentication." #who ".sslcrl", ENV "_SSLCRL", TEXT, member.sslcrl, "", NULL,              \
      "/etc/pgbaton/ca.crl", RELOAD, "The libpq option sslcrl.")                                   \
    X("authentication." #who ".sslcrldir", ENV "_SSLCRLDIR", TEXT, member.sslcrldir, "", NULL,     \
      "/etc/pgbaton/crl", RELOAD, "The libpq option sslcrldir.")                                   \
    X("authentication." #who ".sslnegotiation", ENV "_SSLNEGOTIATION", TEXT,                       \
      member.sslnegotiation, "postgres|direct", NULL, "postgres", RELOAD,                          \
      "The libpq option sslnegotiation (libpq 17 and later).")                                     \
    X("authentication." #who ".gssencmode", ENV "_GSSENCMODE", TEXT, member.gssencmode,            \
      "disable|prefer|require", NULL, "prefer", RELOAD, "The libpq option gssencmode.")            \
    X("authentication." #who ".channel_binding", ENV "_CHANNEL_BINDING", TEXT,                     \
      member.channel_binding, "disable|prefer|require", NULL, "prefer", RELOAD,                    \
      "The libpq option channel_binding.")

/* Below `postgresql` of one node only. Fields of struct conf_postgresql. */
#define KEYS_POSTGRESQL_LOCAL(X)                                                                  \
    X("listen", "POSTGRESQL_LISTEN", LISTEN, listen, "5432", NULL, "0.0.0.0:5432", RESTART,       \
      "The addresses and port on which PostgreSQL listens.")                                      \
    X("connect_address", "POSTGRESQL_CONNECT_ADDRESS", ADDRESS, connect_address, "5432", NULL,    \
      "10.0.0.1:5432", RESTART,                                                                   \
      "The address at which clients and other nodes connect to PostgreSQL.")                      \
    X("proxy_address", "POSTGRESQL_PROXY_ADDRESS", ADDRESS, root, "", NULL, "10.0.0.1:6432",      \
      IGNORED,                                                                                    \
      "It is not published. To show the address of a pooler in /cluster, put it in a tag.")       \
    X("data_dir", "POSTGRESQL_DATA_DIR", TEXT, data_dir, "", NULL, "/var/lib/postgresql/data",    \
      RESTART, "The data directory of PostgreSQL.")                                               \
    X("config_dir", "POSTGRESQL_CONFIG_DIR", TEXT, config_dir, "", NULL, "/etc/postgresql",       \
      RESTART,                                                                                    \
      "The directory that contains postgresql.conf. The default is the directory with which "     \
      "PostgreSQL was last started, as in Debian's layout, or else data_dir.")                    \
    X("pgpass", "POSTGRESQL_PGPASS", TEXT, pgpass, "", NULL,                                      \
      "/var/lib/postgresql/.pgpass_pgbaton", RESTART,                                             \
      "The password file that the daemon writes for the client programs it runs. The default is " \
      "<data_dir>.pgpass. If the daemon cannot write there, it uses <raft.data_dir>/pgpass.")     \
    X("environment", "", MAP, environment, "", NULL, "{WALG_S3_PREFIX: \"s3://backups\"}",        \
      RESTART,                                                                                    \
      "Environment variables to set for PostgreSQL, its utilities and your own commands.")        \
    KEYS_USER(X, superuser, superuser, "SUPERUSER", "postgres")                                   \
    KEYS_USER(X, replication, replication, "REPLICATION", "replicator")                           \
    KEYS_USER(X, rewind, rewind_user, "REWIND", "rewind")

/* Below `postgresql` of a node and of the cluster-wide settings; the node's count. */
#define KEYS_POSTGRESQL_BOTH(X)                                                                    \
    X("config_base_name", "", TEXT, config_base_name, "", "postgresql", NULL, RESTART,             \
      "The name of the configuration file without .conf.")                                         \
    X("bin_dir", "POSTGRESQL_BIN_DIR", TEXT, bin_dir, "", NULL, "/usr/lib/postgresql/15/bin",      \
      RELOAD,                                                                                      \
      "The directory of the PostgreSQL binaries. If it is not set, the daemon searches PATH, "     \
      "then the directories that packages use.")                                                   \
    X("bin_name.pg_ctl", "POSTGRESQL_BIN_PG_CTL", TEXT, root, "", "pg_ctl", NULL, IGNORED,         \
      "The daemon does not run pg_ctl.")                                                           \
    X("bin_name.initdb", "POSTGRESQL_BIN_INITDB", TEXT, bin_name.initdb, "", "initdb", NULL,       \
      RELOAD, "An alternative name for the initdb binary.")                                        \
    X("bin_name.pg_controldata", "POSTGRESQL_BIN_PG_CONTROLDATA", TEXT, bin_name.pg_controldata,   \
      "", "pg_controldata", NULL, RELOAD, "An alternative name for the pg_controldata binary.")    \
    X("bin_name.pg_basebackup", "POSTGRESQL_BIN_PG_BASEBACKUP", TEXT, bin_name.pg_basebackup, "",  \
      "pg_basebackup", NULL, RELOAD, "An alternative name for the pg_basebackup binary.")          \
    X("bin_name.postgres", "POSTGRESQL_BIN_POSTGRES", TEXT, bin_name.postgres, "", "postgres",     \
      NULL, RELOAD, "An alternative name for the postgres binary.")                                \
    X("bin_name.pg_isready", "POSTGRESQL_BIN_PG_ISREADY", TEXT, root, "", "pg_isready", NULL,      \
      IGNORED, "The daemon does not run pg_isready.")                                              \
    X("bin_name.pg_rewind", "POSTGRESQL_BIN_PG_REWIND", TEXT, bin_name.pg_rewind, "", "pg_rewind", \
      NULL, RELOAD, "An alternative name for the pg_rewind binary.")                               \
    X("database", "", TEXT, database, "", "postgres", NULL, RELOAD,                                \
      "The database to which the daemon connects.")                                                \
    X("copy_log", "", BOOL, copy_log, "", "false", NULL, RELOAD,                                   \
      "With true, the daemon gets a copy of PostgreSQL's standard error, and counts the errors "   \
      "to judge the cluster's health. This takes effect at the next start of PostgreSQL. The "     \
      "daemon also sets log_line_prefix, unless it is in postgresql.parameters.")                  \
    X("use_unix_socket", "", BOOL, use_unix_socket, "", "false", NULL, RELOAD,                     \
      "The connection string passed to your own commands uses the Unix socket instead of the TCP " \
      "address.")                                                                                  \
    X("use_unix_socket_repl", "", BOOL, root, "", "false", NULL, IGNORED,                          \
      "The daemon does not open a replication connection to the local PostgreSQL.")                \
    X("use_slots", "", BOOL, use_slots, "", "true", NULL, RELOAD,                                  \
      "Every node keeps a replication slot for every other member. Only the cluster-wide value "   \
      "is used.")                                                                                  \
    X("use_pg_rewind", "", BOOL, use_pg_rewind, "", "true", NULL, RELOAD,                          \
      "Uses pg_rewind on a node whose timeline has diverged from the primary's.")                  \
    X("rewind", "", ANY, rewind, "", NULL, "[debug]", RELOAD, "Additional options for pg_rewind.") \
    X("remove_data_directory_on_rewind_failure", "", BOOL,                                         \
      remove_data_directory_on_rewind_failure, "", "false", NULL, RELOAD,                          \
      "If pg_rewind fails on a node, the node is cloned again. Data that exists only on that "     \
      "node is lost.")                                                                             \
    X("remove_data_directory_on_diverged_timelines", "", BOOL,                                     \
      remove_data_directory_on_diverged_timelines, "", "false", NULL, RELOAD,                      \
      "A node whose timeline has diverged is cloned again, even if pg_rewind is disabled or "      \
      "cannot be used. Data that exists only on that node is lost.")                               \
    X("remove_data_directory_on_missing_wal", "", BOOL, remove_data_directory_on_missing_wal, "",  \
      "true", NULL, RELOAD,                                                                        \
      "A replica is cloned again if it needs WAL that the primary has removed, or if its files "   \
      "are damaged. No data is lost, because the primary has it all.")                             \
    X("lost_wal_keep_size", "", BYTES, lost_wal_keep_size, "0..", "256MB", NULL, RELOAD,           \
      "Before a node is rewound or cloned, WAL that exists only on that node is copied to "        \
      "<data_dir>.lost. Old copies are removed when the total exceeds this size. `pgbatonctl "     \
      "lost` lists the copies.")                                                                   \
    X("create_replica_methods", "", WORDS, create_replica_methods, "", NULL, "[basebackup]",       \
      RELOAD,                                                                                      \
      "The methods for creating a replica, tried in order until one succeeds. Each method except " \
      "basebackup needs its own section under postgresql.")                                        \
    X("create_replica_method", "", WORDS, create_replica_method, "", NULL, "[basebackup]", RELOAD, \
      "The old name of create_replica_methods.")                                                   \
    X("basebackup", "", ANY, basebackup, "", NULL, "[{max-rate: 100M}]", RELOAD,                   \
      "Additional options for pg_basebackup.")                                                     \
    X("pg_ctl_timeout", "", SECONDS, root, "", "60", NULL, IGNORED,                                \
      "The daemon does not wait for a replica to finish starting.")                                \
    X("callbacks.on_reload", "", COMMAND, callbacks.on_reload, "", NULL,                           \
      "/usr/local/bin/callback.sh", RELOAD, "A command to run after PostgreSQL is reloaded.")      \
    X("callbacks.on_restart", "", COMMAND, callbacks.on_restart, "", NULL,                         \
      "/usr/local/bin/callback.sh", RELOAD, "A command to run after PostgreSQL restarts.")         \
    X("callbacks.on_role_change", "", COMMAND, callbacks.on_role_change, "", NULL,                 \
      "/usr/local/bin/callback.sh", RELOAD, "A command to run when the role of the node changes.") \
    X("callbacks.on_start", "", COMMAND, callbacks.on_start, "", NULL,                             \
      "/usr/local/bin/callback.sh", RELOAD, "A command to run after PostgreSQL starts.")           \
    X("callbacks.on_stop", "", COMMAND, callbacks.on_stop, "", NULL, "/usr/local/bin/callback.sh", \
      RELOAD, "A command to run after PostgreSQL stops.")                                          \
    X("pre_promote", "", COMMAND, pre_promote, "", NULL, "/usr/local/bin/pre_promote.sh", RELOAD,  \
      "A command to run before a promotion. If it fails, the node is not promoted.")               \
    X("before_stop", "", COMMAND, before_stop, "", NULL, "/usr/local/bin/before_stop.sh", RELOAD,  \
      "A command to run before every stop of PostgreSQL. Its exit status is ignored.")             \
    X("krbsrvname", "", TEXT, krbsrvname, "", NULL, "postgres", RELOAD,                            \
      "The Kerberos service name.")                                                                \
    X("custom_conf", "", TEXT, custom_conf, "", NULL, "/etc/postgresql/custom.conf", RELOAD,       \
      "A configuration file to include first, instead of the original postgresql.conf.")           \
    X("recovery_conf", "", MAP, recovery_conf, "", NULL,                                           \
      "{restore_command: \"cp /archive/%f %p\"}", RELOAD, "Recovery settings for replicas.")       \
    X("parameters", "", MAP, parameters, "", NULL, "{shared_buffers: 1GB}", RELOAD,                \
      "PostgreSQL configuration parameters.")                                                      \
    X("parameters_primary", "", MAP, parameters_primary, "", NULL, "{archive_timeout: 60}",        \
      RELOAD, "Parameters that apply only to the primary.")                                        \
    X("parameters_replica", "", MAP, parameters_replica, "", NULL, "{statement_timeout: 60s}",     \
      RELOAD, "Parameters that apply only to replicas.")                                           \
    X("parameters_standby_leader", "", MAP, parameters_standby_leader, "", NULL, "{}", RELOAD,     \
      "Parameters that apply only to the leader of a standby cluster.")                            \
    X("pg_hba", "", LINES, pg_hba, "", NULL, KEYS_HBA, RELOAD,                                     \
      "The complete contents of pg_hba.conf, as a list of lines.")                                 \
    X("pg_hba_primary", "", LINES, pg_hba_primary, "", NULL, KEYS_HBA, RELOAD,                     \
      "The complete contents of pg_hba.conf on the primary.")                                      \
    X("pg_hba_replica", "", LINES, pg_hba_replica, "", NULL, KEYS_HBA, RELOAD,                     \
      "The complete contents of pg_hba.conf on replicas.")                                         \
    X("pg_hba_standby_leader", "", LINES, pg_hba_standby_leader, "", NULL, KEYS_HBA, RELOAD,       \
      "The complete contents of pg_hba.conf on the leader of a standby cluster.")                  \
    X("pg_ident", "", LINES, pg_ident, "", NULL, "[\"map system_user role\"]", RELOAD,             \
      "The complete contents of pg_ident.conf, as a list of lines.")                               \
    X("pg_ident_primary", "", LINES, pg_ident_primary, "", NULL, "[]", RELOAD,                     \
      "The complete contents of pg_ident.conf on the primary.")                                    \
    X("pg_ident_replica", "", LINES, pg_ident_replica, "", NULL, "[]", RELOAD,                     \
      "The complete contents of pg_ident.conf on replicas.")                                       \
    X("pg_ident_standby_leader", "", LINES, pg_ident_standby_leader, "", NULL, "[]", RELOAD,       \
      "The complete contents of pg_ident.conf on the leader of a standby cluster.")

/* Cluster-wide settings. Fields of struct conf_dynamic. */
#define KEYS_DYNAMIC(X)                                                                            \
    X("ttl", "", SECONDS, ttl_ms, "1..86400", "2", NULL, RELOAD,                                   \
      "The duration of the leader lease. A failed primary is replaced after about this time. "     \
      "Values above one hour are treated as one hour.")                                            \
    X("loop_wait", "", SECONDS, root, "", "10", NULL, IGNORED,                                     \
      "The daemon checks PostgreSQL once a second, and reacts to changes immediately.")            \
    X("retry_timeout", "", SECONDS, retry_timeout_ms, "0..", "10", NULL, RELOAD,                   \
      "A primary that loses its quorum is frozen, and is killed if the quorum does not return "    \
      "within this time. With 0, it is stopped immediately.")                                      \
    X("maximum_lag_on_failover", "", BYTES, maximum_lag_on_failover_bytes, "0..", "1048576", NULL, \
      RELOAD, "A replica that lags by more than this is not promoted.")                            \
    X("maximum_lag_on_syncnode", "", BYTES, maximum_lag_on_syncnode_bytes, "-1..", "-1", NULL,     \
      RELOAD,                                                                                      \
      "A replica that stays more than this far behind the most advanced replica is not used as a " \
      "synchronous replica. -1 means no limit.")                                                   \
    X("max_timelines_history", "", COUNT, max_timelines_history, "0..", "0", NULL, RELOAD,         \
      "The number of timelines that GET /history shows. 0 shows all.")                             \
    X("check_timeline", "", BOOL, root, "", "false", NULL, IGNORED,                                \
      "A replica on an old timeline is never promoted.")                                           \
    X("primary_start_timeout", "", SECONDS, primary_start_timeout_ms, "0..86400", "300", NULL,     \
      RELOAD,                                                                                      \
      "How long a failed primary may take to recover on its own node before a failover. With 0, "  \
      "the failover is immediate.")                                                                \
    X("master_start_timeout", "", SECONDS, master_start_timeout_ms, "0..86400", NULL, "300",       \
      RELOAD, "The old name of primary_start_timeout.")                                            \
    X("keep_primary_after_crash", "", BOOL, keep_primary_after_crash, "", "false", NULL, RELOAD,   \
      "With true, a primary whose PostgreSQL has crashed always restarts on the same node, if it " \
      "can. With false, a replica takes over if that loses no data.")                              \
    X("end_blocking_sessions", "", BOOL, end_blocking_sessions, "", "true", NULL, RELOAD,          \
      "Allows the daemon to terminate user sessions that block all logins, or that block replay "  \
      "on a replica. With false, `list` only reports them. Superuser sessions are only reported "  \
      "either way. However, any session that blocks a change of primary is terminated.")           \
    X("primary_probe_timeout", "", SECONDS, primary_probe_timeout_ms, "0..86400", "30", NULL,      \
      RELOAD,                                                                                      \
      "A primary that is running but accepts no logins or commits is replaced after this time. A " \
      "replica that refuses all logins for this long returns 503, and is restarted if its shared " \
      "memory was deleted. 0 disables all of this.")                                               \
    X("primary_stop_timeout", "", SECONDS, primary_stop_timeout_ms, "0..86400", "0", NULL, RELOAD, \
      "If a fast shutdown of the primary takes longer than this, it becomes an immediate "         \
      "shutdown. 0 means 30 s.")                                                                   \
    X("master_stop_timeout", "", SECONDS, master_stop_timeout_ms, "0..86400", NULL, "0", RELOAD,   \
      "The old name of primary_stop_timeout.")                                                     \
    X("prewarm_timeout", "", SECONDS, prewarm_timeout_ms, "0..3600", "30", NULL, RELOAD,           \
      "Before a switchover, the candidate spends up to this long loading the blocks that the "     \
      "primary has cached. Clients are served during this time. 0 disables prewarming. If you do " \
      "not set it, prewarming takes at most 8 s for POST /switchover, and 3 s for the switchover " \
      "when you stop the primary's daemon.")                                                       \
    X("hand_over_archiving", "", BOOL, hand_over_archiving, "", "false", NULL, RELOAD,             \
      "With true, a switchover, restart or reboot does not wait for your own archive_command, "    \
      "and the next primary archives the remaining WAL. It is not needed with the archive "        \
      "command of auto_backup.")                                                                   \
    X("accept_findings", "", WORDS, accept_findings, "", NULL, "[fsync_off@n3]", RELOAD,           \
      "Findings (problems that `list` or `check` reports) to downgrade to notes. Each entry is a " \
      "finding's code, optionally followed by @MEMBER, :SUBJECT, or both.")                        \
    X("manual_rejects", "", LINES, manual_rejects, "", NULL, "[]", RELOAD,                         \
      "The rejects that were added by hand to the primary's pg_hba.conf. The primary maintains "   \
      "this list, and each node adds it to its own rules.")                                        \
    X("pgbouncer_nodes", "", WORDS, pgbouncer_nodes, "", NULL, "[n1, n2]", RELOAD,                 \
      "The nodes on which `pgbouncer enable` was run. While the list is not empty, the primary "   \
      "maintains the role that PgBouncer uses to look up passwords. An empty list drops that "     \
      "role.")                                                                                     \
    X("port_probe_interval", "", SECONDS, port_probe_interval_ms, "0..3600", "30", NULL, RELOAD,   \
      "How often a node opens a test connection to each other member, to detect a firewall that "  \
      "blocks the PostgreSQL or HTTP port. Values below 2 s are treated as 2 s, and 0 disables "   \
      "the test.")                                                                                 \
    X("primary_race_backoff", "", SECONDS, root, "", "0", NULL, IGNORED,                           \
      "There is no leader race: the Raft leader chooses the next primary.")                        \
    X("synchronous_mode", "", CHOICE, synchronous_mode, "off|on|quorum", "off", NULL, RELOAD,      \
      "With on or quorum, a commit waits until replicas have received it, so a failover loses no " \
      "commits. With on, it waits for specific replicas; with quorum, for whichever respond "      \
      "first. A new cluster is created with quorum unless its settings specify a mode.")           \
    X("synchronous_mode_strict", "", BOOL, synchronous_mode_strict, "", "false", NULL, RELOAD,     \
      "Controls what happens when no replica is available. With true, commits wait for one. With " \
      "false, they continue without one.")                                                         \
    X("synchronous_node_count", "", COUNT, synchronous_node_count, "1..15", "1", NULL, RELOAD,     \
      "The number of replicas that must confirm a commit.")                                        \
    X("synchronous_cross_site", "", CHOICE, synchronous_cross_site,                                \
      "any|local_only|remote_only|prefer_local|prefer_remote|balanced", "any", NULL, RELOAD,       \
      "Restricts synchronous replicas to the primary's site (local) or to other sites (remote), "  \
      "or prefers one of the two. With balanced, they are chosen from each site in turn.")         \
    X("manage_synchronized_standby_slots", "", BOOL, manage_synchronized_standby_slots, "",        \
      "false", NULL, RELOAD,                                                                       \
      "With true, the subscriber of a failover slot receives a commit only after all synchronous " \
      "replicas have it. Requires synchronous_mode and PostgreSQL 17 or later.")                   \
    X("self_signed_tls", "", BOOL, self_signed_tls, "", "false", NULL, RELOAD,                     \
      "With true, PostgreSQL offers TLS with a self-signed certificate, unless your own settings " \
      "override that. A new cluster without tls.authority_secret is created with true.")           \
    X("shared_authority", "", BOOL, shared_authority, "", "false", NULL, RELOAD,                   \
      "Declares that the other site has the same tls.authority_secret, so that the nodes verify "  \
      "server certificates even in a standby cluster. invite-cluster sets it for both sites.")     \
    X("strict_reads", "", BOOL, strict_reads, "", "false", NULL, RELOAD,                           \
      "With true, the next primary waits until the old primary's lease has expired. With false, "  \
      "a synchronous failover is faster, but clients can read stale rows from the old primary. A " \
      "new cluster is created with true.")                                                         \
    X("failsafe_mode", "", BOOL, failsafe_mode, "", "false", NULL, RELOAD,                         \
      "A primary that has lost its quorum keeps serving as long as it can reach every member "     \
      "that runs PostgreSQL.")                                                                     \
    X("tuned_for.memory", "", BYTES, tuned_memory_bytes, "67108864..", NULL, "8GB", RELOAD,        \
      "The amount of memory from which shared_buffers, work_mem and similar parameters are "       \
      "derived, unless you set them. A node with less memory uses lower values. `pgbatonctl "      \
      "tune` sets it.")                                                                            \
    X("tuned_for.processors", "", COUNT, tuned_processors, "1..", NULL, "4", RELOAD,               \
      "The number of processors from which the parallel worker settings are derived, unless you "  \
      "set them. It works like tuned_for.memory.")                                                 \
    X("tuned_for.measured.memory", "", BYTES, measured_memory_bytes, "1..", NULL, "8GB", RELOAD,   \
      "The memory that `pgbatonctl tune` last measured. If you set tuned_for.memory lower than "   \
      "this, tune keeps your value.")                                                              \
    X("tuned_for.measured.processors", "", COUNT, measured_processors, "1..", NULL, "4", RELOAD,   \
      "The same as tuned_for.measured.memory, for tuned_for.processors.")                          \
    X("pause", "", BOOL, pause, "", "false", NULL, RELOAD,                                         \
      "Disables all automatic actions: there is no failover, and the daemons do not start or "     \
      "stop PostgreSQL.")                                                                          \
    X("pgbaton_operation.kind", "", TEXT, operation.kind, "", NULL, "restore", RELOAD,             \
      "The command that paused the cluster. The command sets this section, which is removed when " \
      "that pause ends.")                                                                          \
    X("pgbaton_operation.node", "", TEXT, operation.node, "", NULL, "n1", RELOAD,                  \
      "The member on which that command runs.")                                                    \
    X("pgbaton_operation.back", "", TEXT, operation.back, "", NULL, "restore --undo", RELOAD,      \
      "The pgbatonctl arguments that undo that command.")                                          \
    X("member_slots_ttl", "", SECONDS, member_slots_ttl_ms, "0..31536000", "30min", NULL, RELOAD,  \
      "How long the slot of an absent member is kept. The same limit applies to unused slots "     \
      "that pgbaton does not know, and to a replica's copy of a logical slot that the primary "    \
      "has lost.")                                                                                 \
    X("slots", "", MAP, slots, "", NULL, "{archive: {type: physical}}", RELOAD,                    \
      "Permanent replication slots, at most 256. They are kept on every node, so that a consumer " \
      "or subscriber can continue on the next primary.")                                           \
    X("permanent_slots", "", MAP, permanent_slots, "", NULL, "{}", RELOAD,                         \
      "The old name of slots.")                                                                    \
    X("permanent_replication_slots", "", MAP, permanent_replication_slots, "", NULL, "{}", RELOAD, \
      "The old name of slots.")                                                                    \
    X("ignore_slots", "", LIST, ignore_slots, "", NULL, "[{name: b, type: logical}]", RELOAD,      \
      "Replication slots that the daemon does not manage.")                                        \
    X("standby_cluster.host", "", TEXT, standby_cluster.host, "", NULL, "10.1.0.1", RELOAD,        \
      "Makes this a standby cluster, which replicates from the primary of another cluster at "     \
      "this host. Separate multiple hosts with commas.")                                           \
    X("standby_cluster.port", "", TEXT, standby_cluster.port, "", NULL, "5432", RELOAD,            \
      "The port of the source primary. If it is not set, 5432 is used.")                           \
    X("standby_cluster.primary_slot_name", "", TEXT, standby_cluster.primary_slot_name, "", NULL,  \
      "site_b", RELOAD,                                                                            \
      "The replication slot to use on the source primary. You must create it yourself.")           \
    X("standby_cluster.create_replica_methods", "", WORDS, standby_cluster.create_replica_methods, \
      "", NULL, "[basebackup]", RELOAD, "The methods used to clone the source primary.")           \
    X("standby_cluster.restore_command", "", COMMAND, standby_cluster.restore_command, "", NULL,   \
      "cp /archive/%f %p", RELOAD,                                                                 \
      "The command that fetches WAL from the archive of the source cluster.")                      \
    X("standby_cluster.archive_cleanup_command", "", COMMAND,                                      \
      standby_cluster.archive_cleanup_command, "", NULL, "pg_archivecleanup /archive %r", RELOAD,  \
      "The command that removes WAL that is no longer needed from that archive.")                  \
    X("standby_cluster.recovery_min_apply_delay", "", TEXT,                                        \
      standby_cluster.recovery_min_apply_delay, "", NULL, "1h", RELOAD,                            \
      "The standby leader delays WAL replay by this long.")                                        \
    X("auto_backup.stanza", "", TEXT, backup.stanza, "", NULL, "ha", RELOAD,                       \
      "The name of a pgBackRest stanza. If it is set, the primary archives WAL and takes "         \
      "backups. Archiving starts at the next restart of PostgreSQL.")                              \
    X("auto_backup.directory", "", TEXT, backup.directory, "", NULL, "/srv/backup", RELOAD,        \
      "The repository directory, which all nodes must share. If it is not set, repo1 in "          \
      "pgbackrest.conf is used.")                                                                  \
    X("auto_backup.keep", "", COUNT, backup.keep, "1..9999999", NULL, "2", RELOAD,                 \
      "The number of full backups to keep, together with all later backups and WAL. If it is not " \
      "set, the retention settings in pgbackrest.conf apply.")                                     \
    X("auto_backup.keep_days", "", COUNT, backup.keep_days, "0..36500", "0", NULL, RELOAD,         \
      "Keeps enough backups to restore to any time within this many days, even if that takes "     \
      "more full backups than auto_backup.keep. The extra backups expire early if the "            \
      "repository's disk is nearly full. `setup` and `backup enable` set this to 7.")              \
    X("auto_backup.every", "", SECONDS, backup.every_ms, "10..31536000", "24h", NULL, RELOAD,      \
      "The interval between backups.")                                                             \
    X("auto_backup.at", "", TEXT, backup.at, "", "02:00", NULL, RELOAD,                            \
      "The time of day of the backup, in UTC. Further backups are due at intervals of "            \
      "auto_backup.every from that time.")                                                         \
    X("auto_backup.full_every", "", SECONDS, backup.full_every_ms, "0..31536000", "7d", NULL,      \
      RELOAD,                                                                                      \
      "The interval between full backups. The backups in between contain only what has changed.")  \
    X("auto_backup.verify", "", BOOL, backup.verify, "", "false", NULL, RELOAD,                    \
      "After each full backup, the primary verifies the whole repository before anything "         \
      "expires. An object store may charge for these reads. `setup` and `backup enable` set "      \
      "this.")                                                                                     \
    X("auto_backup.fast", "", BOOL, backup.fast, "", "false", NULL, RELOAD,                        \
      "Backups use zstd compression and half of the processors, up to four. Your own pgBackRest "  \
      "options take precedence. `setup` and `backup enable` set this for a new stanza.")           \
    X("auto_backup.allow_gap", "", BOOL, backup.allow_gap, "", "false", NULL, RELOAD,              \
      "If unarchived WAL is about to fill the disk, pgbaton drops it to keep the database "        \
      "running. You cannot restore to a time between that point and the next backup. `setup` "     \
      "sets this to true when it configures backups.")                                             \
    X("auto_backup.offsite_every", "", SECONDS, backup.offsite_every_ms, "0..31536000", "0", NULL, \
      RELOAD,                                                                                      \
      "The interval between backups to each additional repository in pgbackrest.conf, such as "    \
      "repo2. With 0, those repositories receive only WAL. `backup enable repo2` sets 24h.")       \
    X("auto_backup.offsite_at", "", TEXT, backup.offsite_at, "", "04:00", NULL, RELOAD,            \
      "The same as auto_backup.at, for the additional repositories.")                              \
    X("auto_backup.offsite_full_every", "", SECONDS, backup.offsite_full_every_ms, "0..31536000",  \
      "7d", NULL, RELOAD, "The same as auto_backup.full_every, for the additional repositories.")  \
    X("auto_backup.upgraded_from", "", TEXT, backup.upgraded_from, "", NULL,                       \
      "7301234567890123456", RELOAD,                                                               \
      "Allows the cluster to take over a stanza whose database has this system identifier. "       \
      "`pgbatonctl upgrade` sets it.")                                                             \
    X("postgresql", "", MAP, postgresql, "", NULL,                                                 \
      "{use_pg_rewind: true, parameters: {max_connections: 200}}", RELOAD,                         \
      "The settings of the postgresql section, for all nodes. Addresses, directories and "         \
      "passwords are ignored here.")

#endif
