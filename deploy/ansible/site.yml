# docs/automation.md explains this playbook.
- name: Deploy a PostgreSQL cluster with pgbaton
  hosts: pgbaton
  become: true
  gather_facts: false
  roles:
    - pgbaton
