# Begins the cluster with data that exist, by `setup` and `join`. Both go on where an earlier run has ended.
- name: Check the variables for a source
  ansible.builtin.assert:
    that: "{{ item.that }}"
    fail_msg: "{{ item.remedy }} Nothing was changed."
    quiet: true
  loop:
    - that: pgbaton_has_all
      remedy: A cluster with a source is created on all hosts together, so run the playbook without --limit.
    # An inventory that is used again for other machines must not take the stanza of a cluster that lives.
    - that: pgbaton_from_backup.purpose | default('') != 'lost' or pgbaton_is_lost | default(false) | bool
      remedy: The new cluster takes over the stanza. If no node of the old one will ever run again, add -e pgbaton_is_lost=true.
    - that: pgbaton_nodes | length != 2
      remedy: A cluster with a source needs one host, or at least three.
    - that: pgbaton_all_had | length > 0 or not query('vars', *pgbaton_passwords) | select | list
      remedy: The passwords come from pgbatonctl setup, so leave their three variables empty.
    - that: pgbaton_standby_of | length > 0 or not pgbaton_has_own_authority
      remedy: pgbatonctl setup creates the CA, so remove its secret from pgbaton_settings, and set pgbaton_tls.
    - that: >-
        not (pgbaton_settings.keys() | intersect(['name', 'scope']) or pgbaton_settings.postgresql.authentication is defined or
             pgbaton_settings.raft | default({}) | list | intersect(['data_dir', 'self_addr', 'password', 'password_file']))
      remedy: >-
        pgbatonctl setup chooses name, scope, postgresql.authentication, and the directory, address and password of raft, so remove
        them from pgbaton_settings.
  loop_control:
    label: "{{ item.remedy }}"

- name: Show the command that would create the cluster
  ansible.builtin.debug:
    msg: "{{ pgbaton_nodes[0] }} would run: pgbatonctl {{ pgbaton_setup }}"
  when: ansible_check_mode
  run_once: true # noqa run-once[task]
  changed_when: true

# All later tasks depend on what the source has.
- name: Stop here in check mode
  ansible.builtin.meta: end_play
  when: ansible_check_mode

- name: Check the backup directory
  ansible.builtin.import_tasks: repository.yml

- name: Install
  ansible.builtin.import_tasks: install.yml

