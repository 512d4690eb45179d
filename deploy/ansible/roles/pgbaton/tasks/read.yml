# Gives each machine that has settings a pgbaton_had, and takes missing passwords from there.
- name: Read the settings that the machines have
  ansible.builtin.slurp:
    src: /etc/pgbaton/pgbaton.yaml
  delegate_to: "{{ item }}"
  loop: "{{ pgbaton_configured }}"
  run_once: true # noqa run-once[task]
  register: pgbaton_texts
  failed_when: false # If it is no file, the role fails when it writes it.
  no_log: true

- name: Record the current settings
  ansible.builtin.set_fact:
    pgbaton_had: "{{ {} | combine(item.content | b64decode | from_yaml) }}"
    pgbaton_had_head: "{{ (item.content | b64decode).splitlines() | first }}"
    pgbaton_had_changed: "{{ item.content | b64decode | regex_findall('^# Changed by pgbatonctl: (.+)$', multiline=true) }}"
  delegate_to: "{{ item.item }}"
  delegate_facts: true
  loop: "{{ pgbaton_texts.results | default([]) | selectattr('content', 'defined') | list }}"
  run_once: true # noqa run-once[task]
  ignore_errors: true # noqa ignore-errors - a file that is no YAML may be what this run mends
  no_log: true

- name: Note which passwords the inventory leaves empty
  ansible.builtin.set_fact:
    pgbaton_left_empty: "{{ pgbaton_left_empty | default([]) + [item.value] }}"
  loop: "{{ pgbaton_passwords | dict2items }}"
  when: lookup('vars', item.key, default='') in ['', none]
  no_log: true

- name: Take the passwords that the inventory leaves empty from the nodes
  ansible.builtin.set_fact:
    "{{ item.key }}": "{{ pgbaton_all_had | selectattr(item.value, 'defined') | map(attribute=item.value) | first | default('') | string }}"
  loop: "{{ pgbaton_passwords | dict2items }}"
  when: lookup('vars', item.key, default='') in ['', none]
  no_log: true

# The first line of the settings notes this, so it does not depend on the variable for the source.
- name: Record the settings inherited from a source
  vars:
    pgbaton_notes: >-
      {{ ([inventory_hostname] + pgbaton_up) | map('extract', hostvars) | selectattr('pgbaton_had_head', 'defined')
         | map(attribute='pgbaton_had_head') | select('match', pgbaton_note) | list }}
    pgbaton_made_by_source: "{{ pgbaton_own_had if pgbaton_own_had in pgbaton_untouched else pgbaton_untouched | first | default({}) }}"
  ansible.builtin.set_fact:
    pgbaton_is_new: false
    pgbaton_heritage: >-
      {{ pgbaton_notes[0][pgbaton_note | length:] | from_json if pgbaton_notes and pgbaton_own_had not in pgbaton_untouched else
         {'superuser': pgbaton_made_by_source.postgresql.authentication.superuser.username,
          'replication': pgbaton_made_by_source.postgresql.authentication.replication.username,
          'port': pgbaton_made_by_source.postgresql.listen.split(':') | last,
          'parameters': pgbaton_made_by_source.postgresql.parameters | default({}, true),
          'tls': pgbaton_made_by_source.tls | default({}) | dict2items
                 | selectattr('key', 'in', ['names'] if pgbaton_tls | bool or pgbaton_tls_only | bool else ['names', 'plain_http']) | items2dict} }}
  when: pgbaton_notes | length > 0 or pgbaton_untouched | length > 0
  no_log: true
