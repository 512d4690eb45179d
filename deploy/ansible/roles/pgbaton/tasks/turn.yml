# All hosts get this file, because Ansible would otherwise order the turns by the inventory.
- name: Configure {{ pgbaton_turn }}
  ansible.builtin.include_tasks: "{{ pgbaton_tasks }}"
  when: inventory_hostname == pgbaton_turn
