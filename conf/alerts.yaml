# Prometheus alerting rules for pgbaton. Adjust the thresholds to your needs. Severity critical
# means that writes or data are affected now, and warning means that the next failure may affect
# them. docs/monitoring.md describes each alert.
groups:
  - name: pgbaton
    rules:
      - alert: NoPrimary
        expr: sum by (scope) (patroni_primary + patroni_standby_leader) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.scope }}: there is no primary, or no standby leader. `pgbatonctl list` shows the cause and the fix."

      - alert: TwoPrimaries
        expr: sum by (scope) (patroni_primary) > 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.scope }}: more than one PostgreSQL server is running as a primary. `pgbatonctl list` shows which."

      - alert: NoNodeAnswers
        expr: max by (job) (up{job=~".*(pgbaton|patroni).*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of the job {{ $labels.job }} is responding to Prometheus, so no other alert can fire."

      - alert: CommitsWait
        expr: pgbaton_commits_wait == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "All commits on {{ $labels.name }} are waiting for a replica. `pgbatonctl list` shows the fix."

      - alert: ClientsAreNotServed
        expr: pgbaton_verdict == 2 and pgbaton_lease == 1 and pgbaton_commits_wait == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.name }} is the leader, but clients cannot connect or write, or may reach a second cluster. `pgbatonctl list` shows the cause and the fix."
          findings: &findings >-
            {{ range printf "pgbaton_finding{scope=%q, name=%q, member=~`|\\Q%s\\E`, level!='note'}"
            $labels.scope $labels.name $labels.name | query | sortByLabel "code" }}{{ .Labels.code }} {{ end }}

      - alert: CommitsWereLost
        expr: max by (scope) (pgbaton_losses_certain) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.scope }} lost commits in a failover. `pgbatonctl lost` shows them."

      - alert: CommitsMayBeLost
        expr: max by (scope) (pgbaton_losses_possible) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }} may have lost commits in a failover. `pgbatonctl why` shows the details."

      - alert: FailoverIsImpossible
        expr: pgbaton_failover_possible == 0 and pgbaton_lease == 1 and patroni_is_paused == 0 and pgbaton_members > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "No node would take over if {{ $labels.name }} were lost. `pgbatonctl list` shows the cause."

      - alert: FailoverWouldKeepClientsOut
        expr: pgbaton_failover_flawed == 1 and pgbaton_lease == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Clients may be unable to connect to the node that would take over from {{ $labels.name }}. `pgbatonctl list` shows the cause."

      - alert: NodeIsMissing
        expr: pgbaton_member_heard == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} receives no messages from {{ $labels.member }}. `pgbatonctl list` shows the cause."

      - alert: NodeHasAProblem
        expr: pgbaton_problem == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} has a problem that requires attention. `pgbatonctl list` shows the cause and the fix."
          findings: *findings

      - alert: DataAreInDanger
        expr: >-
          max by (scope, member, code) (pgbaton_finding{code=~"wraparound_near|pages_damaged|collation_changed"}
          unless pgbaton_finding == pgbaton_finding_accepted) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }}: {{ $labels.member }} reports the finding {{ $labels.code }}. `pgbatonctl check` shows the fix."

      - alert: BackupNeedsAttention
        expr: >-
          max by (scope, member, code)
          (pgbaton_finding{code=~"backup_.*|archive_overdue", code!="backup_test_overdue", level!="note"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }}: {{ $labels.member }} reports the finding {{ $labels.code }}. `pgbatonctl list` shows the fix."

      # This metric exists only if pgbackrest.conf defines several repositories.
      - alert: BackupRepositoryIsUnreachable
        expr: max by (scope, repository) (pgbaton_repository_up) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }}: {{ $labels.repository }} cannot be read, so WAL is accumulating on the nodes. `pgbatonctl list` shows the cause, and the repository's last backup."

      # A failed test is a finding, covered above. This rule is inactive until a test passes.
      - alert: RestoreTestIsOverdue
        expr: time() - (max by (scope) (pgbaton_backup_tested_timestamp_seconds) > 0) > 15 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }}: no restore test has passed for 15 days. Run `pgbatonctl backup test` on a replica."

      - alert: RestoreTestsAreRefused
        expr: max by (scope, member) (pgbaton_finding{code="backup_test_overdue", level!="note"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.scope }}: {{ $labels.member }} has refused every restore test for a week. `pgbatonctl check` shows the cause.
            If its volume is too small, run `pgbatonctl backup test` on a machine that is no node.

      - alert: RestoresHaveANewGap
        expr: max by (scope) (pgbaton_backup_windows) > clamp_min(max by (scope) (pgbaton_backup_windows offset 1h), 1)
        for: 5m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.scope }}: point-in-time recovery has a new gap. `pgbatonctl list` shows the recovery windows."

      - alert: DiskOrCertificateRunsOut
        expr: >-
          max by (scope, member, code) (pgbaton_finding{code=~"disk_low|certificate_expires|certificate_expired"}
          unless pgbaton_finding == pgbaton_finding_accepted) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }}: {{ $labels.member }} reports the finding {{ $labels.code }}. `pgbatonctl check` shows the fix."

      - alert: PrimaryWasSuspended
        expr: increase(pgbaton_suspensions_resumed[10m]) + increase(pgbaton_suspensions_killed[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} lost its quorum and was suspended, so its clients had to wait. `pgbatonctl why` shows for how long."

      - alert: ReplicaDoesNotFollow
        expr: patroni_replica + patroni_standby_leader == 1 and patroni_postgres_streaming == 0 and patroni_postgres_in_archive_recovery == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} is not receiving WAL. `pgbatonctl list` shows the cause."

      - alert: ReplicaIsBehind
        expr: max by (scope) (patroni_xlog_location + patroni_standby_leader * patroni_xlog_replayed_location) - on (scope) group_right () patroni_xlog_replayed_location > 100e6 and patroni_replica == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} is {{ $value | humanize1024 }}B behind its leader."

      - alert: PromotionWouldBeSlow
        expr: pgbaton_replay_seconds > 30 and patroni_failover_priority > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} would have to replay WAL for {{ $value | humanizeDuration }} before it could take over."

      - alert: NoSynchronousReplica
        expr: pgbaton_no_synchronous_replica == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} has no synchronous replica, so no node takes over if it fails."

      - alert: CommitsDidNotWait
        expr: increase(pgbaton_unconfirmed_commits[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} acknowledged commits that no replica had. Unless these were autovacuum's commits, a user may have canceled their wait for replication."

      - alert: LeaseIsRenewedSlowly
        expr: pgbaton_round_age_seconds > pgbaton_ttl_seconds / 4 and pgbaton_lease == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} is slow to renew its leader lease, and may lose it."

      - alert: RaftDiskStalls
        expr: pgbaton_store_commit_max_seconds > 1 and changes(pgbaton_store_commit_max_seconds[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }}: the disk that holds raft.data_dir took {{ $value }} s for one commit."

      - alert: GuardIsWeaker
        expr: pgbaton_guard_rings < max_over_time(pgbaton_guard_rings[14d]) and pgbaton_lease == 1 and patroni_standby_leader == 0 and patroni_is_paused == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }}: one of the fencing mechanisms, which stop PostgreSQL in time, is unavailable."

      - alert: WatchdogFailed
        expr: pgbaton_watchdog_failed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} cannot become the primary, because its watchdog does not work."

      - alert: LogicalSlotNotReady
        expr: pgbaton_slots_unready == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A failover to {{ $labels.name }} would lose a logical slot. `pgbatonctl list` shows the cause."

      - alert: LogicalConsumerIsStuck
        expr: max by (scope, member) (pgbaton_finding{code=~"slot_consumer_stuck", level!="note"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }}: the consumer of a logical slot on {{ $labels.member }} does not confirm its changes. `pgbatonctl list` shows the slot."

      - alert: SlotEndangersTheDisk
        expr: >-
          max by (scope, member, code)
          (pgbaton_finding{code=~"slot_retains_wal|slot_forgotten|slot_fills_disk", level!="note"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }}: a replication slot on {{ $labels.member }} retains much WAL. `pgbatonctl list` shows the slot and the fix."

      - alert: LogicalSlotWasDropped
        expr: max by (scope, member) (pgbaton_finding{code=~"slot_dropped_for_space", level!="note"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.scope }}: {{ $labels.member }} dropped a logical slot to keep its disk from filling. Its consumer needs a new snapshot."

      - alert: StillPaused
        expr: patroni_is_paused == 1
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }} is still paused, so there is no automatic failover. Run `pgbatonctl resume` to end the pause."

      - alert: LogLinesLost
        expr: increase(pgbaton_log_lines_lost[10m]) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.name }}: log lines were dropped, because the log destination is too slow."
