# What the tasks work out. None of this is for the inventory.
# Before 2.14 Ansible works out each variable that an expression names, even in a branch that it does not take. So no
# variable here or in a task may fail for a host to which it does not apply.
pgbaton_nodes: "{{ groups[pgbaton_group] }}"
pgbaton_packages: >-
  {{ [pgbaton_row.server_package, pgbaton_row.contrib_package] | unique | list + (['pgbackrest'] if pgbaton_backup or pgbaton_from_backup else []) }}
# Without weak dependencies, as with apt: they could add a second PostgreSQL.
pgbaton_dnf: dnf --assumeyes --setopt=install_weak_deps=False
pgbaton_has_all: "{{ pgbaton_nodes | difference(ansible_play_hosts) | length == 0 }}"

# The settings that the machines had before this run. read.yml gives each a pgbaton_had.
pgbaton_all_had: "{{ pgbaton_up | map('extract', hostvars) | selectattr('pgbaton_had', 'defined') | map(attribute='pgbaton_had') | list }}"
pgbaton_own_had: "{{ pgbaton_had | default({}) }}"
pgbaton_by_setup: "{{ pgbaton_had_head | default('') is match('# Made by pgbatonctl') }}"
pgbaton_taken_over: "# Made by pgbatonctl, and taken over by the Ansible role."
pgbaton_note: "{{ pgbaton_taken_over }} The role keeps this of the source: "
pgbaton_head: >-
  {{ (pgbaton_note ~ pgbaton_heritage | to_json(sort_keys=true) ~ pgbaton_newline) if pgbaton_heritage else
     (pgbaton_taken_over ~ pgbaton_newline) if pgbaton_by_setup else '' }}
pgbaton_newline: "\n"

# The source that the inventory names.
pgbaton_takes_server: "{{ pgbaton_from_server | string is match('/') or pgbaton_from_server | bool }}"
pgbaton_has_source: "{{ pgbaton_takes_server or pgbaton_from_backup | length > 0 or pgbaton_standby_of | length > 0 }}"
pgbaton_setup: "{{ lookup('template', 'setup.j2') | trim }}"
pgbaton_node_words: >-
  {% for node in pgbaton_nodes %}{% set site = hostvars[node].pgbaton_site | default(pgbaton_site) %}{{
     (node ~ '=' ~ hostvars[node].pgbaton_address ~ ('' if site in ['', none] else '@' ~ site)) | quote ~ ('' if loop.last else ' ') }}{% endfor %}

# The source that the cluster had. read.yml sets pgbaton_heritage, at first from the files that are still those of `setup`.
pgbaton_untouched: >-
  {{ pgbaton_all_had | selectattr('bootstrap.method', 'defined')
     | selectattr('bootstrap.method', 'in', ['pgbaton_server', 'data_of_first_node']) | list }}
pgbaton_heritage: {}
pgbaton_own_roles: '\S+\s+\S+\s+({{ pgbaton_heritage.superuser | default("") | regex_escape }}|{{ pgbaton_heritage.replication | default("") | regex_escape }})\s'
pgbaton_source_hba: "{{ lookup('template', 'source_hba.j2', convert_data=false) | from_json }}"
pgbaton_sets_hba: "{{ pgbaton_pg_hba != (lookup('file', role_path ~ '/defaults/main.yml') | from_yaml).pgbaton_pg_hba }}"

# An authority that the nodes have is never replaced or taken away, because the others would refuse the node.
pgbaton_authority: >-
  {{ (pgbaton_all_had | selectattr('tls.authority_secret', 'defined') | map(attribute='tls.authority_secret') | list +
      pgbaton_up | map('extract', hostvars) | selectattr('pgbaton_new_authority', 'defined') | map(attribute='pgbaton_new_authority') | list)
     | first | default('') }}
pgbaton_has_own_authority: "{{ 'authority_secret' in pgbaton_settings.tls | default({}) or 'authority_secret_file' in pgbaton_settings.tls | default({}) }}"
pgbaton_wants_tls: "{{ pgbaton_tls | bool or pgbaton_tls_only | bool or pgbaton_authority | length > 0 or pgbaton_is_new | default(false) }}"
# The nodes of a new cluster verify each other. Nodes that have `tls.verify: false` keep it until the inventory asks for more.
pgbaton_only_encrypts: >-
  {{ pgbaton_authority | length > 0 and not (pgbaton_tls | bool or pgbaton_tls_only | bool or pgbaton_has_own_authority) and
     pgbaton_all_had | selectattr('tls.verify', 'defined') | rejectattr('tls.verify') | list | length > 0 }}
# While a node runs without a certificate, the others must not ask for one. main.yml takes a second round then.
pgbaton_lacks_certificates: >-
  {{ pgbaton_wants_tls and (
     pgbaton_all_had | rejectattr('tls.authority_secret', 'defined') | rejectattr('tls.authority_secret_file', 'defined') | list | length > 0 or
     pgbaton_down | length > 0 and not pgbaton_only_encrypts and pgbaton_all_had | selectattr('tls.verify', 'defined') | list | length > 0) }}
