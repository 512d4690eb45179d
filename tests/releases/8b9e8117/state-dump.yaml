# Cluster state, written by `pgbatonctl state dump`. Keep it with your backups.
# `pgbatonctl state load` applies `config` to a rebuilt cluster. The rest is for reference.
scope: demo
time: '2027-01-09T17:23:34+00:00'
cluster_id: 1f3271534085e733
system_identifier: '7728859666447160121'
epoch: 4
primary: n1
position:
  timeline: 4
  lsn: 0/6000398
members:
- name: n1
  role: leader
  host: 10.77.0.1
  port: 5432
  api_url: http://10.77.0.1:8008/patroni
- name: n2
  role: quorum_standby
  host: 10.77.0.2
  port: 5432
  api_url: http://10.77.0.2:8008/patroni
- name: n3
  role: quorum_standby
  host: 10.77.0.3
  port: 5432
  api_url: http://10.77.0.3:8008/patroni
history:
- TL: 1
  LSN: 83886240
  Reason: switchover
  Timestamp: '2027-01-09T17:22:57.347000+00:00'
  New Leader: n1
- TL: 2
  LSN: 83886792
  Reason: 'best candidate; the primary "n1" did not renew its lease for 4801 ms (n1: its daemon was killed or crashed)'
  Timestamp: '2027-01-09T17:23:05.432000+00:00'
  New Leader: n2
- TL: 3
  LSN: 100663456
  Reason: switchover
  Timestamp: '2027-01-09T17:23:24.561000+00:00'
  New Leader: n1
config:
  maximum_lag_on_failover: 2000255
  pause: true
  postgresql:
    parameters:
      application_name: Zürich
      archive_command: 'false'
      archive_mode: 'on'
      max_connections: 200
    use_pg_rewind: true
  self_signed_tls: false
  strict_reads: false
  synchronous_mode: quorum
  ttl: 9
