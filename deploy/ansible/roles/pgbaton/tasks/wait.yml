- name: Wait until this node is the primary or streams
  ansible.builtin.command: pgbatonctl list --format json
  register: pgbaton_members
  until: pgbaton_is_at_work or pgbaton_members.attempts | default(1) > pgbaton_wait_seconds | int // 2
  retries: "{{ pgbaton_wait_seconds | int // 2 }}"
  delay: 2
  when: not ansible_check_mode
  changed_when: false
  failed_when: false # The next task says it in fewer words.

- name: Report why this node is not streaming
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} does not stream after {{ pgbaton_wait_seconds }} s, so the nodes after it were left alone.
      {{ pgbaton_own.get('Notes', []) | join('. ') or pgbaton_members.stderr or 'See its log: journalctl -u pgbaton. If it reaches no other node, a firewall may be blocking it.' }}
  when: not ansible_check_mode and not pgbaton_is_at_work