pgbaton_verifies: "{{ not pgbaton_lacks_certificates }}"
pgbaton_tls_settings: >-
  {{ {} | combine(
       {'tls': {'authority_secret': pgbaton_authority}} if pgbaton_authority and not pgbaton_has_own_authority else {},
       {'tls': {'verify': false}} if not pgbaton_verifies or pgbaton_only_encrypts else {},
       {'tls': {'plain_http': 'health'}} if pgbaton_tls_only | bool and pgbaton_verifies else {},
       {'postgresql': {'pg_hba': pgbaton_plain.postgresql.pg_hba | map('regex_replace', '^host(?=\s)', 'hostssl') | list}}
       if pgbaton_tls_only | bool and pgbaton_verifies and (not pgbaton_heritage or pgbaton_sets_hba) else {},
       recursive=true) }}

# To lose several nodes at once, commits must wait for as many replicas. As with `setup`, a new cluster
# does that by itself only within one site. At most nine nodes have a vote.
pgbaton_readers: "{{ pgbaton_nodes | map('extract', hostvars, ['pgbaton_settings', 'tags', 'novote']) | map('default', false) | select | list }}"
pgbaton_sites: "{{ pgbaton_nodes | map('extract', hostvars, 'pgbaton_site') | map('default', '', true) | unique | list }}"
pgbaton_losses: "{{ ([pgbaton_nodes | length - pgbaton_readers | length, 9] | min - 1) // 2 }}"
pgbaton_named_config: "{{ pgbaton_dcs | combine(pgbaton_settings.bootstrap.dcs | default({}), pgbaton_config) }}"
pgbaton_lacks_count: >-
  {{ pgbaton_losses | int > 1 and 'synchronous_node_count' not in pgbaton_named_config and
     pgbaton_named_config.get('synchronous_mode') not in [false, 'off', 'false', 'no'] }}

# A new cluster begins with what configure.yml sets later, so that it needs no restart. Each node takes
# its own size where that is less than tuned_for.
pgbaton_first_config: >-
  {{ {} | combine(
       {'synchronous_node_count': pgbaton_losses | int} if pgbaton_lacks_count and pgbaton_sites | length == 1 else {},
       {'tuned_for': {'processors': 1024}} if pgbaton_tune | bool else {},
       {'postgresql': {'parameters': pgbaton_shared}} if pgbaton_shared else {},
       pgbaton_config, recursive=true) }}

# These count only in the configuration of the cluster, because they must be equal on all nodes.
pgbaton_shared_names: [wal_level, max_connections, max_locks_per_transaction, max_worker_processes, max_prepared_transactions,
                       max_wal_senders, max_replication_slots, track_commit_timestamp, wal_log_hints, wal_keep_size, wal_keep_segments]
pgbaton_shared: >-
  {{ pgbaton_settings.postgresql.parameters | default({}, true) | dict2items | selectattr('key', 'in', pgbaton_shared_names) | items2dict }}

pgbaton_template: "{{ lookup('template', 'pgbaton.yaml.j2') | from_yaml }}"
pgbaton_plain: "{{ lookup('template', 'source_settings.j2', convert_data=false) | from_json if pgbaton_heritage else pgbaton_template }}"
# `setup --vip` writes these keys, which the inventories of earlier releases do not know.
pgbaton_vip_settings: >-
  {{ pgbaton_own_had | default(pgbaton_all_had | first | default({}), true) | dict2items | selectattr('key', 'in', ['vip_switchover', 'vip_hold_logins'])
     | items2dict
     if 'vip' in pgbaton_settings and (pgbaton_by_setup or pgbaton_heritage) else {} }}
pgbaton_merged: >-
  {{ pgbaton_plain | combine({} if pgbaton_site in ['', none] else {'site': pgbaton_site | string},
       pgbaton_vip_settings, pgbaton_tls_settings, pgbaton_settings, {'bootstrap': {'dcs': pgbaton_first_config}}, recursive=true) }}
# With the section bootstrap, two empty machines of three could begin a second cluster.
pgbaton_wanted: >-
  {{ pgbaton_merged | dict2items
     | rejectattr('key', 'in', ['bootstrap'] if pgbaton_heritage or 'partner_addrs' in pgbaton_merged.raft else []) | items2dict }}
pgbaton_is_first: false

pgbaton_passwords:
  pgbaton_raft_password: raft.password
  pgbaton_superuser_password: postgresql.authentication.superuser.password
  pgbaton_replication_password: postgresql.authentication.replication.password

# The machines whose settings say that pgbatonctl has changed a key. A rebuilt one knows nothing of that.
pgbaton_marked: "{{ pgbaton_up | map('extract', hostvars) | selectattr('pgbaton_had_changed', 'defined') | list }}"
# The comment of a password stays until an inventory has that password, so that an older inventory is still refused.
pgbaton_marks: >-
  {{ pgbaton_marked | map(attribute='pgbaton_had_changed') | flatten | intersect(pgbaton_left_empty | default([])) | sort
     | map('regex_replace', '^(.+)$', '# Changed by pgbatonctl: \1' ~ pgbaton_newline) | join }}

# What `list` says of this node, in wait.yml.
pgbaton_own: >-
  {{ (pgbaton_members.stdout if pgbaton_members.rc | default(1) == 0 else '[]') | from_json
     | selectattr('Member', 'eq', inventory_hostname) | first | default({}) }}
pgbaton_leads: "{{ pgbaton_own.get('Role') in ['Leader', 'Standby Leader'] }}"
pgbaton_is_at_work: >-
  {{ pgbaton_own.get('State') == 'streaming' or
     pgbaton_own.get('State') == 'in archive recovery' and (pgbaton_leads or pgbaton_own.Tags.nostream | default(false) | bool) or
     pgbaton_own.get('State') == 'running' and (pgbaton_leads or pgbaton_own.get('Role') == 'Witness') }}