- name: Run setup and join
  vars:
    pgbaton_leads: "{{ inventory_hostname == pgbaton_nodes[0] }}"
    pgbaton_invites: "{{ pgbaton_standby_of | length > 0 and pgbaton_nodes[0] not in pgbaton_configured }}"
    pgbaton_guests: "{{ pgbaton_nodes[1:] + ([pgbaton_standby_of] if pgbaton_invites else []) }}"
    pgbaton_tries: "{{ pgbaton_wait_seconds | int // 10 + 1 }}"
    # A failure is told at the end, when no machine has the code any more.
    pgbaton_failures: >-
      {{ ([pgbaton_invited | default({}), pgbaton_ready | default({}), pgbaton_ended | default({}), pgbaton_accepted | default({})] +
          pgbaton_nodes | map('extract', hostvars) | selectattr('pgbaton_joined', 'defined') | map(attribute='pgbaton_joined') | list)
         | selectattr('rc', 'defined') | selectattr('rc', 'ne', 0) | list }}
    pgbaton_goes_on: "{{ pgbaton_failures | selectattr('rc', 'eq', 75) | list | length > 0 }}"
  block:
    - name: Generate the join code, unless a setup is still running
      ansible.builtin.shell: |
        set -e
        umask 077
        mkdir -p /run/pgbaton-ansible
        cd /run/pgbaton-ansible
        [ -s code ] || od -An -N16 -tx8 /dev/urandom >code
        cat code
      when: pgbaton_leads
      register: pgbaton_code
      changed_when: true
      no_log: true

    - name: Copy the join code to the other hosts
      ansible.builtin.command:
        cmd: sh -ec 'umask 077; mkdir -p /run/pgbaton-ansible; cat >/run/pgbaton-ansible/code'
        stdin: "{{ pgbaton_code.stdout }}"
      delegate_to: "{{ item }}"
      loop: "{{ pgbaton_guests }}"
      when: pgbaton_leads
      changed_when: true
      no_log: true

    - name: Let the other cluster invite this one
      when: pgbaton_leads and pgbaton_invites
      delegate_to: "{{ pgbaton_standby_of or inventory_hostname }}"
      block:
        - name: Start invite-cluster
          ansible.builtin.script: job.sh start invite-cluster {{ pgbaton_cluster | quote }} {{ pgbaton_node_words }}

        - name: Wait until invite-cluster is listening
          ansible.builtin.script: job.sh wait-for-port
          register: pgbaton_invited
          until: pgbaton_invited.rc != 75 or pgbaton_invited.attempts | default(1) >= pgbaton_tries | int
          retries: "{{ pgbaton_tries }}"
          delay: 0
          changed_when: false
          failed_when: false

    - name: Start setup
      ansible.builtin.script: job.sh start {{ pgbaton_setup }}
      when: pgbaton_leads and not pgbaton_failures

    - name: Wait until setup is ready for the other nodes
      ansible.builtin.script: job.sh wait-for-port
      when: pgbaton_leads and not pgbaton_failures
      register: pgbaton_ready
      until: pgbaton_ready.rc != 75 or pgbaton_ready.attempts | default(1) >= pgbaton_tries | int
      retries: "{{ pgbaton_tries }}"
      delay: 0
      changed_when: false
      failed_when: false

    - name: Join
      ansible.builtin.command: pgbatonctl join {{ hostvars[pgbaton_nodes[0]].pgbaton_address }} --code-file /run/pgbaton-ansible/code
      when: not pgbaton_leads and hostvars[pgbaton_nodes[0]].pgbaton_ready.stdout | default('') | trim == 'listens'
      register: pgbaton_joined
      changed_when: pgbaton_joined.rc == 0
      failed_when: false

    - name: Wait until setup has ended
      ansible.builtin.script: job.sh wait
      when: pgbaton_leads and not pgbaton_failures
      register: pgbaton_ended
      until: pgbaton_ended.rc != 75 or pgbaton_ended.attempts | default(1) >= pgbaton_tries | int
      retries: "{{ pgbaton_tries }}"
      delay: 0
      changed_when: false
      failed_when: false

    # The other cluster makes its slot only when this one has accepted.
    - name: Wait until invite-cluster has ended
      ansible.builtin.script: job.sh wait
      delegate_to: "{{ pgbaton_standby_of or inventory_hostname }}"
      when: pgbaton_leads and pgbaton_invites and pgbaton_ready.rc | default(1) == 0
      register: pgbaton_accepted
      changed_when: false
      failed_when: false

    # A slow recovery or restart is never cut short.
    - name: Remove the join code, and stop commands that are still waiting
      ansible.builtin.script: job.sh stop
      delegate_to: "{{ item }}"
      loop: "{{ pgbaton_nodes[1:] if pgbaton_goes_on else pgbaton_guests + pgbaton_nodes[:1] }}"
      when: pgbaton_leads

    - name: Report why the cluster was not created
      vars:
        pgbaton_failure: "{{ pgbaton_failures[0] if pgbaton_leads else pgbaton_joined }}"
      ansible.builtin.fail:
        msg: >-
          pgbatonctl {{ 'did not finish in time, and is still running' if pgbaton_goes_on else 'has failed' }}. The next run of the playbook
          continues from here. {{ (pgbaton_failure.stdout ~ pgbaton_newline ~ pgbaton_failure.stderr) | trim }}
      when: pgbaton_joined.rc | default(0) != 0 or pgbaton_leads and pgbaton_failures | rejectattr('cmd', 'defined') | list | length > 0

    - name: Show what setup imported and what it skipped
      ansible.builtin.debug:
        msg: "{{ pgbaton_ended.stdout_lines }}"
      when: pgbaton_leads

# Until then the nodes need the section bootstrap, which the role takes away.
- name: Wait for the copies
  ansible.builtin.import_tasks: wait.yml
  when: inventory_hostname in pgbaton_configured + pgbaton_nodes[:1] or pgbaton_joined is changed

- name: Look at the machines again
  ansible.builtin.import_tasks: ask.yml

- name: Read what setup has written
  ansible.builtin.import_tasks: read.yml
