# What record_release.py tries with a release, in this order, in a cluster of three nodes.
#
#   command   arguments of pgbatonctl; $primary and $replica stand for the names of such nodes
#   request   method and path, with the same names; `to` is the node, and `body` is sent as JSON
#   at        the node on which the command runs, if not on the client
#   read      how programs read the answer: json, yaml, metrics, columns, or words of a `pattern`
#   values    all values count, and not only their types
#   without   the facts that begin with one of these words come and go, so they are not recorded
#   statuses  with which the step is kept, if not 0, 200 and 202
#   changes   the step changes the cluster, so it is taken only once
#   then      what must follow

# Health checks.
- {request: "GET /", to: primary, statuses: [200, 503]}
- {request: "GET /", to: replica, statuses: [200, 503]}
- {request: "GET /primary", to: primary, statuses: [200, 503]}
- {request: "GET /primary", to: replica, statuses: [200, 503]}
- {request: "GET /master", to: primary, statuses: [200, 503]}
- {request: "GET /master", to: replica, statuses: [200, 503]}
- {request: "GET /leader", to: primary, statuses: [200, 503]}
- {request: "GET /leader", to: replica, statuses: [200, 503]}
- {request: "GET /read-write", to: primary, statuses: [200, 503]}
- {request: "GET /read-write", to: replica, statuses: [200, 503]}
- {request: "GET /replica", to: primary, statuses: [200, 503]}
- {request: "GET /replica", to: replica, statuses: [200, 503]}
- {request: "GET /read-only", to: primary, statuses: [200, 503]}
- {request: "GET /read-only", to: replica, statuses: [200, 503]}
- {request: "GET /standby-leader", to: primary, statuses: [200, 503]}
- {request: "GET /standby-leader", to: replica, statuses: [200, 503]}
- {request: "GET /sync", to: primary, statuses: [200, 503]}
- {request: "GET /sync", to: replica, statuses: [200, 503]}
- {request: "GET /async", to: primary, statuses: [200, 503]}
- {request: "GET /async", to: replica, statuses: [200, 503]}
- {request: "GET /read-only-sync", to: primary, statuses: [200, 503]}
- {request: "GET /read-only-sync", to: replica, statuses: [200, 503]}
- {request: "GET /quorum", to: primary, statuses: [200, 503]}
- {request: "GET /quorum", to: replica, statuses: [200, 503]}
- {request: "GET /health", to: primary, statuses: [200, 503]}
- {request: "GET /health", to: replica, statuses: [200, 503]}
- {request: "GET /liveness", to: primary, statuses: [200, 503]}
- {request: "GET /liveness", to: replica, statuses: [200, 503]}
- {request: "GET /readiness", to: primary, statuses: [200, 503]}
- {request: "GET /readiness", to: replica, statuses: [200, 503]}
- {request: "GET /replica?lag=1GB", to: primary, statuses: [200, 503]}
- {request: "GET /replica?lag=1GB", to: replica, statuses: [200, 503]}
- {request: "GET /replica?tag_rack=7", to: primary, statuses: [200, 503]}
- {request: "GET /replica?tag_rack=7", to: replica, statuses: [200, 503]}
- {request: "GET /standby_leader", to: primary, statuses: [200, 503]}
- {request: "GET /synchronous", to: replica, statuses: [200, 503]}
- {request: "GET /asynchronous", to: replica, statuses: [200, 503]}
- {request: "GET /read-only-synchronous", to: primary, statuses: [200, 503]}
- {request: "GET /read-only-quorum", to: primary, statuses: [200, 503]}
- {request: "GET /replica?replication_state=streaming", to: replica, statuses: [200, 503]}
- {request: "GET /readiness?lag=1GB&mode=write", to: replica, statuses: [200, 503]}
- {request: "GET /primary?new_sessions=true", to: primary, statuses: [200, 503]}
- {request: "GET /primary?new_sessions=true", to: replica, statuses: [200, 503]}
- {request: "GET /replica?allow_isolated=true", to: primary, statuses: [200, 503]}
- {request: "GET /replica?allow_isolated=true", to: replica, statuses: [200, 503]}
- {request: HEAD /primary, to: primary}
- {request: OPTIONS /primary, to: primary}
- {request: OPTIONS /replica, to: primary, statuses: [503]}

