- name: Create the configuration directory for Debian's PostgreSQL tools
  ansible.builtin.file:
    path: "{{ pgbaton_row.server_maker }}"
    state: directory
    mode: "0755"

- name: Prevent Debian from creating a default cluster on the same port
  ansible.builtin.copy:
    content: "create_main_cluster = false\n"
    dest: "{{ pgbaton_row.server_maker }}/pgbaton.conf"
    mode: "0644"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ pgbaton_package }}"
    dest: /var/cache/pgbaton.deb
    mode: "0644"
  register: pgbaton_copied

# A new machine has empty or old lists. If a source is down, apt may still have what is needed.
- name: Update the apt cache if a package must be installed
  ansible.builtin.shell: |
    if {{ 'false' if pgbaton_copied is changed else 'true' }} &&
        states=$(dpkg-query --show --showformat '${db:Status-Status}\n' pgbaton {{ pgbaton_packages | map('quote') | join(' ') }}) &&
        ! echo "$states" | grep -qvx installed; then
        exit 0
    fi
    apt-get update >&2 || true
    apt-cache pkgnames | grep -Ex {{ pgbaton_layouts[pgbaton_row.name].server_package | replace('{major}', '[0-9]+') | quote }} || true
  register: pgbaton_offered
  changed_when: false

# Each release of Debian and Ubuntu has one version of its own.
- name: Refuse a version of PostgreSQL that apt does not have
  ansible.builtin.fail:
    msg: >-
      apt has no {{ pgbaton_row.server_package }} for {{ inventory_hostname }}, but it has {{ pgbaton_offered.stdout_lines | sort | join(', ') }}.
      Set pgbaton_postgresql to that version, or add the PGDG repository to the host.
  when: pgbaton_offered.stdout_lines | default([]) | length > 0 and pgbaton_row.server_package not in pgbaton_offered.stdout_lines

- name: Install PostgreSQL, and pgBackRest for backups
  ansible.builtin.apt:
    name: "{{ pgbaton_packages }}"
    install_recommends: false

- name: Disable the distribution's PostgreSQL service
  ansible.builtin.import_tasks: server_unit.yml

# An upgrade replaces only the daemon, and PostgreSQL keeps running.
- name: Install or upgrade pgbaton
  ansible.builtin.apt:
    deb: /var/cache/pgbaton.deb
    install_recommends: false
