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

#define CONF_TYPE_MAP(X)                                                                     \
    X(TEXT, "text")                          /* const char *; a range has its only words */  \
    X(SECRET, "text")                        /* const char *; never shown */                 \
    X(COMMAND, "a command line")             /* const char *, for the shell */               \
    X(COUNT, "a whole number")               /* int64_t */                                   \
    X(SECONDS, "seconds (or 500ms, 5min)")   /* int64_t, milliseconds */                     \
    X(BYTES, "bytes (or 16MB, 1GB)")         /* int64_t */                                   \
    X(MODE, "permission bits as 0640")       /* int64_t */                                   \
    X(BOOL, "true or false")                 /* bool */                                      \
    X(CHOICE, "one of a few words")          /* int: place among the words */                \
    X(ADDRESS, "host:port")                  /* struct conf_address */                       \
    X(LISTEN, "host[,host...]:port")         /* struct conf_address */                       \
    X(ADDRESSES, "a list of host:port")      /* struct conf_addresses */                     \
    X(WORDS, "a list of texts")              /* const struct node *, a list */               \
    X(LINES, "a list of lines")              /* the same; one text is not split at commas */ \
    X(LIST, "a list")                        /* const struct node *, a list */               \
    X(MAP, "a map")                          /* const struct node *, a map */                \
    X(ANY, "a list or a map")                /* const struct node * */                       \
    X(FIELDS, "a text, or a list of fields") /* the same */

#define CONF_WHEN_MAP(X)                                                \
    X(RELOAD, "reload")         /* A reload applies it. */              \
    X(RESTART, "restart")       /* It needs a restart of the daemon. */ \
    X(BOOTSTRAP, "new cluster") /* Read when a new cluster is made. */  \
    X(IGNORED, "no effect")     /* Patroni has it, and there is nothing here that it could do. */

