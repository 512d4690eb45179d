- name: Look for the backup directory
  ansible.builtin.stat:
    path: "{{ pgbaton_backup }}"
    follow: true
  register: pgbaton_repository
  when: pgbaton_backup | length > 0

# One that the role made would be on the disk of the node, and be lost with it.
- name: Fail if the backup directory is missing
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} has no directory {{ pgbaton_backup }}. Nothing was changed. Mount the storage that all nodes
      share there, or correct pgbaton_backup.
  when: pgbaton_backup | length > 0 and not pgbaton_repository.stat.isdir | default(false)
