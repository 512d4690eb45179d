# What record_release.py tries with a release that has TLS, backups and on_event, in this order, in
# the cluster of release_production.py. The steps have the keys of usage.yaml, and these:
#
#   notice   the answer is the first JSON of this kind that on_event has got
#   until    the recorder waits for an answer that has this text
#   $folder  is the folder of the lab, and $now the present time

# Findings.
- {request: GET /findings, to: primary, read: json, until: no_backup}
- {request: GET /findings, to: replica, read: words, pattern: '"code": "no_backup"'}
- {request: GET /metrics, to: primary, read: words, pattern: 'code="no_backup",level="note"'}
- {request: GET /metrics, to: primary, read: metrics}
- {command: list -f json, read: json}
- {command: "edit-config -s accept_findings=[no_backup] --force", changes: true}
- {command: dsn --all, read: words, pattern: 'host=|target_session_attrs=\S+|keepalives\w*='}
- {command: dsn --all --driver jdbc, read: words, pattern: '^jdbc:postgresql://|[?&]\w+='}
- {command: dsn --all --sslrootcert /etc/ca.crt, read: words, pattern: 'ssl\w+=\S+'}
- {command: dsn --via vip, statuses: [1]}  # This cluster has neither.
- {command: dsn --via pgbouncer, statuses: [1]}
- {command: support --no-logs -o $folder/support.txt, at: primary, changes: true}

# TLS. Clients have stored the certificate of the authority, so each of its lines counts.
- {command: tls authority, read: words, pattern: .+}
- {command: tls new-secret, read: words, pattern: '\A(M)[A-Za-z0-9+/=]+\n\Z'}

# The settings of a node, the passwords, and the networks of clients.
- {command: settings set --check tags.rack=7, at: replica}
- {command: settings set --check tags.nofailover=perhaps, at: replica, statuses: [1]}
- {command: settings set tags.rack=7, at: replica, changes: true}
- {command: settings unset tags.rack, at: replica, changes: true}
- {command: secrets rotate --check, at: primary}
- {command: secrets repair, at: primary, changes: true}
- {command: admit --check 10.1.0.0/24, at: primary, statuses: [1]}  # No line has samenet.
- {command: admit --check --role app --database postgres 10.1.0.0/24, at: primary, statuses: [0, 1]}
- {command: pgbouncer disable, at: replica, changes: true}

# Notifications.
- command: switchover --candidate $replica --force
  changes: true
  then: the replica is the primary
- {notice: change, read: json, without: ".findings[] .outlook[]"}

# Backups. The restart that they need is a warning, of which on_event is told.
- {command: backup list, at: primary, statuses: [1]}
- {command: backup enable $folder/backup, at: n1, changes: true}
- {command: backup enable $folder/backup, at: n2, changes: true}
- {command: backup enable $folder/backup --stanza demo, at: n3, changes: true}
- {request: GET /findings, to: primary, read: json, until: backup_needs_archive_mode}
- {notice: verdict, read: json, without: ".findings[] .outlook[]"}
- command: backup enable $folder/backup --restart
  at: primary
  changes: true
  then: there is a backup
- command: edit-config -s auto_backup.keep_days=7 -s auto_backup.allow_gap=true --force
  changes: true
- command: edit-config -s auto_backup.keep=3 -s auto_backup.full_every=14d --force
  changes: true
- {command: backup now, at: primary, changes: true}
- {command: backup now --full, at: primary, changes: true}
- {command: backup now, at: replica, changes: true, statuses: [1]}
- {command: backup list, at: replica, read: words, pattern: '\b(?:full|diff)'}
- {command: backup list --repository $folder/backup --stanza demo, at: replica, read: words,
   pattern: '\b(?:full|diff)'}
- {command: backup list --repository repo1, at: replica, read: words, pattern: '\b(?:full|diff)'}
- {command: pgbackrest info, at: replica, read: words, pattern: 'stanza: demo|status: ok'}
- {command: backup verify, at: primary, changes: true, then: the backups are verified}
- {command: backup test --clean, at: replica, changes: true}
- command: backup test --scratch $folder/$primary/postgres
  at: primary
  changes: true
  then: the cluster tells of the test
- {request: GET /cluster, to: primary, read: json, without: ".findings[] .outlook[]"}
- {request: GET /metrics, to: primary, read: metrics, without: pgbaton_finding}

# Restores.
- {command: restore --undo --force, at: primary, statuses: [1]}
- {command: "restore --to 2001-01-01T00:00Z --force", at: primary, statuses: [1]}
- {command: restore --to $now --check, at: replica, statuses: [1]}
- {command: restore --to $now --check --stanza demo, at: primary}
- {command: restore --list-drops --since $now, at: primary, changes: true}
- {command: "restore --list-drops --since '1 second ago'", at: primary, changes: true}
- {command: restore --list-changes no_such_table --since $now, at: primary, statuses: [1]}
- command: restore --to latest --into $folder/$primary/postgres/one --database postgres --port 15502
  at: primary
  changes: true
  read: words
  pattern: port 15502
- command: restore --to latest --into $folder/$primary/postgres/latest --port 15501
  at: primary
  changes: true
  read: words
  pattern: port 15501
- command: restore --to $now --into $folder/$replica/postgres/copy --port 15500
  at: replica
  changes: true
  read: words
  pattern: port 15500
- {command: restore --to $now --force demo, at: primary, changes: true}
- {command: restore --undo --check, at: primary}
- {command: restore --undo --force, at: primary, changes: true}
- {command: restore --done --force, at: primary, changes: true}

# Tuning. The settings of a lab turn the watchdog off, so the command leaves the device alone.
- {command: tune --force, at: primary, changes: true}
- {request: GET /config, to: primary, read: json}