/* What one node is told. Fields of struct conf. */
#define KEYS_LOCAL(X)                                                                              \
    X("scope", "SCOPE", TEXT, scope, "", NULL, "demo", RESTART,                                    \
      "The name of the cluster. It is the same on every node, and PostgreSQL's cluster_name.")     \
    X("namespace", "NAMESPACE", TEXT, root, "", "/service", NULL, IGNORED,                         \
      "There is no external store whose paths would need it.")                                     \
    X("name", "NAME", TEXT, name, "", NULL, "n1", RESTART,                                         \
      "The name of this node. No other node of the cluster has it.")                               \
    X("site", "SITE", TEXT, site, "", NULL, "dc1", RELOAD,                                         \
      "The data centre or zone of this node. Clones and failovers prefer nodes of the same site.") \
    X("witness", "WITNESS", BOOL, witness, "", "false", NULL, RESTART,                             \
      "A witness votes and runs no PostgreSQL. It has no section postgresql.")                     \
    X("thread_pool_size", "THREAD_POOL_SIZE", COUNT, root, "", "5", NULL, IGNORED,                 \
      "One thread does all the work.")                                                             \
    X("thread_stack_size", "THREAD_STACK_SIZE", TEXT, root, "", "512kB", NULL, IGNORED,            \
      "One thread does all the work.")                                                             \
    X("log.type", "LOG_TYPE", CHOICE, log.type, "plain|json", "plain", NULL, RELOAD,               \
      "With json each line is an object with the fields that log.format names.")                   \
    X("log.level", "LOG_LEVEL", CHOICE, log.level, "DEBUG|INFO|WARNING|ERROR|CRITICAL", "INFO",    \
      NULL, RELOAD, "Less important lines are not written.")                                       \
    X("log.traceback_level", "LOG_TRACEBACK_LEVEL", TEXT, root, "", "ERROR", NULL, IGNORED,        \
      "There are no tracebacks.")                                                                  \
    X("log.format", "LOG_FORMAT", FIELDS, log.fields, "",                                          \
      "%(asctime)s %(levelname)s: %(message)s", NULL, RELOAD,                                      \
      "The shape of a line, with the fields of Python's logging. For type json it may be a list "  \
      "of fields, and {field: other name}.")                                                       \
    X("log.dateformat", "LOG_DATEFORMAT", TEXT, root, "", NULL, "%Y-%m-%d", IGNORED,               \
      "Times are always written as YYYY-MM-DD HH:MM:SS,mmm.")                                      \
    X("log.static_fields", "LOG_STATIC_FIELDS", MAP, log.static_fields, "", NULL,                  \
      "{app: pgbaton}", RELOAD, "These fields are added to each line of JSON.")                    \
    X("log.max_queue_size", "LOG_MAX_QUEUE_SIZE", COUNT, root, "", "1000", NULL, IGNORED,          \
      "The queue always holds 64 KiB of lines.")                                                   \
    X("log.dir", "LOG_DIR", TEXT, log.dir, "", NULL, "/var/log/pgbaton", RELOAD,                   \
      "The log goes to a file in this directory. Without it the log goes to standard error.")      \
    X("log.mode", "LOG_MODE", MODE, log.mode, "0..0777", "0644", NULL, RELOAD,                     \
      "The permission bits of the log file.")                                                      \
    X("log.file_size", "LOG_FILE_SIZE", BYTES, log.file_size_bytes, "0..", "25000000", NULL,       \
      RELOAD, "A log file is rotated before it grows past this size. 0: it is never rotated.")     \
    X("log.file_num", "LOG_FILE_NUM", COUNT, log.file_num, "0..", "4", NULL, RELOAD,               \
      "This many rotated files are kept. In place of more than 1000, 1000 larger ones are.")       \
    X("log.loggers", "LOG_LOGGERS", MAP, root, "", NULL, "{urllib3: WARNING}", IGNORED,            \
      "These are levels of Python's loggers.")                                                     \
    X("log.deduplicate_heartbeat_logs", "LOG_DEDUPLICATE_HEARTBEAT_LOGS", BOOL, root, "", "false", \
      NULL, IGNORED, "No line is written for a heartbeat.")                                        \
    X("restapi.listen", "RESTAPI_LISTEN", LISTEN, restapi.listen, "8008", NULL, "0.0.0.0:8008",    \
      RESTART, "The API listens here.")                                                            \
    X("restapi.connect_address", "RESTAPI_CONNECT_ADDRESS", ADDRESS, restapi.connect_address,      \
      "8008", NULL, "10.0.0.1:8008", RESTART, "Other nodes and tools reach the API here.")         \
    X("restapi.authentication.username", "RESTAPI_USERNAME", TEXT,                                 \
      restapi.authentication.username, "", NULL, "admin", RELOAD,                                  \
      "A caller that changes something through the API must give this name.")                      \
    X("restapi.authentication.password", "RESTAPI_PASSWORD", SECRET,                               \
      restapi.authentication.password, "", NULL, "secret", RELOAD,                                 \
      "A caller that changes something through the API must give this password.")                  \
    X("restapi.authentication.next_password", "RESTAPI_NEXT_PASSWORD", SECRET,                     \
      restapi.authentication.next_password, "", NULL, "secret", RELOAD,                            \
      "The API also takes this password, while the password is being changed.")                    \
    X("restapi.auth", "", SECRET, restapi.auth, "", NULL, "admin:secret", RELOAD,                  \
      "Name and password in one text, as older files have them.")                                  \
    X("restapi.certfile", "RESTAPI_CERTFILE", TEXT, restapi.certfile, "", NULL,                    \
      "/etc/pgbaton/api.crt", RESTART,                                                             \
      "The certificate of the API (PEM). With it the API speaks HTTPS.")                           \
    X("restapi.keyfile", "RESTAPI_KEYFILE", TEXT, restapi.keyfile, "", NULL,                       \
      "/etc/pgbaton/api.key", RESTART,                                                             \
      "The key of the certificate, if it is not in the same file.")                                \
    X("restapi.keyfile_password", "RESTAPI_KEYFILE_PASSWORD", SECRET, restapi.keyfile_password,    \
      "", NULL, "secret", RESTART, "The password of that key.")                                    \
    X("restapi.cafile", "RESTAPI_CAFILE", TEXT, restapi.cafile, "", NULL, "/etc/pgbaton/ca.crt",   \
      RESTART, "These authorities sign the certificates of clients.")                              \
    X("restapi.ciphers", "RESTAPI_CIPHERS", TEXT, restapi.ciphers, "", NULL,                       \
      "SECURE128:-VERS-ALL:+VERS-TLS1.3", RESTART,                                                 \
      "The priority string of GnuTLS for HTTPS. A list of OpenSSL stands for TLS 1.2 and later "   \
      "with strong ciphers.")                                                                      \
    X("restapi.verify_client", "RESTAPI_VERIFY_CLIENT", CHOICE, restapi.verify_client,             \
      "none|optional|required", "none", NULL, RESTART,                                             \
      "With optional, a caller that changes something must show a certificate. With required, "    \
      "every caller must.")                                                                        \
    X("restapi.allowlist", "RESTAPI_ALLOWLIST", WORDS, restapi.allowlist, "", NULL,                \
      "[10.0.0.0/24]", RELOAD,                                                                     \
      "Only these hosts and networks may change something. Without a list, a login or client "     \
      "certificates, only root and PostgreSQL's user may, on the node itself.")                    \
    X("restapi.allowlist_include_members", "RESTAPI_ALLOWLIST_INCLUDE_MEMBERS", BOOL,              \
      restapi.allowlist_include_members, "", "false", NULL, RELOAD,                                \
      "The members of the cluster may change something, too.")                                     \
    X("restapi.http_extra_headers", "RESTAPI_HTTP_EXTRA_HEADERS", MAP, restapi.http_extra_headers, \
      "", NULL, "{X-Frame-Options: SAMEORIGIN}", RELOAD,                                           \
      "These headers are added to every answer.")                                                  \
    X("restapi.https_extra_headers", "RESTAPI_HTTPS_EXTRA_HEADERS", MAP,                           \
      restapi.https_extra_headers, "", NULL, "{Strict-Transport-Security: max-age=31536000}",      \
      RELOAD, "These headers are added to every answer over HTTPS.")                               \
    X("restapi.request_queue_size", "RESTAPI_REQUEST_QUEUE_SIZE", COUNT,                           \
      restapi.request_queue_size, "0..4096", "5", NULL, RESTART,                                   \
      "This many connections may wait to be accepted. At least 64 always may.")                    \
    X("restapi.thread_pool_size", "", COUNT, root, "", "5", NULL, IGNORED,                         \
      "One thread answers everything, from memory.")                                               \
    X("restapi.server_tokens", "RESTAPI_SERVER_TOKENS", CHOICE, restapi.server_tokens,             \
      "original|productonly|minimal", "original", NULL, RELOAD,                                    \
      "It decides how much the header Server tells.")                                              \
    X("ctl.authentication.username", "CTL_USERNAME", TEXT, ctl.authentication.username, "", NULL,  \
      "admin", RELOAD,                                                                             \
      "The command line gives this name to the API. The default is that of restapi.")              \
    X("ctl.authentication.password", "CTL_PASSWORD", SECRET, ctl.authentication.password, "",      \
      NULL, "secret", RELOAD,                                                                      \
      "The command line gives this password to the API. The default is that of restapi.")          \
    X("ctl.auth", "", SECRET, ctl.auth, "", NULL, "admin:secret", RELOAD,                          \
      "Name and password in one text, as older files have them.")                                  \
    X("ctl.insecure", "CTL_INSECURE", BOOL, ctl.insecure, "", "false", NULL, RELOAD,               \
      "The command line does not check the certificates of the API.")                              \
    X("ctl.cacert", "CTL_CACERT", TEXT, ctl.cacert, "", NULL, "/etc/pgbaton/ca.crt", RELOAD,       \
      "These authorities sign the certificates of the API. The default is restapi.cafile.")        \
    X("ctl.certfile", "CTL_CERTFILE", TEXT, ctl.certfile, "", NULL, "/etc/pgbaton/client.crt",     \
      RELOAD, "The command line shows this certificate to the API.")                               \
    X("ctl.keyfile", "CTL_KEYFILE", TEXT, ctl.keyfile, "", NULL, "/etc/pgbaton/client.key",        \
      RELOAD, "The key of that certificate.")                                                      \
    X("ctl.keyfile_password", "CTL_KEYFILE_PASSWORD", SECRET, ctl.keyfile_password, "", NULL,      \
      "secret", RELOAD, "The password of that key.")                                               \
    X("ctl.hosts", "CTL_HOSTS", WORDS, ctl.hosts, "", NULL, "[\"http://10.0.0.1:8008\"]", RELOAD,  \
      "The command line tries these addresses of the API, one after the other. The default is "    \
      "this node, then its partners.")                                                             \
    X("raft.self_addr", "RAFT_SELF_ADDR", ADDRESS, raft.self_addr, "2222", NULL, "10.0.0.1:2222",  \
      RESTART, "The other nodes reach the consensus of this node here.")                           \
    X("raft.bind_addr", "RAFT_BIND_ADDR", LISTEN, raft.bind_addr, "2222", NULL, "0.0.0.0:2222",    \
      RESTART, "The consensus listens here. The default is raft.self_addr.")                       \
    X("raft.partner_addrs", "RAFT_PARTNER_ADDRS", ADDRESSES, raft.partner_addrs, "2222", NULL,     \
      "[\"10.0.0.2:2222\", \"10.0.0.3:2222\"]", RESTART,                                           \
      "The raft.self_addr of every other node. It is read until the node has joined; from then "   \
      "on the cluster's own list counts.")                                                         \
    X("raft.wait_for_partners", "RAFT_WAIT_FOR_PARTNERS", BOOL, raft.wait_for_partners, "",        \
      "true", NULL, RESTART,                                                                       \
      "Nodes without a Raft store begin a cluster only with all partners. With false a majority "  \
      "is enough, so nodes that have lost their disks may begin a second one.")                    \
    X("raft.moved_addrs", "", MAP, raft.moved_addrs, "", NULL,                                     \
      "{\"10.0.0.2:2222\": \"10.9.0.2:2222\"}", RESTART,                                           \
      "The present addresses of nodes whose raft.self_addr is an address that they had before.")   \
    X("raft.data_dir", "RAFT_DATA_DIR", TEXT, raft.data_dir, "", ".", "/var/lib/pgbaton", RESTART, \
      "The directory of the replicated log.")                                                      \
    X("raft.password", "RAFT_PASSWORD", SECRET, raft.password, "", NULL, "change me", RESTART,     \
      "All nodes share this password. They speak TLS 1.3 with a key that is made of it.")          \
    X("raft.old_password", "RAFT_OLD_PASSWORD", SECRET, raft.old_password, "", NULL, "secret",     \
      RESTART,                                                                                     \
      "While the password is being changed node by node, the nodes that still have only this one " \
      "are understood.")                                                                           \
    X("raft.certfile", "RAFT_CERTFILE", TEXT, raft.certfile, "", NULL, "/etc/pgbaton/raft.crt",    \
      RESTART,                                                                                     \
      "The nodes know each other by certificates instead of a password. This is the one of this "  \
      "node. If the file is renewed, the daemon reads it again by itself.")                        \
    X("raft.keyfile", "RAFT_KEYFILE", TEXT, raft.keyfile, "", NULL, "/etc/pgbaton/raft.key",       \
      RESTART, "The key of that certificate.")                                                     \
    X("raft.cafile", "RAFT_CAFILE", TEXT, raft.cafile, "", NULL, "/etc/pgbaton/ca.crt", RESTART,   \
      "These authorities sign the certificates of the other nodes.")                               \
    X("raft.insecure", "RAFT_INSECURE", BOOL, raft.insecure, "", "false", NULL, RESTART,           \
      "The nodes speak plain text. This is for experiments only.")                                 \
    X("raft.heartbeat", "RAFT_HEARTBEAT", SECONDS, raft.heartbeat_ms, "0.01..10", "0.1", NULL,     \
      RESTART,                                                                                     \
      "The Raft leader sends a heartbeat this often. After five to seven missed ones there is an " \
      "election.")                                                                                 \
    X("raft.min_timeout", "RAFT_MIN_TIMEOUT", SECONDS, root, "", "0.4", NULL, IGNORED,             \
      "It follows from raft.heartbeat.")                                                           \
    X("raft.max_timeout", "RAFT_MAX_TIMEOUT", SECONDS, root, "", "1.4", NULL, IGNORED,             \
      "It follows from raft.heartbeat.")                                                           \
    X("raft.connection_timeout", "RAFT_CONNECTION_TIMEOUT", SECONDS, root, "", "3.5", NULL,        \
      IGNORED, "It follows from raft.heartbeat.")                                                  \
    X("raft.append_entries_period", "RAFT_APPEND_ENTRIES_PERIOD", SECONDS, root, "", "0.1", NULL,  \
      IGNORED, "It follows from raft.heartbeat.")                                                  \
    X("raft.connection_retry_time", "RAFT_CONNECTION_RETRY_TIME", SECONDS, root, "", "5.0", NULL,  \
      IGNORED, "It follows from raft.heartbeat.")                                                  \
    X("raft.leader_fallback_timeout", "RAFT_LEADER_FALLBACK_TIMEOUT", SECONDS, root, "", "30.0",   \
      NULL, IGNORED, "It follows from raft.heartbeat.")                                            \
    X("bootstrap.dcs", "", MAP, bootstrap.dcs, "", NULL, NULL, BOOTSTRAP,                          \
      "The first cluster-wide settings. Later they are changed with pgbatonctl edit-config.")      \
    X("bootstrap.method", "", TEXT, bootstrap.method, "", "initdb", NULL, BOOTSTRAP,               \
      "What makes the first data directory: initdb, or the name of a section here with a "         \
      "command that restores a backup, and with recovery_conf.")                                   \
    X("bootstrap.initdb", "", ANY, bootstrap.initdb, "", NULL,                                     \
      "[{encoding: UTF8}, data-checksums]", BOOTSTRAP,                                             \
      "The options of initdb: flags, and {option: value}; or a map of options. Unless they are "   \
      "given, auth-local is peer and auth-host is scram-sha-256, the encoding is UTF8 if the "     \
      "locale allows it, and data checksums are on. no-data-checksums turns them off in every "    \
      "version.")                                                                                  \
    X("bootstrap.limit_logical_messages", "", BOOL, bootstrap.limit_logical_messages, "", "false", \
      NULL, BOOTSTRAP,                                                                             \
      "Up to PostgreSQL 15 any user can crash all replicas with a logical message of 1 GB. With "  \
      "true, initdb is followed by a change of the catalogue that limits messages to 256 MB.")     \
    X("bootstrap.pg_hba", "", LINES, bootstrap.pg_hba, "", NULL,                                   \
      "[\"host replication replicator 10.0.0.0/24 scram-sha-256\", \"host all all 10.0.0.0/24 "    \
      "scram-sha-256\"]",                                                                          \
      BOOTSTRAP,                                                                                   \
      "These lines come before those of the pg_hba.conf that initdb made. In a standby cluster "   \
      "only the rejects and the logins of the nodes come before the lines of the source.")         \
    X("bootstrap.users", "", MAP, bootstrap.users, "", NULL,                                       \
      "{app: {password: secret, options: [createdb]}}", BOOTSTRAP,                                 \
      "These roles are made in a new cluster. Each name has a password and options of CREATE "     \
      "ROLE.")                                                                                     \
    X("bootstrap.post_bootstrap", "", COMMAND, bootstrap.post_bootstrap, "", NULL,                 \
      "/usr/local/bin/first.sh", BOOTSTRAP,                                                        \
      "This command is run with a connection string when a new cluster is up.")                    \
    X("bootstrap.post_init", "", COMMAND, bootstrap.post_init, "", NULL,                           \
      "/usr/local/bin/first.sh", BOOTSTRAP, "The old name of bootstrap.post_bootstrap.")           \
    X("tags", "", MAP, tags.all, "", NULL, NULL, RELOAD,                                           \
      "The properties of this node. Tags other than these are shown, and tag_ filters can use "    \
      "them.")                                                                                     \
    X("tags.nofailover", "", BOOL, tags.nofailover, "", "false", NULL, RELOAD,                     \
      "This node never becomes primary by itself.")                                                \
    X("tags.failover_priority", "", COUNT, tags.failover_priority, "", "1", NULL, RELOAD,          \
      "Among equal candidates the one with the highest priority becomes primary. With 0 a node "   \
      "never does.")                                                                               \
    X("tags.novote", "", BOOL, tags.novote, "", "false", NULL, RELOAD,                             \
      "This node joins as a replica for reads: it gets no vote, and never becomes primary by "     \
      "itself.")                                                                                   \
    X("tags.nosync", "", BOOL, tags.nosync, "", "false", NULL, RELOAD,                             \
      "Commits wait for this node only with synchronous_mode_strict, if no other is there.")       \
    X("tags.sync_priority", "", COUNT, tags.sync_priority, "", "1", NULL, RELOAD,                  \
      "With synchronous_mode on, commits wait for the replicas with the highest priority; 0 is "   \
      "nosync.")                                                                                   \
    X("tags.clonefrom", "", BOOL, tags.clonefrom, "", "false", NULL, RELOAD,                       \
      "New replicas are copied from this node if possible.")                                       \
    X("tags.noloadbalance", "", BOOL, tags.noloadbalance, "", "false", NULL, RELOAD,               \
      "The health checks for reading answer 503 on this node. recovery_min_apply_delay implies "   \
      "this tag, unless you set it to false.")                                                     \
    X("tags.replicatefrom", "", TEXT, tags.replicatefrom, "", NULL, "n2", RELOAD,                  \
      "This replica streams from the member with this name if possible, else from the primary.")   \
    X("tags.nostream", "", BOOL, tags.nostream, "", "false", NULL, RELOAD,                         \
      "This replica gets its WAL from the archive alone, by restore_command.")                     \
    X("vip", "VIP", WORDS, vip, "", NULL, "[10.0.0.100/24]", RESTART,                              \
      "Clients reach the primary at these addresses, on whichever node it runs. They are the "     \
      "same "                                                                                      \
      "on every node. Only the primary has them.")                                                 \
    X("vip_interface", "VIP_INTERFACE", TEXT, vip_interface, "", NULL, "eth0", RESTART,            \
      "The addresses of vip are set on this interface. Without it, it is the one that is in the "  \
      "same network.")                                                                             \
    X("vip_switchover", "VIP_SWITCHOVER", BOOL, vip_switchover, "", "false", NULL, RELOAD,         \
      "If the interface of vip loses its link on the primary, it switches over to a node that "    \
      "has its link, at most once an hour.")                                                       \
    X("vip_tickle", "VIP_TICKLE", BOOL, vip_tickle, "", "true", NULL, RELOAD,                      \
      "The node that takes the addresses of vip over ends the dead sessions of the old primary, "  \
      "which would otherwise hang. With false this node neither ends any nor reports its own.")    \
    X("vip_hold_logins", "VIP_HOLD_LOGINS", BOOL, vip_hold_logins, "", "true", NULL, RELOAD,       \
      "While this primary hands over or restarts, new logins at the addresses of vip wait for "    \
      "the next primary, for up to 10 seconds. With false they are refused.")                      \
    X("tls.authority_secret", "TLS_AUTHORITY_SECRET", SECRET, tls.authority_secret, "", NULL,      \
      "secret", RELOAD,                                                                            \
      "The key of the cluster's own certificate authority, as `pgbatonctl tls new-secret` prints " \
      "it. It is the same on every node. With it the node issues and renews its own certificate "  \
      "for PostgreSQL and the API, unless you have given them one.")                               \
    X("tls.other_authority_secret", "TLS_OTHER_AUTHORITY_SECRET", SECRET,                          \
      tls.other_authority_secret, "", NULL, "secret", RELOAD,                                      \
      "While the authority is being replaced, the node trusts this one too.")                      \
    X("tls.names", "TLS_NAMES", WORDS, tls.names, "", NULL, "[db.example.com]", RELOAD,            \
      "The certificate also has these host names and addresses, beside those of the node and "     \
      "of vip.")                                                                                   \
    X("tls.verify", "TLS_VERIFY", BOOL, tls.verify, "", "true", NULL, RELOAD,                      \
      "Replication, the daemon's logins and pgbatonctl's HTTP calls verify the certificates of "   \
      "the nodes. Set it to false while some nodes have none yet.")                                \
    X("tls.plain_http", "TLS_PLAIN_HTTP", CHOICE, tls.plain_http, "all|health|none", "all", NULL,  \
      RELOAD,                                                                                      \
      "Which calls of other machines the API answers without TLS: all, only health checks and "    \
      "/patroni, or none.")                                                                        \
    X("on_event", "ON_EVENT", COMMAND, on_event, "", NULL, "/usr/local/bin/notify.sh", RELOAD,     \
      "This command gets JSON on its standard input after each change of the primary, and when "   \
      "the verdict has changed. Give it to every node: one of them runs it.")                      \
    X("on_event_delay", "ON_EVENT_DELAY", SECONDS, on_event_delay_ms, "1..86400", "30", NULL,      \
      RELOAD, "on_event is told if the verdict has not changed back after this long.")             \
    X("on_event_risk_delay", "ON_EVENT_RISK_DELAY", SECONDS, on_event_risk_delay_ms, "0..604800",  \
      "0", NULL, RELOAD,                                                                           \
      "on_event is told if a pause or lag has forbidden a failover for this long. 0: never.")      \
    X("pgbouncer.hosts", "PGBOUNCER_HOSTS", WORDS, pgbouncer.hosts, "", NULL,                      \
      "[/var/run/postgresql]", RESTART,                                                            \
      "The PgBouncer on this machine: the directory of its Unix socket, or its address. Before a " \
      "planned change of the primary the daemon pauses it, and then resumes it. Several "          \
      "processes of PgBouncer have a directory each.")                                             \
    X("pgbouncer.port", "PGBOUNCER_PORT", COUNT, pgbouncer.port, "1..65535", "6432", NULL,         \
      RESTART, "The port of PgBouncer.")                                                           \
    X("pgbouncer.username", "PGBOUNCER_USERNAME", TEXT, pgbouncer.username, "", "pgbouncer", NULL, \
      RESTART,                                                                                     \
      "A user who may give commands to PgBouncer (admin_users). The default may do so through a "  \
      "Unix socket, without a password, if PgBouncer runs as PostgreSQL's user.")                  \
    X("pgbouncer.password", "PGBOUNCER_PASSWORD", SECRET, pgbouncer.password, "", NULL, "secret",  \
      RESTART, "The password of that user.")                                                       \
    X("pgbouncer.pause_timeout", "PGBOUNCER_PAUSE_TIMEOUT", SECONDS, pgbouncer.pause_timeout_ms,   \
      "0..30", "5", NULL, RELOAD,                                                                  \
      "A planned stop of this primary waits this long for transactions that come through a "       \
      "PgBouncer, on whichever node. Other clients of PgBouncer wait meanwhile.")                  \
    X("pgbouncer.databases_file", "PGBOUNCER_DATABASES_FILE", TEXT, pgbouncer.databases_file, "",  \
      NULL, "/var/lib/postgresql/databases.ini", RESTART,                                          \
      "The daemon writes the section [databases] of PgBouncer to this file, with the address of "  \
      "the primary, and has PgBouncer read it. Your pgbouncer.ini has the line %include FILE.")    \
    X("pgbouncer.databases", "", MAP, pgbouncer.databases, "", NULL,                               \
      "{app: pool_size=50, \"*\": \"\"}", RESTART,                                                 \
      "The databases in that file, with what they have beside host and port. The default is all "  \
      "databases, with nothing else.")                                                             \
    X("pgbouncer.kill_on_failover", "PGBOUNCER_KILL_ON_FAILOVER", BOOL,                            \
      pgbouncer.kill_on_failover, "", "false", NULL, RELOAD,                                       \
      "If connections to a lost primary fill a pool, and PgBouncer cannot end them one by one "    \
      "(before 1.24), the daemon ends all clients of that database, also the idle ones. Each "     \
      "start of the daemon then resumes all paused databases. It needs databases_file.")           \
    X("pgbouncer.hold_after_crash", "PGBOUNCER_HOLD_AFTER_CRASH", SECONDS,                         \
      pgbouncer.hold_after_crash_ms, "0..60", "0", NULL, RELOAD,                                   \
      "If the primary is lost, clients of this PgBouncer wait for the next one for up to this "    \
      "long. 0: they get errors meanwhile.")                                                       \
    X("pgbouncer.directory", "PGBOUNCER_DIRECTORY", TEXT, pgbouncer.directory, "", NULL,           \
      "/var/lib/postgresql/pgbouncer", RESTART,                                                    \
      "Here the daemon keeps PgBouncer's auth_file, and the primary's pg_hba as its "              \
      "auth_hba_file. `pgbouncer enable` sets this.")                                              \
    X("watchdog.mode", "", CHOICE, watchdog.mode, "off|automatic|required", "automatic", NULL,     \
      RELOAD,                                                                                      \
      "With automatic and required a kernel watchdog is armed while this node is primary.")        \
    X("watchdog.device", "", TEXT, watchdog.device, "", "/dev/watchdog", NULL, RELOAD,             \
      "The device of the watchdog.")                                                               \
    X("watchdog.safety_margin", "", SECONDS, watchdog.safety_margin_ms, "-1..3600", "5", NULL,     \
      RELOAD,                                                                                      \
      "The watchdog fires this long before ttl ends, and with -1 after half of ttl. But it is "    \
      "the last resort: it never fires before the guard had 99 % of ttl to end PostgreSQL.")       \
    X("watchdog.driver", "", CHOICE, watchdog.driver, "default|testing", "default", NULL, RELOAD,  \
      "With testing the device is a FIFO.")                                                        \
    X("guard.program", "GUARD_PROGRAM", TEXT, guard.program, "", NULL,                             \
      "/usr/lib/pgbaton/pgbaton-guard", RESTART,                                                   \
      "The path of the guard. The default is beside the daemon, else in PATH.")                    \
    X("guard.kill_budget", "GUARD_KILL_BUDGET", SECONDS, guard.kill_budget_ms, "0.01..60", NULL,   \
      "0.3", RELOAD,                                                                               \
      "A PostgreSQL whose lease is not renewed is stopped this long before the lease ends, but "   \
      "at most a quarter of ttl. The default follows from ttl.")