# Changes of the primary. They come early, so that there is a history to read.
- command: switchover demo --leader $primary --candidate $replica --force
  changes: true
  then: the replica is the primary
  read: words
  pattern: Successfully switched over to
- command: switchover demo --candidate $replica --defer 30 --force
  changes: true
  then: the replica is the primary
- command: failover demo --candidate $replica --force
  changes: true
  then: the replica is the primary
  read: words
  pattern: Successfully (?:failed|switched) over to
- request: POST /switchover
  to: primary
  body: {leader: $primary, candidate: $replica}
  changes: true
  then: the replica is the primary
  read: words
  pattern: Successfully switched over to
- request: POST /failover
  to: replica
  body: {candidate: $replica}
  changes: true
  then: the replica is the primary
- request: POST /switchover
  to: primary
  body: {leader: $primary, candidate: $replica, prewarm: true}
  changes: true
  then: the replica is the primary

# What monitoring reads.
- {request: GET /patroni, to: primary, read: json}
- {request: GET /patroni, to: replica, read: json}
- {request: GET /health, to: primary, read: json}
- {request: GET /health, to: replica, read: json}
- {request: GET /cluster, to: primary, read: json, without: ".members[].reloading"}
- {request: GET /cluster, to: replica, read: json}
- {request: GET /history, to: primary, read: json}
- {request: GET /history, to: replica, read: json}
- {request: GET /state, to: primary, read: json}
- {request: GET /state, to: replica, read: json}
- {request: GET /lost, to: primary, read: json}
- {request: GET /lost, to: replica, read: json}
- {request: GET /metrics, to: primary, read: metrics}
- {request: GET /metrics, to: replica, read: metrics}
- {request: GET /forecast, to: primary, read: json}
- {request: GET /forecast, to: replica, read: json}
- {request: GET /events, to: primary, read: json}
- {request: GET /events, to: replica, read: json}
- {request: GET /lag, to: primary, read: json}
- {request: GET /ui, to: replica, read: words, pattern: '(?i)<!doctype html>'}
- {request: GET /failsafe, to: primary, statuses: [502]}
- {command: list, read: columns}
- {command: list demo -e, read: columns}
- {command: list -f tsv, read: columns}
- {command: list -e -f tsv, read: columns}
- {command: list -f json, read: json}
- {command: list --extended --format yaml, read: yaml}
- {command: topology, read: columns}
- {command: history, read: columns}
- {command: history -f tsv, read: columns}
- {command: history -f json, read: json}
- {command: member list, read: columns}
- {command: lost}
- {command: lost -f json, read: words, pattern: '^\[\]$'}
- {command: lost --acknowledge, changes: true}
- {request: POST /acknowledge, to: replica, changes: true, read: words, pattern: '^\[\]$'}
- {command: why}
- {command: why --all}
- {command: why -f json, read: json}
- {command: why demo 2 -f yaml, read: yaml}
- {command: why --all -f json, read: json}
- {command: state dump, read: yaml}
- {command: dsn, read: words, pattern: 'host=|port=5432'}
- {command: dsn -r replica, read: words, pattern: 'host=|port=5432'}
- {command: dsn -m $replica, read: words, pattern: 'host=|port=5432'}
- {command: ok-to-stop $replica}
- {command: ok-to-stop $primary --wait --timeout 30}
- {command: ok-to-stop $primary --wait --defer 30}
- {command: help switchover, read: words, pattern: --candidate}
- {command: version, read: words, pattern: ^pgbatonctl version}
- {command: version demo $replica, read: words, pattern: PostgreSQL 1}
- {command: query -U postgres -c "SELECT 6 * 7 AS answer" --format json, read: json, values: true}
- {command: query -U postgres -r replica -c "SELECT pg_is_in_recovery()", read: words, pattern: .+}

