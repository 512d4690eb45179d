- name: Write the settings
  ansible.builtin.copy:
    content: "{{ pgbaton_merged | dict2items | rejectattr('key', 'in', pgbaton_unwanted) | items2dict | to_nice_yaml(indent=2) }}"
    dest: /etc/pgbaton/pgbaton.yaml
    owner: postgres
    group: postgres
    mode: "0600"
    validate: pgbaton --validate-config %s
  vars:
    pgbaton_place: "{{ {} if pgbaton_site in ['', none] else {'site': pgbaton_site | string} }}"
    pgbaton_merged: "{{ lookup('template', 'pgbaton.yaml.j2') | from_yaml | combine(pgbaton_place, pgbaton_settings, recursive=true) }}"
    # With that section, two empty machines of three could begin a second cluster.
    pgbaton_unwanted: "{{ ['bootstrap'] if 'partner_addrs' in pgbaton_merged.raft else [] }}"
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

- name: Start the service, now and with the machine
  ansible.builtin.systemd:
    name: pgbaton
    enabled: true
    state: started

- name: Wait until this node is the primary or streams
  ansible.builtin.command: pgbatonctl list --format json
  register: pgbaton_members
  vars:
    pgbaton_own: "{{ pgbaton_members.stdout | from_json | selectattr('Member', 'eq', inventory_hostname) | first | default({}) }}"
  until: >-
    pgbaton_members.rc == 0 and (pgbaton_own.get('State') == 'streaming' or
    pgbaton_own.get('State') == 'running' and pgbaton_own.get('Role') in ['Leader', 'Standby Leader'])
  retries: "{{ pgbaton_wait_seconds | int // 2 }}"
  delay: 2
  when: not ansible_check_mode
  changed_when: false
