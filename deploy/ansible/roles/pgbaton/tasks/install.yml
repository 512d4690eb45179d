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

- name: Install PostgreSQL
  ansible.builtin.apt:
    name: postgresql-{{ pgbaton_postgresql }}
    install_recommends: false

- name: Leave the start of PostgreSQL to pgbaton
  ansible.builtin.systemd:
    name: postgresql
    enabled: false

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ pgbaton_package }}"
    dest: /var/cache/pgbaton.deb
    mode: "0644"

# An upgrade replaces only the daemon, and PostgreSQL keeps running.
- name: Install or upgrade pgbaton
  ansible.builtin.apt:
    deb: /var/cache/pgbaton.deb
    install_recommends: false
