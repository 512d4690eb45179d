# Installs those of pgbaton_rpms that are missing. For the others `dnf install` would bring updates, which are for patch day.
- name: Look for missing rpms
  ansible.builtin.shell: |
    for name in {{ pgbaton_rpms | map('quote') | join(' ') }}; do
        rpm --quiet --query "$name" || echo "$name"
    done
  register: pgbaton_missing
  check_mode: false
  changed_when: ansible_check_mode and pgbaton_missing.stdout_lines | length > 0

- name: Choose the version of the system's own PostgreSQL
  when:
    - pgbaton_row.server_package in pgbaton_missing.stdout_lines and pgbaton_row.server_module | length > 0
    - not ansible_check_mode
  block:
    - name: Enable its module stream, unless dnf has that version already
      ansible.builtin.command:
        cmd: sh -s {{ pgbaton_row.server_package | quote }} {{ pgbaton_row.server_module | quote }} {{ pgbaton_postgresql | string | quote }}
        stdin: "{{ lookup('file', 'stream.sh') }}"
      register: pgbaton_stream
      changed_when: "'enabled' in pgbaton_stream.stdout_lines"

    - name: Refuse a version of PostgreSQL that the system does not have
      ansible.builtin.fail:
        msg: >-
          dnf has no {{ pgbaton_row.server_package }} {{ pgbaton_postgresql }} for {{ inventory_hostname }}. It would install the version
          {{ pgbaton_stream.stdout_lines | last }}, and `dnf module list {{ pgbaton_row.server_module }}` shows any others. Set
          pgbaton_postgresql to one of them. For the rpms of the PostgreSQL project, set pgbaton_layout to pgdg. {{ pgbaton_stream.stderr }}
      when: pgbaton_stream.stdout_lines | last != pgbaton_postgresql | string

- name: Install the missing rpms
  when: pgbaton_missing.stdout_lines | length > 0 and not ansible_check_mode
  block:
    - name: Run dnf install
      ansible.builtin.command: "{{ pgbaton_dnf }} install {{ pgbaton_missing.stdout_lines | map('quote') | join(' ') }}"
      register: pgbaton_installed
      changed_when: pgbaton_installed.rc == 0
      failed_when: false # The next task says it with the remedy.

    - name: Report why the installation failed
      ansible.builtin.fail:
        msg: >-
          dnf cannot install {{ pgbaton_missing.stdout_lines | join(', ') }} on {{ inventory_hostname }}. The role adds no repositories, so
          check that the host has those listed in docs/install.md, and that pgbaton_postgresql and pgbaton_layout are right.
          {{ pgbaton_installed.stderr | default(pgbaton_installed.msg) }}
      when: pgbaton_installed.rc != 0
