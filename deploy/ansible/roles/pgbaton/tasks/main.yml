# A failure on one node ends the play on all, so that a bad package or setting reaches only one.
- name: Create or update the cluster
  any_errors_fatal: true
  vars:
    pgbaton_asked_host: "{{ (pgbaton_answering + pgbaton_stored) | first | default(inventory_hostname) }}"
    pgbaton_known: "{{ (pgbaton_list.stdout if pgbaton_list.rc | default(1) == 0 else '[]') | from_json }}"
    pgbaton_primary: "{{ pgbaton_known | selectattr('Role', 'in', ['Leader', 'Standby Leader']) | map(attribute='Member') | list }}"
    pgbaton_cluster_had: "{{ pgbaton_shown.stdout | from_yaml if pgbaton_shown.rc | default(1) == 0 else {} }}"
    # They come after the primary, which must have their lines of pg_hba before they can copy its data.
    pgbaton_newcomers: "{{ pgbaton_nodes | difference(pgbaton_known | map(attribute='Member') | list) if pgbaton_primary else [] }}"
    pgbaton_order: >-
      {{ (pgbaton_nodes | reject('in', pgbaton_primary + pgbaton_newcomers) | list + pgbaton_primary +
          pgbaton_nodes | select('in', pgbaton_newcomers) | list) | select('in', ansible_play_hosts) | list }}
  block:
    - name: Check Ansible, and read the layouts
      ansible.builtin.import_tasks: begin.yml

    - name: Check the variables
      ansible.builtin.assert:
        that:
          - pgbaton_package | default('') | length > 0
          - pgbaton_address | default('') is match('[0-9]+([.][0-9]+){3}$')
          - pgbaton_backup is string and pgbaton_backup is match('/|$')
          - pgbaton_config is mapping
          - pgbaton_config.postgresql.pg_hba is undefined # The files have one, which wins: pgbaton_pg_hba.
          - pgbaton_takes_server or pgbaton_from_server | string | lower in ['false', 'no', '']
          - pgbaton_from_backup is mapping
          - not pgbaton_from_backup or pgbaton_from_backup.repository | default('') | length > 0
          - not pgbaton_from_backup or pgbaton_from_backup.purpose | default('') in ['lost', 'copy']
          - pgbaton_from_backup.keys() is subset(['repository', 'purpose', 'stanza', 'to', 'timeline', 'superuser'])
          - pgbaton_from_backup.to | default('') is string # YAML would drop the zone of a time without quotes.
          - not pgbaton_standby_of or pgbaton_standby_of not in pgbaton_nodes and hostvars[pgbaton_standby_of].pgbaton_address is defined
          - '[pgbaton_takes_server, pgbaton_from_backup, pgbaton_standby_of] | select | list | length <= 1'
        fail_msg: A variable is missing or wrong. The failed assertion shows which, and docs/automation.md explains it.
        quiet: true

    - name: Find out whether the cluster is new
      ansible.builtin.import_tasks: ask.yml

    - name: Read the current settings of the nodes
      ansible.builtin.import_tasks: read.yml

    - name: Refuse a source for a cluster that has other data
      ansible.builtin.fail:
        msg: >-
          These hosts have a cluster that was created without a source, and the role never replaces data. Nothing was changed. Remove
          pgbaton_from_server, pgbaton_from_backup or pgbaton_standby_of, or use empty machines.
      when: pgbaton_has_source and not pgbaton_heritage and (pgbaton_configured + pgbaton_stored + pgbaton_answering) | length > 0
      run_once: true # noqa run-once[task]

    - name: Refuse a host that does not fit the inventory
      ansible.builtin.import_tasks: fit.yml

    # All at once, because none of them serves without a majority.
    - name: Start stopped nodes
      ansible.builtin.systemd:
        name: pgbaton
        state: started
      when: inventory_hostname in pgbaton_stored
      register: pgbaton_started
      failed_when: false # Its package or its settings may be what this run mends. It is started again below.

    - name: Create the cluster from the source's data
      ansible.builtin.include_tasks: source.yml
      when:
        - pgbaton_has_source
        - pgbaton_is_new or pgbaton_nodes[0] in pgbaton_configured and pgbaton_untouched | length == pgbaton_configured | length

    - name: Query the cluster
      when: (pgbaton_answering + pgbaton_stored) | length > 0
      delegate_to: "{{ pgbaton_asked_host }}"
      run_once: true # noqa run-once[task]
      check_mode: false
      block:
        - name: Find the primary
          ansible.builtin.command: pgbatonctl list --format json
          register: pgbaton_list
          changed_when: false
          failed_when: false # Without a primary the order does not matter.

        - name: Read the configuration
          ansible.builtin.command: pgbatonctl show-config
          register: pgbaton_shown
          changed_when: false
          failed_when: false
          no_log: true # Commands in it may have secrets.

    - name: Run the safety checks
      ansible.builtin.import_tasks: check.yml

    - name: Bring the pg_hba of a source into line with the inventory
      ansible.builtin.include_tasks: hba.yml
      when: pgbaton_heritage | length > 0

    - name: Configure one node at a time (replicas, primary, new nodes)
      ansible.builtin.include_tasks: turn.yml
      loop: "{{ pgbaton_order }}"
      loop_control:
        loop_var: pgbaton_turn
      vars:
        pgbaton_tasks: node.yml

    - name: Enable certificate verification on one node at a time
      ansible.builtin.include_tasks: turn.yml
      loop: "{{ pgbaton_order if pgbaton_lacks_certificates and not ansible_check_mode else [] }}"
      loop_control:
        loop_var: pgbaton_turn
      vars:
        pgbaton_tasks: start.yml
        pgbaton_verifies: true

    - name: Update the source's pg_hba for TLS
      ansible.builtin.include_tasks: hba.yml
      when: pgbaton_heritage | length > 0 and pgbaton_lacks_certificates
      vars:
        pgbaton_verifies: true

    # Only now each daemon knows the keys of this release.
    - name: Configure the cluster
      ansible.builtin.import_tasks: configure.yml

    - name: Set up connection pooling
      ansible.builtin.include_tasks: pgbouncer.yml
      when: pgbaton_pgbouncer | bool and pgbaton_down | length == 0 and not ansible_check_mode
