# Both playbooks begin with this.
- name: Refuse an Ansible that is too old
  vars:
    pgbaton_oldest_ansible: "{{ (lookup('file', role_path ~ '/meta/main.yml') | from_yaml).galaxy_info.min_ansible_version }}"
  ansible.builtin.fail:
    msg: The role needs Ansible {{ pgbaton_oldest_ansible }} or later, and this is {{ ansible_version.full }}. Nothing was changed.
  when: ansible_version.full is version(pgbaton_oldest_ansible, '<')
  run_once: true # noqa run-once[task]

- name: Load the PostgreSQL paths for each operating system
  ansible.builtin.include_vars: layouts.yml