# The configuration.
- {command: edit-config -s loop_wait=5 -p work_mem=8MB --force, changes: true}
- {command: edit-config -s owner=team-db --force, changes: true}
- {command: edit-config -s postgresql.use_slots=true -s loop_wait=null --force -q, changes: true}
- {command: edit-config -s keep_primary_after_crash=true -s end_blocking_sessions=false --force,
   changes: true}
- {command: show-config, read: yaml, values: true}
- request: PATCH /config
  to: replica
  body: {retry_timeout: 7, contact: {mail: dba@example.org}, slots: {backup: {type: physical}}}
  changes: true
- request: PATCH /config
  to: primary
  body: {retry_timeout: 8, slots: null}
  changes: true
  read: json
  values: true
- {request: GET /config, to: replica, read: json, values: true}
- request: PUT /config
  to: primary
  body: {ttl: 8, postgresql: {use_pg_rewind: true, parameters: {max_connections: 200}}}
  changes: true
  read: json
  values: true

# Work on one member.
- {command: reload demo --force, changes: true}
- {request: POST /reload, to: replica, changes: true}
- {request: POST /reload, to: replica, body: {wait_for_postgresql: true}, changes: true}
- {command: reload --force, changes: true}
- {request: POST /members/$replica/reload, to: primary, changes: true}
- request: POST /members/$replica/restart
  to: primary
  changes: true
  then: the replica has restarted
- {command: restart demo $replica --force, changes: true, then: the replica has restarted}
- {request: POST /restart, to: replica, changes: true, then: the replica has restarted}
- {command: reinit demo $replica --force --wait, changes: true, then: the replica has restarted}
- request: POST /reinitialize
  to: replica
  body: {force: true}
  changes: true
  then: the replica has restarted

# Plans.
- {command: "restart demo $replica --scheduled 2099-01-01T00:00:00+00:00 --force", changes: true}
- {request: GET /patroni, to: replica, read: json}
- {command: flush demo $replica restart --force, changes: true}
- {request: POST /restart, to: replica, body: {schedule: "2099-01-01T00:00:00+00:00"}, changes: true}
- {request: DELETE /restart, to: replica, changes: true}
- command: switchover demo --candidate $replica --scheduled 2099-01-01T00:00:00+00:00 --force
  changes: true
- {request: GET /cluster, to: primary, read: json, without: ".members[].reloading"}
- {command: flush demo switchover --force, changes: true}
- request: POST /switchover
  to: primary
  body: {leader: $primary, scheduled_at: "2099-01-01T00:00:00+00:00"}
  changes: true
- {request: DELETE /switchover, to: primary, changes: true}

# A pause.
- {command: pause --wait, changes: true}
- {request: GET /cluster, to: primary, read: json, without: ".members[].reloading"}
- {request: GET /metrics, to: primary, read: metrics}
- {command: list, read: words, pattern: "Maintenance mode: on"}
- {command: secrets rotate --check, at: primary, changes: true, statuses: [1]}
- {command: resume --wait, changes: true}

# Mistakes, which scripts tell by the status.
- {command: no-such-command, statuses: [1, 2]}
- {command: restart demo no-such-member --force, statuses: [1, 2]}
- {request: POST /switchover, to: primary, body: {}, statuses: [400]}
- {request: POST /switchover, to: primary, body: {leader: $replica}, statuses: [412]}
- {request: DELETE /restart, to: primary, statuses: [404]}
- {command: switchover demo --site nowhere --force, statuses: [1]}
- request: POST /switchover
  to: primary
  body: {leader: $primary, site: nowhere}
  statuses: [412]
- {command: ok-to-stop no-such-member, statuses: [1]}
- {command: why demo 999, statuses: [1]}
- {command: remove demo --force, statuses: [1]}
