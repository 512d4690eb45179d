# Patch day: docs/reboot.md explains this playbook.
- name: Find the primary
  hosts: pgbaton
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Sort the nodes by their roles
      ansible.builtin.import_role:
        name: pgbaton
        tasks_from: update_order.yml

- name: Update the replicas and witnesses, one after the other
  hosts: pgbaton:!pgbaton_leaders
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks: &update
    - name: Update this node
      ansible.builtin.import_role:
        name: pgbaton
        tasks_from: update.yml

- name: Update the primary
  hosts: pgbaton_leaders
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks: *update
