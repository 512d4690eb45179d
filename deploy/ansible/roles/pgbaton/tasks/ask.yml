# Sets pgbaton_is_new, which lets the first machine begin the cluster. Beside a cluster that exists
# it would make a second, empty one. So it may only if no other machine was ever made a node.
# All of the group are asked, even with --limit. pgbaton_down has those that cannot be reached.
- name: Ask all machines whether the cluster exists
  vars:
    pgbaton_its: "{{ hostvars[item].pgbaton_settings | default(pgbaton_settings) }}"
    pgbaton_its_store: "{{ pgbaton_its.raft.data_dir | default('/var/lib/pgbaton') }}"
    pgbaton_its_data: "{{ pgbaton_its.postgresql.data_dir | default(hostvars[item].pgbaton_data_dir) | default(pgbaton_data_dir) }}"
    pgbaton_its_api: >-
      {{ 'https' if pgbaton_its.restapi.certfile is defined else 'http' }}://{{
         pgbaton_its.restapi.connect_address | default(hostvars[item].pgbaton_address ~ ':8008') }}
    pgbaton_found: "{{ pgbaton_files.results }}"
    pgbaton_first: "{{ groups[pgbaton_group][0] }}"
    pgbaton_used: >-
      {{ (pgbaton_answering + pgbaton_stored + pgbaton_configured + ([] if pgbaton_first in pgbaton_with_data else pgbaton_with_data))
         | unique | reject('eq', pgbaton_first) | list }}
  block:
    # Any other module would print a page of JSON for a machine that is down.
    - name: Check that each host is reachable
      ansible.builtin.wait_for_connection:
        timeout: 10
      delegate_to: "{{ item }}"
      loop: "{{ groups[pgbaton_group] }}"
      run_once: true # noqa run-once[task]
      register: pgbaton_tried
      check_mode: false
      failed_when: false

    - name: Note the machines that are down
      ansible.builtin.set_fact:
        pgbaton_down: "{{ pgbaton_tried.results | selectattr('msg', 'defined') | map(attribute='item') | list }}"
        pgbaton_up: "{{ pgbaton_tried.results | rejectattr('msg', 'defined') | map(attribute='item') | list }}"

    # With a node down, the next one that is taken may be needed for the quorum. So somebody has to ask for that.
    - name: Fail if a host is unreachable
      ansible.builtin.fail:
        msg: >-
          Ansible cannot reach {{ pgbaton_down | join(', ') }}, so nothing was changed.
          `ansible -m ping {{ pgbaton_down | first }}` shows why. To continue with the other nodes, add
          --limit '{{ pgbaton_down | map('regex_replace', '^', '!') | join(':') }}'.
      when: pgbaton_down | intersect(ansible_play_hosts) | length > 0
      run_once: true # noqa run-once[task]

    # The data directory depends on it. That of another host is the same, because fit.yml refuses a new node of another family.
    - name: Find the layout of each host
      ansible.builtin.import_tasks: layout.yml

    - name: Look for existing node files
      ansible.builtin.shell: |
        if [ -e /etc/pgbaton/pgbaton.yaml ]; then
            echo settings
            grep -q bootstrap /etc/pgbaton/pgbaton.yaml || echo no_bootstrap
        fi
        if [ -e {{ pgbaton_its_store | quote }}/data.mdb ] || [ -e /var/lib/pgbaton/data.mdb ]; then
            echo store
        fi
        if [ -e {{ pgbaton_its_data | quote }}/PG_VERSION ]; then
            echo database
        fi
        if [ -e /etc/pgbaton/from-server.json ]; then
            echo server
        fi
        if [ -e /var/lib/pgbaton/setup.json ]; then
            echo recovery
        fi
        if [ -e {{ pgbaton_row.system_file | quote }} ]; then
            echo kin
        fi
      delegate_to: "{{ item }}"
      loop: "{{ pgbaton_up }}"
      run_once: true # noqa run-once[task]
      register: pgbaton_files
      check_mode: false
      changed_when: false

    # The question does not leave the machine, and has no secret, so any certificate will do.
    - name: Query the daemons
      ansible.builtin.uri:
        url: "{{ pgbaton_its_api }}/state"
        validate_certs: false
        use_proxy: false
        timeout: 5
      delegate_to: "{{ item }}"
      loop: "{{ pgbaton_up }}"
      run_once: true # noqa run-once[task]
      register: pgbaton_states
      check_mode: false
      failed_when: false # Silence proves nothing, and is judged below.

    # A node without a store and without data stays stopped: empty ones could begin a cluster.
    - name: Classify the hosts
      ansible.builtin.set_fact:
        pgbaton_answering: "{{ pgbaton_states.results | selectattr('status', 'defined') | selectattr('status', 'gt', 0) | map(attribute='item') | list }}"
        pgbaton_stored: >-
          {{ pgbaton_found | selectattr('stdout_lines', 'contains', 'store') | map(attribute='item') | list +
             pgbaton_found | selectattr('stdout_lines', 'superset', ['no_bootstrap', 'database']) | map(attribute='item') | list }}
        pgbaton_configured: "{{ pgbaton_found | selectattr('stdout_lines', 'contains', 'settings') | map(attribute='item') | list }}"
        pgbaton_with_server: "{{ pgbaton_found | selectattr('stdout_lines', 'contains', 'server') | map(attribute='item') | list }}"
        pgbaton_recovering: "{{ pgbaton_found | selectattr('stdout_lines', 'contains', 'recovery') | map(attribute='item') | list }}"
        pgbaton_kin: "{{ pgbaton_found | selectattr('stdout_lines', 'contains', 'kin') | map(attribute='item') | list }}"
        pgbaton_with_data: "{{ pgbaton_found | selectattr('stdout_lines', 'contains', 'database') | map(attribute='item') | list }}"

    # A first machine that has a database begins the cluster with it, and runs no initdb.
    - name: Decide whether the cluster is new
      ansible.builtin.set_fact:
        pgbaton_is_new: "{{ pgbaton_used | length == 0 }}"

    - name: Refuse to create a cluster while a host is unreachable
      ansible.builtin.fail:
        msg: >-
          Ansible cannot reach {{ pgbaton_down | join(', ') }}, and no other machine shows that the
          cluster exists. It may exist there, so nothing was changed. Start that machine first.
      when: pgbaton_down | length > 0 and (pgbaton_answering + pgbaton_stored) | length == 0
      run_once: true # noqa run-once[task]

    - name: Fail if it is unclear whether the cluster exists
      ansible.builtin.assert:
        that: pgbaton_is_new or (pgbaton_answering + pgbaton_stored) | length > 0
        fail_msg: >-
          No daemon answers, and no Raft store was found, but there are settings of pgbaton or a
          database on {{ pgbaton_used | join(', ') }}. So the cluster may exist, and
          {{ pgbaton_first }} will not create a new one. Mount the volumes on those hosts, and start the daemons. If
          you do want a new, empty cluster, move /etc/pgbaton/pgbaton.yaml and the data directory
          away on those machines.
        quiet: true
