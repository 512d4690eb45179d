galaxy_info:
  role_name: pgbaton
  author: pgbaton contributors
  description: Deploy a PostgreSQL cluster with pgbaton
  license: PostgreSQL
  min_ansible_version: "2.10" # tasks/begin.yml refuses an older one.
dependencies: []
