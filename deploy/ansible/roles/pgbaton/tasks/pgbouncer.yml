- name: Install PgBouncer with apt
  ansible.builtin.apt:
    name: pgbouncer
    install_recommends: false
    cache_valid_time: 86400
  when: pgbaton_row.installer == 'apt'

- name: Install PgBouncer with dnf
  ansible.builtin.include_tasks: dnf.yml
  when: pgbaton_row.installer == 'dnf'
  vars:
    pgbaton_rpms: [pgbouncer]

# The command needs an answer from every node. It also starts the watcher, and ends no session for that.
- name: Enable PgBouncer
  ansible.builtin.command: pgbatonctl pgbouncer enable
  throttle: 1
  register: pgbaton_pooled
  changed_when: "'Nothing was changed.' not in pgbaton_pooled.stdout_lines"

- name: Read the settings that the command has added
  ansible.builtin.slurp:
    src: /etc/pgbaton/pgbaton.yaml
  register: pgbaton_pooled_file
  no_log: true

- name: Save the PgBouncer settings
  ansible.builtin.set_fact:
    pgbaton_pooling: "{{ (pgbaton_pooled_file.content | b64decode | from_yaml).pgbouncer }}"
  no_log: true

- name: Write the settings in the form of the role, so that the next run changes nothing
  ansible.builtin.include_tasks: turn.yml
  loop: "{{ pgbaton_order }}"
  loop_control:
    loop_var: pgbaton_turn
  when: hostvars[pgbaton_turn].pgbaton_pooled.changed
  vars:
    pgbaton_tasks: start.yml
    pgbaton_verifies: true
