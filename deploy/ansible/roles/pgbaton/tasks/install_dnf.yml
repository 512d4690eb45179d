- name: Copy the package
  ansible.builtin.copy:
    src: "{{ pgbaton_package }}"
    dest: /var/cache/pgbaton.rpm
    mode: "0644"
  register: pgbaton_copied

# dnf would go back to an older version without a word, and that needs the steps of docs/upgrades.md. rpm refuses it.
- name: Compare the package with the installed version
  ansible.builtin.shell: |
    set -e
    wanted=$(rpm --query --package --nosignature /var/cache/pgbaton.rpm)
    if [ "$wanted" != "$(rpm --query pgbaton)" ]; then
        rpm --upgrade --test --nodeps --nosignature /var/cache/pgbaton.rpm >&2
        echo newer
    fi
  when: not (ansible_check_mode and pgbaton_copied is changed)
  register: pgbaton_compared
  check_mode: false
  changed_when: ansible_check_mode and pgbaton_compared.stdout == 'newer'

# node.yml needs openssl when a running cluster gets TLS.
- name: Install PostgreSQL, and pgBackRest for backups
  ansible.builtin.import_tasks: dnf.yml
  vars:
    pgbaton_rpms: "{{ pgbaton_packages + (['openssl'] if pgbaton_lacks_certificates else []) }}"

- name: Disable the distribution's PostgreSQL service
  ansible.builtin.import_tasks: server_unit.yml

# An upgrade replaces only the daemon, and PostgreSQL keeps running. Ansible's module for dnf takes a file without a signature
# only if it checks none at all, not even those of the libraries that it fetches.
- name: Install or upgrade pgbaton
  ansible.builtin.command: "{{ pgbaton_dnf }} install /var/cache/pgbaton.rpm"
  when: pgbaton_compared.stdout | default('') == 'newer'
  changed_when: true
