# The packages may have taken long, and another node may have failed or taken over meanwhile.
- name: Ask again whether this node may stop
  ansible.builtin.command: "{{ pgbaton_ask }}"
  changed_when: false

- name: Find out whether it is the primary now
  ansible.builtin.import_tasks: wait.yml

# A stop would switch over too, but it prepares that for only a few seconds.
- name: Switch over, which also restarts PostgreSQL here
  ansible.builtin.command: pgbatonctl switchover --leader {{ inventory_hostname | quote }} --force {{ pgbaton_defer }}
  when: pgbaton_leads and pgbaton_needs != ['pgbaton']
  register: pgbaton_switched
  changed_when: true

- name: Wait until the new primary can do without this node # noqa no-handler
  ansible.builtin.command: "{{ pgbaton_ask }}"
  when: pgbaton_switched is changed
  changed_when: false

- name: Reboot
  ansible.builtin.reboot:
    reboot_timeout: "{{ pgbaton_wait_seconds | int }}"
  when: "'reboot' in pgbaton_needs"

- name: Restart PostgreSQL
  ansible.builtin.command: pgbatonctl restart {{ pgbaton_own.Cluster | quote }} {{ inventory_hostname | quote }} --force
  when: "'postgres' in pgbaton_needs and pgbaton_switched is not changed"
  changed_when: true

- name: Restart the daemon, while PostgreSQL keeps running
  ansible.builtin.command: pgbatonctl restart-daemon
  when: "'pgbaton' in pgbaton_needs"
  changed_when: true
