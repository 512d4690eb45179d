# Nothing changes until each host is a member that is at work.
- name: Check Ansible, and read the layouts
  ansible.builtin.import_tasks: begin.yml

- name: Check the variables
  ansible.builtin.assert:
    that:
      - pgbaton_reboot in ['if_needed', 'always', 'never']
      - pgbaton_wait_seconds | int >= 2
      - pgbaton_defer_seconds | string is match('[0-9]+$')
    fail_msg: >-
      Give pgbaton_reboot as if_needed, always or never, pgbaton_wait_seconds as 2 or more, and pgbaton_defer_seconds as a whole
      number of seconds.
    quiet: true

- name: Find the layout of each host
  ansible.builtin.import_tasks: layout.yml

- name: List the members
  ansible.builtin.command: pgbatonctl list --format json
  register: pgbaton_members
  check_mode: false
  changed_when: false

- name: Refuse a host that is not a member
  ansible.builtin.fail:
    msg: >-
      The cluster has no member {{ inventory_hostname }}, so nothing was changed. Name each host of the inventory as
      `pgbatonctl list` does, and give its address as ansible_host.
  when: not pgbaton_own

- name: Wait for this node
  ansible.builtin.include_tasks: wait.yml
  when: not pgbaton_is_at_work and not ansible_check_mode

- name: Note the primary
  ansible.builtin.group_by:
    key: pgbaton_leaders
  when: pgbaton_leads
  changed_when: false
