- name: The turn of {{ pgbaton_turn }}
  when: inventory_hostname == pgbaton_turn
  block:
    - name: Install
      ansible.builtin.import_tasks: install.yml

    - name: Begin the cluster
      ansible.builtin.include_tasks: start.yml
      when: pgbaton_is_new and inventory_hostname == pgbaton_nodes[0] and pgbaton_nodes | length > 1
      vars:
        pgbaton_is_first: true

    # From here on the first node has the same settings as the others. If it loses its disk, it joins.
    - name: Run as one of the nodes
      ansible.builtin.import_tasks: start.yml
      vars:
        pgbaton_is_first: false
