# docs/automation.md explains this playbook.
- name: A cluster of PostgreSQL under pgbaton
  hosts: pgbaton
  become: true
  gather_facts: false
  roles:
    - pgbaton
