- name: Write the settings
  ansible.builtin.copy:
    content: "{{ pgbaton_head }}{{ pgbaton_wanted | to_nice_yaml(indent=2) }}{{ pgbaton_marks }}"
    dest: /etc/pgbaton/pgbaton.yaml
    owner: postgres
    group: postgres
    mode: "0600"
    validate: pgbaton --validate-config %s
  diff: false # They have the passwords.

# This also mends a run that was interrupted, and an upgrade that left the old daemon because of its settings.
- name: Find out whether the daemon is older than its settings or its program
  ansible.builtin.shell: |
    pid=$(systemctl show --value --property MainPID pgbaton)
    # A daemon that has replaced itself is younger than its process.
    since=$(systemctl show --value --property StatusText pgbaton | sed -n 's/^running since //p')
    : "${since:=$(systemctl show --value --timestamp=us+utc --property ExecMainStartTimestamp pgbaton)}"
    if [ "$pid" != 0 ] && { [ -n "$(find /etc/pgbaton/pgbaton.yaml -newerct "$since")" ] ||
        [ ! "/proc/$pid/exe" -ef /usr/bin/pgbaton ]; }; then
        echo older
    fi
  register: pgbaton_daemon
  check_mode: false
  changed_when: false

# A reload would leave out some settings. PostgreSQL keeps running.
- name: Replace the daemon
  ansible.builtin.command: pgbatonctl restart-daemon
  when: pgbaton_daemon.stdout == 'older'
  changed_when: true

- name: Start and enable the service
  ansible.builtin.systemd:
    name: pgbaton
    enabled: true
    state: started

- name: Wait for this node
  ansible.builtin.import_tasks: wait.yml
