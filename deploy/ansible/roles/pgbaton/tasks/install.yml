- name: Install the packages with apt
  ansible.builtin.include_tasks: install_apt.yml
  when: pgbaton_row.installer == 'apt'

- name: Install the packages with dnf
  ansible.builtin.include_tasks: install_dnf.yml
  when: pgbaton_row.installer == 'dnf'

- name: Allow the service to manage the virtual IP
  when: "'vip' in pgbaton_settings"
  block:
    - name: Create the drop-in directory for the unit
      ansible.builtin.file:
        path: /etc/systemd/system/pgbaton.service.d
        state: directory
        mode: "0755"

    # The package has this file among its documents, which small images of a system leave out.
    - name: Grant the required capabilities to the service
      ansible.builtin.copy:
        src: vip.conf
        dest: /etc/systemd/system/pgbaton.service.d/vip.conf
        force: false
        mode: "0644"
      register: pgbaton_rights

    - name: Reload systemd # noqa no-handler
      ansible.builtin.systemd:
        daemon_reload: true
      when: pgbaton_rights is changed

# The user postgres is new, so nobody could give it a new directory before.
- name: Make the backup directory writable for PostgreSQL
  ansible.builtin.shell: |
    dir={{ pgbaton_backup | quote }}
    runuser -u postgres -- test -w "$dir" && exit
    find -H "$dir" -maxdepth 0 -empty -user root -exec chown postgres: {} + -print
    runuser -u postgres -- test -w "$dir" ||
        { echo "The user postgres may not write to $dir. It needs the same user ID on all nodes." >&2; exit 1; }
  when: pgbaton_backup | length > 0
  register: pgbaton_given
  changed_when: pgbaton_given.stdout | length > 0
