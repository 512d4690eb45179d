# Refuses a host on which the role would install the wrong thing, or wait in vain. Nothing has changed yet.
- name: Refuse a package for another system
  vars:
    pgbaton_kinds: {apt: .deb, dnf: .rpm}
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} has {{ pgbaton_row.installer }}, so pgbaton_package must be a {{ pgbaton_kinds[pgbaton_row.installer] }} file,
      and not {{ pgbaton_package | basename }}. Nothing was changed.
  when: pgbaton_package | splitext | last in pgbaton_kinds.values() | reject('eq', pgbaton_kinds[pgbaton_row.installer]) | list

# Their C libraries sort text differently, so an index would be wrong after a failover.
- name: Refuse a new node with a different OS family
  ansible.builtin.fail:
    msg: >-
      The systems of {{ pgbaton_kin | join(', ') }} and of {{ pgbaton_up | reject('in', pgbaton_kin) | join(', ') }} belong to different OS families. They may
      sort text differently, which damages indexes after a failover. Nothing was changed. Give all nodes the same system.
  when: inventory_hostname not in pgbaton_configured and pgbaton_kin | length not in [0, pgbaton_up | length]

- name: Refuse to replace the only version of PostgreSQL
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} has PostgreSQL {{ pgbaton_only_major }} in {{ pgbaton_row.programs }}, and pgbaton_postgresql is
      {{ pgbaton_postgresql }}. The role does not replace a server, and nothing was changed. Set pgbaton_postgresql to {{ pgbaton_only_major }}, or
      remove {{ pgbaton_row.server_package }} if it has no data.
  when: pgbaton_only_major | string not in ['', pgbaton_postgresql | string]

- name: Test the ports between the nodes if a node is new
  when: pgbaton_up | difference(pgbaton_configured) | length > 0 and pgbaton_up | length > 1
  vars:
    pgbaton_shut: "{{ pgbaton_knocked.stdout_lines | map('regex_findall', '[^ ]+') | list }}"
    # A node gets its first data and its place in Raft from these.
    pgbaton_givers: "{{ (pgbaton_nodes[:1] if pgbaton_is_new else pgbaton_configured) | reject('eq', inventory_hostname) | list }}"
    pgbaton_shut_kinds: "{{ pgbaton_shut | selectattr(0, 'in', pgbaton_givers) | groupby(1) | map('list') | list }}"
    pgbaton_about_firewall: >-
      {{ inventory_hostname }} cannot reach {% for host, its in pgbaton_shut | groupby(0) %}{{ host }} at {{ its | map('last') | sort | join(' and ') }}{{
      '.' if loop.last else ', nor ' }}{% endfor %}
      A firewall such as firewalld or ufw may be blocking them, and the role does not open ports. Open these ports between all nodes, as
      docs/install.md shows under "Ports".
  block:
    - name: Connect to each port
      ansible.builtin.command:
        cmd: bash -s {{ lookup('template', 'ports.j2') | trim }}
        stdin: "{{ lookup('file', 'knock.sh') }}"
      register: pgbaton_knocked
      check_mode: false
      changed_when: false

    - name: Refuse a node that could never join
      ansible.builtin.fail:
        msg: "{{ pgbaton_about_firewall }} Nothing was changed."
      when:
        - inventory_hostname not in pgbaton_configured
        - pgbaton_shut_kinds | map('last') | map('length') | select('eq', pgbaton_givers | length) | list | length > 0

    - name: Report blocked ports that a failover would need
      ansible.builtin.debug:
        msg: "{{ pgbaton_about_firewall }}"
      when: pgbaton_shut | length > 0
