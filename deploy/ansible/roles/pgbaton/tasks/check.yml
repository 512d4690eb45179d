# Everything here runs before the role changes any settings.
- name: Fail if a setup is unfinished
  ansible.builtin.fail:
    msg: >-
      `pgbatonctl setup` started copying data to these hosts, and they have no primary yet. Nothing was changed. Set the variable
      for that source to continue, or run `pgbatonctl setup --undo` on each host.
  when: not pgbaton_primary and (pgbaton_recovering | length > 0 or pgbaton_untouched | length > 0 and pgbaton_untouched == pgbaton_all_had)
  run_once: true # noqa run-once[task]

- name: Check the passwords
  ansible.builtin.assert:
    that:
      - pgbaton_raft_password | default('') | string | length >= 16
      - pgbaton_superuser_password | default('') | string | length > 0
      - pgbaton_replication_password | default('') | string | length > 0
    fail_msg: A variable is missing or wrong. The failed assertion shows which, and docs/automation.md explains it.
    quiet: true

- name: Keep what pgbatonctl has changed since the last run
  ansible.builtin.import_tasks: changed.yml

# The inventory did not make these files, so it may simply not know what they have.
- name: Keep what pgbatonctl has set up
  vars:
    pgbaton_differing: >-
      {{ lookup('template', 'lacking.j2', template_vars={'these': pgbaton_own_had, 'those': pgbaton_wanted}).split()
         | reject('match', 'bootstrap[.]|raft[.]partner_addrs$|vip_switchover$|vip_hold_logins$') | list }}
    # The role's own `setup` knew only a part of the variables.
    pgbaton_lost: >-
      {{ pgbaton_differing | intersect(pgbaton_passwords.values() | list) if (pgbaton_had_head | default('')).startswith(pgbaton_taken_over) else
         pgbaton_differing | reject('match', 'vip$|tls[.](names|plain_http)$|postgresql[.]parameters[.]|.*[.](listen|connect_address)$') | list
         if pgbaton_has_source else pgbaton_differing }}
  ansible.builtin.fail:
    msg: >-
      pgbatonctl created the settings of {{ inventory_hostname }}, and the role would change or drop
      {{ pgbaton_lost | join(', ') }}. Nothing was changed. Leave the variables for the passwords empty, and give the other
      keys their values from /etc/pgbaton/pgbaton.yaml, in their variables or in pgbaton_settings.
  when: pgbaton_by_setup and pgbaton_lost | length > 0

- name: Keep the lines of pg_hba that are in the configuration of the cluster
  vars:
    pgbaton_word: '\S+'
    pgbaton_lost: >-
      {{ (pgbaton_source_hba | map('regex_findall', pgbaton_word) | map('join', ' ') | list if pgbaton_heritage else pgbaton_cluster_had.postgresql.pg_hba | default([]))
         | difference(pgbaton_wanted.postgresql.pg_hba + pgbaton_wanted.postgresql.pg_hba | map('regex_findall', pgbaton_word) | map('join', ' ') | list)
         | reject('match', 'host(ssl)? replication replicator samenet ') | list }}
  ansible.builtin.fail:
    msg: >-
      The role gives {{ inventory_hostname }} its own pg_hba, which overrides the cluster's and lacks these lines:
      {{ pgbaton_lost | map('regex_replace', '(ldapbindpasswd|radiussecrets)=.*', '\1=...') | join('; ') }}.
      {{ 'The cluster runs with the lines of its source.' if pgbaton_heritage else 'Nothing was changed.' }} Add them to pgbaton_pg_hba.
  when:
    - pgbaton_wanted.postgresql.pg_hba is defined
    - pgbaton_own_had.postgresql is defined and pgbaton_own_had.postgresql.pg_hba is undefined and pgbaton_lost | length > 0

- name: Refuse a new node that the primary would reject
  vars:
    pgbaton_lines: "{{ hostvars[pgbaton_primary[0]].pgbaton_had.postgresql.pg_hba | default([]) | select('search', ' replication ') | list }}"
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} is new, and the primary {{ pgbaton_primary[0] }} needs a line in pg_hba for it. Nothing was
      changed. Run the playbook without --limit.
  when:
    - inventory_hostname in pgbaton_newcomers and pgbaton_primary[0] in pgbaton_nodes and pgbaton_primary[0] not in ansible_play_hosts
    - pgbaton_lines | length > 0 and pgbaton_lines | select('search', '/32 ') | list == pgbaton_lines
    - pgbaton_lines | select('contains', ' ' ~ pgbaton_address ~ '/') | list | length == 0

- name: Refuse to enable TLS on only some nodes
  ansible.builtin.fail:
    msg: Each node needs its certificate before any node requires one. Nothing was changed. Run the playbook without --limit.
  when: pgbaton_lacks_certificates and not pgbaton_has_all
  run_once: true # noqa run-once[task]

- name: Check the backup directory
  ansible.builtin.import_tasks: repository.yml