#define KEYS_HBA \
    "[\"local all all peer\", \"host replication replicator 10.0.0.0/24 scram-sha-256\"]"

/* The options of one database user; `who` is superuser, replication or rewind, `member` its
 * field. */
#define KEYS_USER(X, who, member, ENV, role)                                                       \
    X("authentication." #who ".username", ENV "_USERNAME", TEXT, member.username, "", NULL, role,  \
      RELOAD, "The name of the role " #who ".")                                                    \
    X("authentication." #who ".password", ENV "_PASSWORD", SECRET, member.password, "", NULL,      \
      "secret", RELOAD, "The password of the role " #who ".")                                      \
    X("authentication." #who ".next_password", ENV "_NEXT_PASSWORD", SECRET, member.next_password, \
      "", NULL, "secret", RELOAD,                                                                  \
      "The daemon tries this one if the password is refused, while that is being changed.")        \
    X("authentication." #who ".sslmode", ENV "_SSLMODE", TEXT, member.sslmode,                     \
      "disable|allow|prefer|require|verify-ca|verify-full", NULL, "prefer", RELOAD,                \
      "The option sslmode of libpq.")                                                              \
    X("authentication." #who ".sslkey", ENV "_SSLKEY", TEXT, member.sslkey, "", NULL,              \
      "/etc/pgbaton/pg.key", RELOAD, "The option sslkey of libpq.")                                \
    X("authentication." #who ".sslpassword", ENV "_SSLPASSWORD", SECRET, member.sslpassword, "",   \
      NULL, "secret", RELOAD, "The option sslpassword of libpq.")                                  \
    X("authentication." #who ".sslcert", ENV "_SSLCERT", TEXT, member.sslcert, "", NULL,           \
      "/etc/pgbaton/pg.crt", RELOAD, "The option sslcert of libpq.")                               \
    X("authentication." #who ".sslrootcert", ENV "_SSLROOTCERT", TEXT, member.sslrootcert, "",     \
      NULL, "/etc/pgbaton/ca.crt", RELOAD, "The option sslrootcert of libpq.")                     \
    X("authentication." #who ".sslcrl", ENV "_SSLCRL", TEXT, member.sslcrl, "", NULL,              \
      "/etc/pgbaton/ca.crl", RELOAD, "The option sslcrl of libpq.")                                \
    X("authentication." #who ".sslcrldir", ENV "_SSLCRLDIR", TEXT, member.sslcrldir, "", NULL,     \
      "/etc/pgbaton/crl", RELOAD, "The option sslcrldir of libpq.")                                \
    X("authentication." #who ".sslnegotiation", ENV "_SSLNEGOTIATION", TEXT,                       \
      member.sslnegotiation, "postgres|direct", NULL, "postgres", RELOAD,                          \
      "The option sslnegotiation of libpq, version 17 and later.")                                 \
    X("authentication." #who ".gssencmode", ENV "_GSSENCMODE", TEXT, member.gssencmode,            \
      "disable|prefer|require", NULL, "prefer", RELOAD, "The option gssencmode of libpq.")         \
    X("authentication." #who ".channel_binding", ENV "_CHANNEL_BINDING", TEXT,                     \
      member.channel_binding, "disable|prefer|require", NULL, "prefer", RELOAD,                    \
      "The option channel_binding of libpq.")

/* Below `postgresql` of one node only. Fields of struct conf_postgresql. */
#define KEYS_POSTGRESQL_LOCAL(X)                                                                  \
    X("listen", "POSTGRESQL_LISTEN", LISTEN, listen, "5432", NULL, "0.0.0.0:5432", RESTART,       \
      "PostgreSQL listens here.")                                                                 \
    X("connect_address", "POSTGRESQL_CONNECT_ADDRESS", ADDRESS, connect_address, "5432", NULL,    \
      "10.0.0.1:5432", RESTART, "Clients and other nodes reach PostgreSQL here.")                 \
    X("proxy_address", "POSTGRESQL_PROXY_ADDRESS", ADDRESS, root, "", NULL, "10.0.0.1:6432",      \
      IGNORED, "It is not published. If a tag has the address of the pooler, /cluster shows it.") \
    X("data_dir", "POSTGRESQL_DATA_DIR", TEXT, data_dir, "", NULL, "/var/lib/postgresql/data",    \
      RESTART, "The data directory.")                                                             \
    X("config_dir", "POSTGRESQL_CONFIG_DIR", TEXT, config_dir, "", NULL, "/etc/postgresql",       \
      RESTART,                                                                                    \
      "The directory of postgresql.conf. The default is the one with which PostgreSQL was last "  \
      "started, as in Debian's layout, or else data_dir.")                                        \
    X("pgpass", "POSTGRESQL_PGPASS", TEXT, pgpass, "", NULL,                                      \
      "/var/lib/postgresql/.pgpass_pgbaton", RESTART,                                             \
      "The daemon writes this password file for programs that connect. The default is data_dir "  \
      "with .pgpass at its end, or pgpass in raft.data_dir if the daemon may not write there.")   \
    X("environment", "", MAP, environment, "", NULL, "{WALG_S3_PREFIX: \"s3://backups\"}",        \
      RESTART, "The daemon sets these variables for PostgreSQL, its programs and your commands.") \
    KEYS_USER(X, superuser, superuser, "SUPERUSER", "postgres")                                   \
    KEYS_USER(X, replication, replication, "REPLICATION", "replicator")                           \
    KEYS_USER(X, rewind, rewind_user, "REWIND", "rewind")

/* Below `postgresql` of a node and of the cluster-wide settings; the node's count. */
#define KEYS_POSTGRESQL_BOTH(X)                                                                    \
    X("config_base_name", "", TEXT, config_base_name, "", "postgresql", NULL, RESTART,             \
      "The name of the configuration file without .conf.")                                         \
    X("bin_dir", "POSTGRESQL_BIN_DIR", TEXT, bin_dir, "", NULL, "/usr/lib/postgresql/15/bin",      \
      RELOAD,                                                                                      \
      "The directory of PostgreSQL's programs. Without it they are looked for in PATH, then "      \
      "where packages put them.")                                                                  \
    X("bin_name.pg_ctl", "POSTGRESQL_BIN_PG_CTL", TEXT, root, "", "pg_ctl", NULL, IGNORED,         \
      "The daemon does not run pg_ctl.")                                                           \
    X("bin_name.initdb", "POSTGRESQL_BIN_INITDB", TEXT, bin_name.initdb, "", "initdb", NULL,       \
      RELOAD, "Another name for the program initdb.")                                              \
    X("bin_name.pg_controldata", "POSTGRESQL_BIN_PG_CONTROLDATA", TEXT, bin_name.pg_controldata,   \
      "", "pg_controldata", NULL, RELOAD, "Another name for the program pg_controldata.")          \
    X("bin_name.pg_basebackup", "POSTGRESQL_BIN_PG_BASEBACKUP", TEXT, bin_name.pg_basebackup, "",  \
      "pg_basebackup", NULL, RELOAD, "Another name for the program pg_basebackup.")                \
    X("bin_name.postgres", "POSTGRESQL_BIN_POSTGRES", TEXT, bin_name.postgres, "", "postgres",     \
      NULL, RELOAD, "Another name for the program postgres.")                                      \
    X("bin_name.pg_isready", "POSTGRESQL_BIN_PG_ISREADY", TEXT, root, "", "pg_isready", NULL,      \
      IGNORED, "The daemon does not run pg_isready.")                                              \
    X("bin_name.pg_rewind", "POSTGRESQL_BIN_PG_REWIND", TEXT, bin_name.pg_rewind, "", "pg_rewind", \
      NULL, RELOAD, "Another name for the program pg_rewind.")                                     \
    X("database", "", TEXT, database, "", "postgres", NULL, RELOAD,                                \
      "The daemon connects to this database.")                                                     \
    X("copy_log", "", BOOL, copy_log, "", "false", NULL, RELOAD,                                   \
      "From PostgreSQL's next start on, the daemon gets a copy of what it writes to standard "     \
      "error, and counts the errors for the verdict. It also sets log_line_prefix, unless "        \
      "postgresql.parameters has one.")                                                            \
    X("use_unix_socket", "", BOOL, use_unix_socket, "", "false", NULL, RELOAD,                     \
      "Your commands get the Unix socket in their connection string, not the address.")            \
    X("use_unix_socket_repl", "", BOOL, root, "", "false", NULL, IGNORED,                          \
      "The daemon makes no replication connection to its own PostgreSQL.")                         \
    X("use_slots", "", BOOL, use_slots, "", "true", NULL, RELOAD,                                  \
      "Every node keeps a replication slot for every other member. Only the cluster-wide setting " \
      "counts.")                                                                                   \
    X("use_pg_rewind", "", BOOL, use_pg_rewind, "", "true", NULL, RELOAD,                          \
      "A node whose history has left that of the primary is rewound.")                             \
    X("rewind", "", ANY, rewind, "", NULL, "[debug]", RELOAD, "Further options of pg_rewind.")     \
    X("remove_data_directory_on_rewind_failure", "", BOOL,                                         \
      remove_data_directory_on_rewind_failure, "", "false", NULL, RELOAD,                          \
      "A node on which pg_rewind failed is cloned. What only this node has is lost.")              \
    X("remove_data_directory_on_diverged_timelines", "", BOOL,                                     \
      remove_data_directory_on_diverged_timelines, "", "false", NULL, RELOAD,                      \
      "The same, even if pg_rewind is off or cannot help.")                                        \
    X("remove_data_directory_on_missing_wal", "", BOOL, remove_data_directory_on_missing_wal, "",  \
      "true", NULL, RELOAD,                                                                        \
      "A replica that needs WAL which the primary has removed is cloned, and so is one whose "     \
      "files are damaged. It has nothing that the primary lacks.")                                 \
    X("lost_wal_keep_size", "", BYTES, lost_wal_keep_size, "0..", "256MB", NULL, RELOAD,           \
      "Before a node is rewound or cloned, WAL that only this node has is copied to "              \
      "<data_dir>.lost. Old copies are removed when they need more room than this. "               \
      "`pgbatonctl lost` lists them.")                                                             \
    X("create_replica_methods", "", WORDS, create_replica_methods, "", NULL, "[basebackup]",       \
      RELOAD,                                                                                      \
      "A new replica is made by the first of these methods that succeeds. Each method but "        \
      "basebackup has a map of its own here.")                                                     \
    X("create_replica_method", "", WORDS, create_replica_method, "", NULL, "[basebackup]", RELOAD, \
      "The old name of create_replica_methods.")                                                   \
    X("basebackup", "", ANY, basebackup, "", NULL, "[{max-rate: 100M}]", RELOAD,                   \
      "Further options of pg_basebackup.")                                                         \
    X("pg_ctl_timeout", "", SECONDS, root, "", "60", NULL, IGNORED,                                \
      "The daemon does not wait for a replica that starts.")                                       \
    X("callbacks.on_reload", "", COMMAND, callbacks.on_reload, "", NULL,                           \
      "/usr/local/bin/callback.sh", RELOAD, "This command is run after a reload.")                 \
    X("callbacks.on_restart", "", COMMAND, callbacks.on_restart, "", NULL,                         \
      "/usr/local/bin/callback.sh", RELOAD, "This command is run after a restart.")                \
    X("callbacks.on_role_change", "", COMMAND, callbacks.on_role_change, "", NULL,                 \
      "/usr/local/bin/callback.sh", RELOAD, "This command is run when the role changes.")          \
    X("callbacks.on_start", "", COMMAND, callbacks.on_start, "", NULL,                             \
      "/usr/local/bin/callback.sh", RELOAD, "This command is run after a start.")                  \
    X("callbacks.on_stop", "", COMMAND, callbacks.on_stop, "", NULL, "/usr/local/bin/callback.sh", \
      RELOAD, "This command is run after a stop.")                                                 \
    X("pre_promote", "", COMMAND, pre_promote, "", NULL, "/usr/local/bin/pre_promote.sh", RELOAD,  \
      "This command is run before a promotion. If it fails, the node is not promoted.")            \
    X("before_stop", "", COMMAND, before_stop, "", NULL, "/usr/local/bin/before_stop.sh", RELOAD,  \
      "This command is run before every stop. Its result does not count.")                         \
    X("krbsrvname", "", TEXT, krbsrvname, "", NULL, "postgres", RELOAD,                            \
      "The service name for Kerberos.")                                                            \
    X("custom_conf", "", TEXT, custom_conf, "", NULL, "/etc/postgresql/custom.conf", RELOAD,       \
      "This file is included first, in place of the postgresql.conf that was found.")              \
    X("recovery_conf", "", MAP, recovery_conf, "", NULL,                                           \
      "{restore_command: \"cp /archive/%f %p\"}", RELOAD, "The recovery settings of replicas.")    \
    X("parameters", "", MAP, parameters, "", NULL, "{shared_buffers: 1GB}", RELOAD,                \
      "The parameters of PostgreSQL.")                                                             \
    X("parameters_primary", "", MAP, parameters_primary, "", NULL, "{archive_timeout: 60}",        \
      RELOAD, "Parameters that only the primary has.")                                             \
    X("parameters_replica", "", MAP, parameters_replica, "", NULL, "{statement_timeout: 60s}",     \
      RELOAD, "Parameters that only replicas have.")                                               \
    X("parameters_standby_leader", "", MAP, parameters_standby_leader, "", NULL, "{}", RELOAD,     \
      "Parameters that only the leader of a standby cluster has.")                                 \
    X("pg_hba", "", LINES, pg_hba, "", NULL, KEYS_HBA, RELOAD, "All lines of pg_hba.conf.")        \
    X("pg_hba_primary", "", LINES, pg_hba_primary, "", NULL, KEYS_HBA, RELOAD,                     \
      "All lines of pg_hba.conf on the primary.")                                                  \
    X("pg_hba_replica", "", LINES, pg_hba_replica, "", NULL, KEYS_HBA, RELOAD,                     \
      "All lines of pg_hba.conf on replicas.")                                                     \
    X("pg_hba_standby_leader", "", LINES, pg_hba_standby_leader, "", NULL, KEYS_HBA, RELOAD,       \
      "All lines of pg_hba.conf on the leader of a standby cluster.")                              \
    X("pg_ident", "", LINES, pg_ident, "", NULL, "[\"map system_user role\"]", RELOAD,             \
      "All lines of pg_ident.conf.")                                                               \
    X("pg_ident_primary", "", LINES, pg_ident_primary, "", NULL, "[]", RELOAD,                     \
      "All lines of pg_ident.conf on the primary.")                                                \
    X("pg_ident_replica", "", LINES, pg_ident_replica, "", NULL, "[]", RELOAD,                     \
      "All lines of pg_ident.conf on replicas.")                                                   \
    X("pg_ident_standby_leader", "", LINES, pg_ident_standby_leader, "", NULL, "[]", RELOAD,       \
      "All lines of pg_ident.conf on the leader of a standby cluster.")

/* Cluster-wide settings. Fields of struct conf_dynamic. */
#define KEYS_DYNAMIC(X)                                                                            \
    X("ttl", "", SECONDS, ttl_ms, "1..86400", "2", NULL, RELOAD,                                   \
      "A primary serves under a lease of this length. A lost primary is replaced after about "     \
      "this time. More than an hour counts as an hour.")                                           \
    X("loop_wait", "", SECONDS, root, "", "10", NULL, IGNORED,                                     \
      "The daemon looks at PostgreSQL once a second, and it reacts to changes at once.")           \
    X("retry_timeout", "", SECONDS, retry_timeout_ms, "0..", "10", NULL, RELOAD,                   \
      "A primary without a majority is frozen, and waits this long for one. Then it is killed. "   \
      "0: it is stopped at once.")                                                                 \
    X("maximum_lag_on_failover", "", BYTES, maximum_lag_on_failover_bytes, "0..", "1048576", NULL, \
      RELOAD, "A replica that is further behind is not promoted.")                                 \
    X("maximum_lag_on_syncnode", "", BYTES, maximum_lag_on_syncnode_bytes, "-1..", "-1", NULL,     \
      RELOAD,                                                                                      \
      "Commits do not wait for a replica that stays further behind the best one. -1: no limit.")   \
    X("max_timelines_history", "", COUNT, max_timelines_history, "0..", "0", NULL, RELOAD,         \
      "GET /history shows this many timelines. With 0 it shows all.")                              \
    X("check_timeline", "", BOOL, root, "", "false", NULL, IGNORED,                                \
      "A replica on an old timeline is never promoted.")                                           \
    X("primary_start_timeout", "", SECONDS, primary_start_timeout_ms, "0..86400", "300", NULL,     \
      RELOAD,                                                                                      \
      "A failed primary has this long to come back where it was. With 0 another one takes over "   \
      "at once.")                                                                                  \
    X("master_start_timeout", "", SECONDS, master_start_timeout_ms, "0..86400", NULL, "300",       \
      RELOAD, "The old name of primary_start_timeout.")                                            \
    X("keep_primary_after_crash", "", BOOL, keep_primary_after_crash, "", "false", NULL, RELOAD,   \
      "After a crash of PostgreSQL the primary always starts again on its own node, if it can. "   \
      "Otherwise a replica takes over if nothing is lost by that.")                                \
    X("end_blocking_sessions", "", BOOL, end_blocking_sessions, "", "true", NULL, RELOAD,          \
      "The daemon may end sessions of users that keep everybody from logging in or a replica "     \
      "from replaying. With false it only names them in list, as it does with those of "           \
      "superusers. A session that holds up a change of primary is always ended.")                  \
    X("primary_probe_timeout", "", SECONDS, primary_probe_timeout_ms, "0..86400", "30", NULL,      \
      RELOAD,                                                                                      \
      "A primary that lives but lets nobody log in or commit is replaced after this time. A "      \
      "replica that refuses every log-in then answers 503, and is restarted if its shared memory " \
      "was deleted. With 0 none of this happens.")                                                 \
    X("primary_stop_timeout", "", SECONDS, primary_stop_timeout_ms, "0..86400", "0", NULL, RELOAD, \
      "A fast stop of a primary that takes longer becomes an immediate one. 0 stands for 30 s.")   \
    X("master_stop_timeout", "", SECONDS, master_stop_timeout_ms, "0..86400", NULL, "0", RELOAD,   \
      "The old name of primary_stop_timeout.")                                                     \
    X("prewarm_timeout", "", SECONDS, prewarm_timeout_ms, "0..3600", "30", NULL, RELOAD,           \
      "Before a switchover the candidate reads what the primary has cached, for at most this "     \
      "long. Clients are served meanwhile. 0 turns it off. Unless you set it, the warming takes "  \
      "at most 8 s for POST /switchover, and 3 s when the daemon is stopped.")                     \
    X("hand_over_archiving", "", BOOL, hand_over_archiving, "", "false", NULL, RELOAD,             \
      "A switchover, restart or reboot does not wait for your own archive_command, and the next "  \
      "primary archives the last WAL. The command of auto_backup needs no such key.")              \
    X("accept_findings", "", WORDS, accept_findings, "", NULL, "[fsync_off@n3]", RELOAD,           \
      "These findings are meant, so they count as notes. Each entry is a code, and may go on "     \
      "with @MEMBER, with :SUBJECT, or with both.")                                                \
    X("pgbouncer_nodes", "", WORDS, pgbouncer_nodes, "", NULL, "[n1, n2]", RELOAD,                 \
      "The nodes on which `pgbouncer enable` has run. While there is one, the primary keeps the "  \
      "role by which PgBouncer looks up passwords. An empty list drops that role.")                \
    X("port_probe_interval", "", SECONDS, port_probe_interval_ms, "0..3600", "30", NULL, RELOAD,   \
      "A node opens one connection to each other member in this time, to find a firewall before "  \
      "the port of PostgreSQL or HTTP. Less than 2 s counts as 2 s, and 0 turns it off.")          \
    X("primary_race_backoff", "", SECONDS, root, "", "0", NULL, IGNORED,                           \
      "There is no race: the leader chooses the next primary.")                                    \
    X("synchronous_mode", "", CHOICE, synchronous_mode, "off|on|quorum", "off", NULL, RELOAD,      \
      "With on and quorum a commit waits until replicas have it, and a failover loses none. With " \
      "on it waits for chosen replicas, with quorum for the quickest. A new cluster stores "       \
      "quorum unless its settings name a mode.")                                                   \
    X("synchronous_mode_strict", "", BOOL, synchronous_mode_strict, "", "false", NULL, RELOAD,     \
      "With true, commits wait for a replica if none is there. With false they do not wait.")      \
    X("synchronous_node_count", "", COUNT, synchronous_node_count, "1..15", "1", NULL, RELOAD,     \
      "This many replicas must have a commit.")                                                    \
    X("synchronous_cross_site", "", CHOICE, synchronous_cross_site,                                \
      "any|local_only|remote_only|prefer_local|prefer_remote|balanced", "any", NULL, RELOAD,       \
      "Commits wait only, or first, for replicas in the site of the primary (local) or in other "  \
      "sites (remote). With balanced the sites take turns.")                                       \
    X("manage_synchronized_standby_slots", "", BOOL, manage_synchronized_standby_slots, "",        \
      "false", NULL, RELOAD,                                                                       \
      "With true, the subscriber of a slot with failover gets a commit only when all synchronous " \
      "replicas have it. It needs synchronous_mode, and PostgreSQL 17 or later.")                  \
    X("self_signed_tls", "", BOOL, self_signed_tls, "", "false", NULL, RELOAD,                     \
      "With true, PostgreSQL offers TLS with a self-signed certificate, unless your settings say " \
      "otherwise. A new cluster without tls.authority_secret stores true.")                        \
    X("shared_authority", "", BOOL, shared_authority, "", "false", NULL, RELOAD,                   \
      "With true the other site has the same tls.authority_secret, so the nodes verify servers "   \
      "even in a standby cluster. invite-cluster sets it for both sites.")                         \
    X("strict_reads", "", BOOL, strict_reads, "", "false", NULL, RELOAD,                           \
      "With true, which a new cluster stores, the next primary waits for the lease of the old "    \
      "one. With false a synchronous failover is faster, but clients can read old rows there.")    \
    X("failsafe_mode", "", BOOL, failsafe_mode, "", "false", NULL, RELOAD,                         \
      "A primary without a majority keeps serving while every member that runs PostgreSQL "        \
      "answers it.")                                                                               \
    X("tuned_for.memory", "", BYTES, tuned_memory_bytes, "67108864..", NULL, "8GB", RELOAD,        \
      "shared_buffers, work_mem and the like follow from this memory, unless you set them. A "     \
      "node with less memory takes less. `pgbatonctl tune` sets it.")                              \
    X("tuned_for.processors", "", COUNT, tuned_processors, "1..", NULL, "4", RELOAD,               \
      "The numbers of parallel workers follow from this many processors in the same way.")         \
    X("tuned_for.measured.memory", "", BYTES, measured_memory_bytes, "1..", NULL, "8GB", RELOAD,   \
      "What `pgbatonctl tune` has last found. It keeps a tuned_for.memory that is lower.")         \
    X("tuned_for.measured.processors", "", COUNT, measured_processors, "1..", NULL, "4", RELOAD,   \
      "The same for tuned_for.processors.")                                                        \
    X("pause", "", BOOL, pause, "", "false", NULL, RELOAD,                                         \
      "Nothing happens by itself: no failover, and nobody starts or stops PostgreSQL.")            \
    X("pgbaton_operation.kind", "", TEXT, operation.kind, "", NULL, "restore", RELOAD,             \
      "The command that holds the pause. It sets this section, which ends with that pause.")       \
    X("pgbaton_operation.node", "", TEXT, operation.node, "", NULL, "n1", RELOAD,                  \
      "The member on which that command runs.")                                                    \
    X("pgbaton_operation.back", "", TEXT, operation.back, "", NULL, "restore --undo", RELOAD,      \
      "The words after pgbatonctl that take that command back.")                                   \
    X("member_slots_ttl", "", SECONDS, member_slots_ttl_ms, "0..31536000", "30min", NULL, RELOAD,  \
      "The slot of a member that has vanished is kept this long, and so is an unknown slot "       \
      "without a consumer, and the copy of an ordinary logical slot without one.")                 \
    X("slots", "", MAP, slots, "", NULL, "{archive: {type: physical}}", RELOAD,                    \
      "Every node has these slots, so that a reader or subscriber goes on at the next "            \
      "primary. There may be 256.")                                                                \
    X("permanent_slots", "", MAP, permanent_slots, "", NULL, "{}", RELOAD,                         \
      "The old name of slots.")                                                                    \
    X("permanent_replication_slots", "", MAP, permanent_replication_slots, "", NULL, "{}", RELOAD, \
      "The old name of slots.")                                                                    \
    X("ignore_slots", "", LIST, ignore_slots, "", NULL, "[{name: b, type: logical}]", RELOAD,      \
      "The daemon leaves these slots alone.")                                                      \
    X("standby_cluster.host", "", TEXT, standby_cluster.host, "", NULL, "10.1.0.1", RELOAD,        \
      "The cluster follows the primary of another cluster, at this host. Several hosts have "      \
      "commas.")                                                                                   \
    X("standby_cluster.port", "", TEXT, standby_cluster.port, "", NULL, "5432", RELOAD,            \
      "The port of that primary. If it is absent, it is 5432.")                                    \
    X("standby_cluster.primary_slot_name", "", TEXT, standby_cluster.primary_slot_name, "", NULL,  \
      "site_b", RELOAD, "The replication slot there. You have to make it.")                        \
    X("standby_cluster.create_replica_methods", "", WORDS, standby_cluster.create_replica_methods, \
      "", NULL, "[basebackup]", RELOAD, "The methods that copy that primary.")                     \
    X("standby_cluster.restore_command", "", COMMAND, standby_cluster.restore_command, "", NULL,   \
      "cp /archive/%f %p", RELOAD, "Fetches WAL from the archive of that cluster.")                \
    X("standby_cluster.archive_cleanup_command", "", COMMAND,                                      \
      standby_cluster.archive_cleanup_command, "", NULL, "pg_archivecleanup /archive %r", RELOAD,  \
      "Removes WAL that is not needed any more from that archive.")                                \
    X("standby_cluster.recovery_min_apply_delay", "", TEXT,                                        \
      standby_cluster.recovery_min_apply_delay, "", NULL, "1h", RELOAD,                            \
      "The leader replays WAL this much later.")                                                   \
    X("auto_backup.stanza", "", TEXT, backup.stanza, "", NULL, "ha", RELOAD,                       \
      "With the name of a stanza of pgBackRest, the primary archives its WAL and makes backups. "  \
      "The archive begins with the next restart of PostgreSQL.")                                   \
    X("auto_backup.directory", "", TEXT, backup.directory, "", NULL, "/srv/backup", RELOAD,        \
      "The repository is this directory, which all nodes share. Without it, it is repo1 of "       \
      "pgbackrest.conf.")                                                                          \
    X("auto_backup.keep", "", COUNT, backup.keep, "1..9999999", NULL, "2", RELOAD,                 \
      "This many full backups are kept, with all later backups and WAL. Without it, "              \
      "pgbackrest.conf says what expires.")                                                        \
    X("auto_backup.keep_days", "", COUNT, backup.keep_days, "0..36500", "0", NULL, RELOAD,         \
      "A restore can go back at least this many days, even if that takes more full backups than "  \
      "auto_backup.keep. These expire early if their volume is nearly full. `setup` and `backup "  \
      "enable` set 7.")                                                                            \
    X("auto_backup.every", "", SECONDS, backup.every_ms, "10..31536000", "24h", NULL, RELOAD,      \
      "A backup is due this often.")                                                               \
    X("auto_backup.at", "", TEXT, backup.at, "", "02:00", NULL, RELOAD,                            \
      "Backups are due at this time of day, in UTC, and in steps of auto_backup.every from it.")   \
    X("auto_backup.full_every", "", SECONDS, backup.full_every_ms, "0..31536000", "7d", NULL,      \
      RELOAD, "A backup is a full one this often. The others have only what has changed since.")   \
    X("auto_backup.require_mark", "", BOOL, backup.require_mark, "", "false", NULL, RELOAD,        \
      "The directory counts only if it has the folder pgbaton/STANZA, so that a mount point "      \
      "without its volume gets no backups. `setup` and `backup enable` make it, and set this.")    \
    X("auto_backup.verify", "", BOOL, backup.verify, "", "false", NULL, RELOAD,                    \
      "After each full backup the primary reads the whole repository, before anything expires. "   \
      "An object store may bill that. `setup` and `backup enable` set this.")                      \
    X("auto_backup.fast", "", BOOL, backup.fast, "", "false", NULL, RELOAD,                        \
      "Backups use zstd, and half of the processors up to four. Your own options of pgBackRest "   \
      "win. `setup` and `backup enable` set this for a new stanza.")                               \
    X("auto_backup.allow_gap", "", BOOL, backup.allow_gap, "", "false", NULL, RELOAD,              \
      "If WAL that waits for the archive is about to fill the disk, pgbaton drops it to keep "     \
      "the database running. You cannot restore to a time between then and the next backup. "      \
      "`setup` sets this.")                                                                        \
    X("auto_backup.offsite_every", "", SECONDS, backup.offsite_every_ms, "0..31536000", "0", NULL, \
      RELOAD,                                                                                      \
      "A backup is due this often in each further repository of pgbackrest.conf, such as repo2. "  \
      "With 0 they receive only WAL. `backup enable repo2` sets 24h.")                             \
    X("auto_backup.offsite_at", "", TEXT, backup.offsite_at, "", "04:00", NULL, RELOAD,            \
      "The same as auto_backup.at, for the further repositories.")                                 \
    X("auto_backup.offsite_full_every", "", SECONDS, backup.offsite_full_every_ms, "0..31536000",  \
      "7d", NULL, RELOAD, "The same as auto_backup.full_every, for the further repositories.")     \
    X("auto_backup.upgraded_from", "", TEXT, backup.upgraded_from, "", NULL,                       \
      "7301234567890123456", RELOAD,                                                               \
      "The cluster may take over a stanza whose database has this system identifier. "             \
      "`pgbatonctl upgrade` sets it.")                                                             \
    X("postgresql", "", MAP, postgresql, "", NULL,                                                 \
      "{use_pg_rewind: true, parameters: {max_connections: 200}}", RELOAD,                         \
      "These settings are those of the section postgresql, for all nodes. Addresses, directories " \
      "and passwords do not count here.")

#endif
