- name: Make the folder for the settings of Debian's tools
  ansible.builtin.file:
    path: /etc/postgresql-common/createcluster.d
    state: directory
    mode: "0755"

- name: Keep Debian from making a cluster of its own, which would take the port
  ansible.builtin.copy:
    content: "create_main_cluster = false\n"
    dest: /etc/postgresql-common/createcluster.d/pgbaton.conf
    mode: "0644"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ pgbaton_package }}"
    dest: /var/cache/pgbaton.deb
    mode: "0644"
  register: pgbaton_copied

# A new machine has empty or old lists. If a source is down, apt may still have what is needed.
- name: Update the lists of apt, if something is to be installed
  ansible.builtin.shell: |
    if {{ 'false' if pgbaton_copied is changed else 'true' }} &&
        states=$(dpkg-query --show --showformat '${db:Status-Status}\n' pgbaton {{ pgbaton_packages | map('quote') | join(' ') }}) &&
        ! echo "$states" | grep -qvx installed; then
        exit 0
    fi
    apt-get update || true
  changed_when: false

- name: Install PostgreSQL, and pgBackRest for backups
  ansible.builtin.apt:
    name: "{{ pgbaton_packages }}"
    install_recommends: false

# `setup --from-server` takes only one server from this service, and may give it back.
- name: Leave the start of PostgreSQL to pgbaton
  ansible.builtin.systemd:
    name: postgresql
    enabled: false
  when: inventory_hostname not in pgbaton_with_server + (pgbaton_nodes[:1] if pgbaton_takes_server else [])

# An upgrade replaces only the daemon, and PostgreSQL keeps running.
- name: Install or upgrade pgbaton
  ansible.builtin.apt:
    deb: /var/cache/pgbaton.deb
    install_recommends: false

- name: Let the service set the floating address
  when: "'vip' in pgbaton_settings"
  block:
    - name: Make the folder for additions to the unit
      ansible.builtin.file:
        path: /etc/systemd/system/pgbaton.service.d
        state: directory
        mode: "0755"

    - name: Give the service its rights
      ansible.builtin.copy:
        src: /usr/share/doc/pgbaton/examples/vip.conf
        remote_src: true
        dest: /etc/systemd/system/pgbaton.service.d/vip.conf
        force: false
        mode: "0644"
      register: pgbaton_rights

    - name: Let systemd read them # noqa no-handler
      ansible.builtin.systemd:
        daemon_reload: true
      when: pgbaton_rights is changed

# The user postgres is new, so nobody could give it a new directory before.
- name: Let PostgreSQL write to the directory of the backups
  ansible.builtin.shell: |
    dir={{ pgbaton_backup | quote }}
    runuser -u postgres -- test -w "$dir" && exit
    find -H "$dir" -maxdepth 0 -empty -user root -exec chown postgres: {} + -print
    runuser -u postgres -- test -w "$dir" ||
        { echo "The user postgres may not write to $dir. It needs the same user ID on all nodes." >&2; exit 1; }
  when: pgbaton_backup | length > 0
  register: pgbaton_given
  changed_when: pgbaton_given.stdout | length > 0
