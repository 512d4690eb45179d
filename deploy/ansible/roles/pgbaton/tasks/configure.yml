- name: Read the configuration again
  ansible.builtin.command: pgbatonctl show-config
  run_once: true # noqa run-once[task]
  register: pgbaton_now
  check_mode: false
  changed_when: false
  failed_when: pgbaton_now.rc != 0 and not ansible_check_mode # Then a new cluster does not run.
  no_log: true # Commands in it may have secrets.

- name: Bring the configuration into line with the inventory
  when: pgbaton_now.rc == 0
  vars:
    pgbaton_has: "{{ pgbaton_now.stdout | from_yaml }}"
    # Such a value of pgbaton_settings had no effect with earlier roles, so edit-config may have set another one on
    # purpose. The role replaces only a value that it has set itself, which is that of the last run.
    pgbaton_by_hand: >-
      {{ lookup('template', 'lacking.j2', template_vars={'these': pgbaton_has.postgresql.parameters | default({}),
                'those': pgbaton_own_had.postgresql.parameters | default({}, true) if pgbaton_own_had else pgbaton_shared}).split() }}
    pgbaton_moved: "{{ pgbaton_shared | dict2items | rejectattr('key', 'in', pgbaton_by_hand) | items2dict }}"
    pgbaton_patch: "{{ ({'postgresql': {'parameters': pgbaton_moved}} if pgbaton_moved else {}) | combine(pgbaton_config, recursive=true) }}"
    pgbaton_asked: >-
      {{ pgbaton_dcs | combine(pgbaton_settings.bootstrap.dcs | default({}), {'postgresql': {'parameters': pgbaton_shared}}, pgbaton_patch, recursive=true) }}
    pgbaton_in_vain: >-
      {{ lookup('template', 'lacking.j2',
                template_vars={'these': pgbaton_asked, 'those': pgbaton_has | combine(pgbaton_patch, recursive=true)}).split() }}
  run_once: true # noqa run-once[task]
  block:
    # Without --force the command only shows the difference.
    - name: Change the configuration of the cluster
      ansible.builtin.command:
        cmd: pgbatonctl edit-config --apply - {{ '' if ansible_check_mode else '--force' }}
        stdin: "{{ pgbaton_patch | to_json }}"
      when: pgbaton_patch | length > 0
      register: pgbaton_edited
      check_mode: false
      changed_when: pgbaton_edited.rc == 0 and pgbaton_edited.stdout != 'Not changed'

    - name: Show the change, and whether it needs a restart # noqa no-handler
      ansible.builtin.debug:
        msg: "{{ pgbaton_edited.stdout_lines }}"
      when: pgbaton_edited is changed

    - name: Report variables that are not in effect
      ansible.builtin.debug:
        msg: >-
          The cluster does not have the value of {{ pgbaton_in_vain | join(', ') }} that pgbaton_dcs or pgbaton_settings
          specifies. To apply it, move it to pgbaton_config.
      when: pgbaton_in_vain | length > 0

    - name: Warn about the loss of several nodes at once
      ansible.builtin.debug:
        msg: >-
          If {{ pgbaton_losses }} nodes are lost at once, automatic failover may not be possible. To allow it, put
          `synchronous_node_count: {{ pgbaton_losses }}` into pgbaton_config. Each commit then waits for that many replicas,
          even for a slow one in another site. To keep the quicker commits, put 1 there.
      when: >-
        pgbaton_lacks_count and 'synchronous_node_count' not in pgbaton_has and
        'synchronous_mode' in pgbaton_has | combine(pgbaton_config)

# Both commands need an answer from every node.
- name: Set up optional features
  when: pgbaton_down | length == 0 and not ansible_check_mode
  throttle: 1
  block:
    - name: Tune the cluster, and give the watchdog to the guard
      ansible.builtin.command: pgbatonctl tune --force
      when: pgbaton_tune | bool
      register: pgbaton_tuned
      changed_when: pgbaton_tuned.stdout is search('^(Configuration changed|The guard now has)', multiline=true)

    # The command turns them on when each node has left its mark in the repository. A new cluster has
    # no clients yet, so it gets the restart for archive_mode at once.
    - name: Enable backups
      ansible.builtin.command: pgbatonctl backup enable {{ pgbaton_backup | quote }} {{ '--restart' if pgbaton_is_new else '' }}
      when: pgbaton_backup | length > 0
      changed_when: (pgbaton_now.stdout | from_yaml).auto_backup.directory | default('') != pgbaton_backup

    - name: Check whether backups are enabled
      ansible.builtin.command: pgbatonctl show-config
      when: pgbaton_backup | length > 0 and pgbaton_has_all
      run_once: true # noqa run-once[task]
      register: pgbaton_then
      changed_when: false
      no_log: true

    - name: Refuse a directory that the nodes do not share
      ansible.builtin.fail:
        msg: >-
          Backups are not enabled, because the nodes do not see each other's files in {{ pgbaton_backup }}. Mount the same storage
          there on all of them.
      when: pgbaton_then is not skipped and (pgbaton_then.stdout | from_yaml).auto_backup.directory | default('') != pgbaton_backup
      run_once: true # noqa run-once[task]

- name: Report the remaining steps
  ansible.builtin.debug:
    msg: Run the playbook again when {{ pgbaton_down | join(', ') }} can be reached, because a node that was left out may become the primary.
  when: pgbaton_down | length > 0
  run_once: true # noqa run-once[task]
