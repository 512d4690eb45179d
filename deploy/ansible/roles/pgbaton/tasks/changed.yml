# `settings set` and `secrets rotate` name their keys in comments. These go when the role next writes the file, except for
# pgbaton_marks.
- name: Compare the changed keys with the inventory
  when: pgbaton_had_changed | default([]) | length > 0
  vars:
    pgbaton_unequal: >-
      {{ (lookup('template', 'lacking.j2', template_vars={'these': pgbaton_own_had, 'those': pgbaton_wanted}).split() +
          lookup('template', 'lacking.j2', template_vars={'these': pgbaton_wanted, 'those': pgbaton_own_had}).split()) | unique | list }}
    pgbaton_stale: >-
      {{ pgbaton_unequal | select('match', '(' ~ pgbaton_had_changed | map('regex_escape') | join('|') ~ ')([.]|$)') | list }}
  block:
    - name: Fail if a password rotation is unfinished
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }} has an old and a new password. Nothing was changed. Finish `pgbatonctl secrets rotate` first.
      when: pgbaton_unequal | select('search', '[.](next|old)_password(_file)?$') | list | length > 0

    - name: Refuse an inventory that would revert a change
      ansible.builtin.fail:
        msg: >-
          pgbatonctl has changed {{ pgbaton_stale | join(', ') }} on {{ inventory_hostname }}, and the role would revert that.
          Nothing was changed. Leave the variables for the passwords empty, and give the other keys their values from
          /etc/pgbaton/pgbaton.yaml, in their variables or in pgbaton_settings. Or revert the change with `pgbatonctl settings`.
      when: pgbaton_stale | length > 0

- name: Refuse a password that pgbatonctl has replaced on the other nodes
  vars:
    pgbaton_theirs: >-
      {{ pgbaton_marked | selectattr('pgbaton_had_changed', 'contains', item.value) | map(attribute='pgbaton_had')
         | selectattr(item.value, 'defined') | map(attribute=item.value) | map('string') | list }}
    pgbaton_ours: "{{ [pgbaton_wanted] | selectattr(item.value, 'defined') | map(attribute=item.value) | map('string') | list }}"
  ansible.builtin.fail:
    msg: >-
      pgbatonctl has changed {{ item.value }} on the other nodes, and the role would give {{ inventory_hostname }} another one.
      Nothing was changed. Leave {{ item.key }} empty.
  loop: "{{ pgbaton_passwords | dict2items }}"
  when: pgbaton_theirs | length > 0 and pgbaton_ours | difference(pgbaton_theirs) | length > 0
