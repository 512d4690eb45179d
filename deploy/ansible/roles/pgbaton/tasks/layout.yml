# Gives each host pgbaton_row, which is its row of vars/layouts.yml with the version filled in. If the system can have only one
# version of PostgreSQL, pgbaton_only_major is the one that is installed. Otherwise it is empty.
- name: Check the name of the layout
  ansible.builtin.fail:
    msg: pgbaton_layout is "{{ pgbaton_layout }}", and must be one of {{ pgbaton_layouts | join(', ') }}, or empty. Nothing was changed.
  when: pgbaton_layout not in ['', none] + pgbaton_layouts | list

- name: Detect the PostgreSQL package layout
  ansible.builtin.command:
    cmd: sh
    stdin: "{{ lookup('template', 'layout.sh.j2') }}"
  register: pgbaton_fitting
  check_mode: false
  changed_when: false

- name: Refuse a system that the role does not know
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} has none of {{ pgbaton_layouts.values() | map(attribute='system_file') | unique | join(' and ') }}, so the
      role does not know its packages. Nothing was changed. If they are like those of another system, set pgbaton_layout to one of
      {{ pgbaton_layouts | join(', ') }}.
  when: pgbaton_fitting.stdout_lines | length == 0

- name: Record the layout
  vars:
    pgbaton_fit: "{{ pgbaton_layouts[pgbaton_fitting.stdout_lines[0]] }}"
  ansible.builtin.set_fact:
    pgbaton_row: "{{ pgbaton_fit | to_json | replace('{major}', pgbaton_postgresql | string) | from_json }}"
    pgbaton_only_major: "{{ '' if '{major}' in pgbaton_fit.programs else pgbaton_fitting.stdout_lines[1:] | join }}"
