# The machine tells what it needs, and not its package manager. So a second run finishes what the first one has left.
- name: Update this node
  vars:
    pgbaton_defer: "{{ '--defer %d' % (pgbaton_defer_seconds | int) if pgbaton_defer_seconds | int > 0 and not ansible_check_mode else '' }}"
    pgbaton_ask: pgbatonctl ok-to-stop --wait --timeout {{ pgbaton_wait_seconds | int }} {{ pgbaton_defer }}
    pgbaton_needs: >-
      {{ ['reboot'] if pgbaton_reboot == 'always' or pgbaton_reboot == 'if_needed' and 'reboot' in pgbaton_outdated.stdout_lines
         else pgbaton_outdated.stdout_lines | intersect(['postgres', 'pgbaton']) }}
  block:
    # A package may restart the network, or break the machine.
    - name: Wait until the cluster can do without this node
      ansible.builtin.command: "{{ pgbaton_ask }}"
      check_mode: false
      changed_when: false

    - name: Update the packages
      ansible.builtin.include_tasks: update_{{ pgbaton_row.installer }}.yml

    - name: Find out what still runs old code
      ansible.builtin.command:
        cmd: sh -s {{ pgbaton_row.installer }}
        stdin: "{{ lookup('file', 'outdated.sh') }}"
      register: pgbaton_outdated
      check_mode: false
      changed_when: false

    - name: Report what needs a restart
      ansible.builtin.debug:
        msg: >-
          {{ inventory_hostname }} needs: {{ pgbaton_needs | union(pgbaton_outdated.stdout_lines) | join(', ')
             | replace('postgres', 'restart of PostgreSQL') | replace('pgbaton', 'restart of the daemon') or 'nothing' }}

    - name: Restart or reboot as needed
      ansible.builtin.include_tasks: update_restart.yml
      when: pgbaton_needs | length > 0 and not ansible_check_mode

    - name: Wait for this node
      ansible.builtin.import_tasks: wait.yml

  rescue:
    - name: Stop the update
      ansible.builtin.fail:
        msg: >-
          The update has stopped at {{ inventory_hostname }}, and the nodes after it were left alone. Fix the error shown
          above, and run the playbook again.
