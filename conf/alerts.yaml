# Rules for Prometheus that raise an alarm when a cluster needs somebody. Adapt the limits to yours.
groups:
  - name: pgbaton
    rules:
      - alert: NoPrimary
        expr: sum by (scope) (patroni_primary) == 0
        for: 10s
        annotations:
          summary: "{{ $labels.scope }}: nobody can write. `pgbatonctl list` says why and what helps."

      - alert: TwoPrimaries
        expr: sum by (scope) (patroni_primary) > 1
        for: 10s
        annotations:
          summary: "{{ $labels.scope }}: more than one PostgreSQL is a primary. `pgbatonctl list` says which."

      - alert: ReplicaDoesNotFollow
        expr: patroni_replica == 1 and patroni_postgres_streaming == 0 and patroni_postgres_in_archive_recovery == 0
        for: 5m
        annotations:
          summary: "{{ $labels.name }} gets no WAL. `pgbatonctl list` says why."

      - alert: ReplicaIsBehind
        expr: max by (scope) (patroni_xlog_location) - on (scope) group_right () patroni_xlog_replayed_location > 100e6 and patroni_replica == 1
        for: 5m
        annotations:
          summary: "{{ $labels.name }} is {{ $value | humanize1024 }}B behind the primary."

      - alert: NoSynchronousReplica
        expr: pgbaton_no_synchronous_replica == 1
        for: 1m
        annotations:
          summary: "Commits of {{ $labels.name }} wait for no replica, so nobody takes over if it fails."

      - alert: CommitsWait
        expr: pgbaton_commits_wait == 1
        for: 10s
        annotations:
          summary: "Every commit of {{ $labels.name }} waits for a replica. `pgbatonctl list` says what helps."

      - alert: CommitsDidNotWait
        expr: increase(pgbaton_unconfirmed_commits[5m]) > 0
        annotations:
          summary: "{{ $labels.name }} has acknowledged commits that no replica had. Somebody may have cancelled their wait, unless they are those of autovacuum."

      - alert: NodeIsMissing # Also for an hour after you have removed a member.
        expr: pgbaton_raft_peers_up < max_over_time(pgbaton_raft_peers_up[1h])
        for: 1m
        annotations:
          summary: "{{ $labels.name }} has lost the connection to another node. `pgbatonctl member list` says which."

      - alert: LeaseIsRenewedSlowly # With the usual ttl of 2 seconds.
        expr: pgbaton_round_age_seconds > 0.5 and pgbaton_lease == 1
        for: 30s
        annotations:
          summary: "{{ $labels.name }} hears the other nodes late, and may lose its lease."

      - alert: RaftDiskStalls
        expr: pgbaton_store_commit_max_seconds > 1 and changes(pgbaton_store_commit_max_seconds[10m]) > 0
        annotations:
          summary: "{{ $labels.name }}: the disk under raft.data_dir took {{ $value }} s for one commit."

      - alert: GuardIsWeaker
        expr: pgbaton_guard_rings < max_over_time(pgbaton_guard_rings[1d])
        for: 5m
        annotations:
          summary: "{{ $labels.name }}: one of the mechanisms that stop PostgreSQL on time is missing."

      - alert: WatchdogFailed
        expr: pgbaton_watchdog_failed == 1
        for: 1m
        annotations:
          summary: "{{ $labels.name }} cannot become the primary, because its watchdog does not work."

      - alert: LogicalSlotNotReady
        expr: pgbaton_slots_unready == 1
        for: 5m
        annotations:
          summary: "A failover to {{ $labels.name }} would lose a logical slot. `pgbatonctl list` says why."

      - alert: LogLinesLost
        expr: increase(pgbaton_log_lines_lost[10m]) > 0
        annotations:
          summary: "{{ $labels.name }}: the reader of the log is too slow, so lines are missing."

      - alert: StillPaused
        expr: patroni_is_paused == 1
        for: 12h
        annotations:
          summary: "{{ $labels.scope }} is still paused, so nobody takes over if the primary fails. `pgbatonctl resume` ends it."
