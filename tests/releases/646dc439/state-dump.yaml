# What the cluster has decided, made by `pgbatonctl state dump`. Keep it with your backups.
# `pgbatonctl state load` puts `config` into a cluster that was begun anew. The rest is for people.
scope: demo
time: '2027-01-05T21:27:19+00:00'
cluster_id: 6c491f9320b38aa1
system_identifier: '7727438125856124895'
epoch: 4
primary: n1
position:
  timeline: 4
  lsn: 0/7000398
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
  LSN: 100663456
  Reason: switchover
  Timestamp: '2027-01-05T21:26:38.829000+00:00'
  New Leader: n1
- TL: 2
  LSN: 100664008
  Reason: 'best candidate; the primary "n1" did not renew its lease for 4800 ms (n1: its daemon was killed, or has crashed)'
  Timestamp: '2027-01-05T21:26:46.914000+00:00'
  New Leader: n2
- TL: 3
  LSN: 117440672
  Reason: switchover
  Timestamp: '2027-01-05T21:27:08.674000+00:00'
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
  synchronous_mode: quorum
  ttl: 9
