# build.sh runs MkDocs with this file. docs/dev/manual.md explains the build.
site_name: pgbaton
docs_dir: !ENV MANUAL_PAGES
use_directory_urls: false # A browser does not open the index.html of a folder on disk.
theme:
  name: null
  custom_dir: theme
  static_templates: [search.html]
plugins: []
hooks: [dialect.py, sections.py, checks.py]
markdown_extensions:
  - toc: {permalink: "#"}

extra:
  # The README.md of such a folder is the navigation of its pages.
  listed_by_readme: [docs/dev/decisions]
  # The search puts tasks first. Each page that begins with none of these paths has the weight 1.
  search_weights:
    docs/reference/: 0.6
    docs/dev/: 0.25
    CONTRIBUTING.md: 0.25
    CHANGELOG.md: 0.25

nav:
  - Get started:
      - Overview: README.md
      - docs/quickstart.md
      - docs/install.md
      - docs/automation.md
      - docs/containers.md
      - docs/from-server.md
      - docs/patroni.md
      - docs/faq.md
  - Tasks:
      - Operate:
          - docs/maintenance.md
          - docs/configure.md
          - docs/settings.md
          - docs/switchover.md
          - docs/restart.md
          - docs/reboot.md
          - docs/pause.md
          - docs/membership.md
          - docs/larger-disk.md
          - docs/tuning.md
          - docs/extensions.md
          - docs/upgrades.md
          - docs/major-upgrade.md
          - docs/debian-upgrade.md
          - docs/checksums.md
      - Connect and replicate:
          - docs/clients.md
          - docs/floating-address.md
          - docs/haproxy.md
          - docs/pgbouncer.md
          - docs/read-replicas.md
          - docs/callbacks.md
          - docs/replication.md
          - docs/logical-slots.md
          - docs/sites.md
          - docs/standby-cluster.md
      - Monitor:
          - docs/monitoring.md
          - docs/notifications.md
          - docs/why.md
          - docs/logs.md
      - Back up and restore:
          - docs/backup.md
          - docs/backup-s3.md
          - Restore: docs/restore.md
          - A new cluster from backups: docs/from-backup.md
          - docs/backup-test.md
          - docs/backup-replicas.md
          - docs/backup-archive.md
          - docs/backup-tools.md
      - Troubleshoot:
          - docs/troubleshooting.md
          - docs/drift.md
          - docs/failover.md
          - docs/recover.md
          - docs/rebuild.md
          - docs/lost-transactions.md
          - docs/support.md
      - Secure:
          - docs/security.md
          - docs/tls.md
          - docs/certificates.md
          - docs/passwords.md
          - docs/watchdog.md
  - Concepts:
      - How it works: docs/concepts.md
      - docs/verdict.md
      - docs/known-limits.md
      - docs/performance.md
  - Reference:
      - docs/reference/cli.md
      - docs/reference/settings.md
      - docs/reference/rest.md
      - docs/reference/findings.md
      - docs/reference/metrics.md
      - docs/reference/limits.md
      - docs/reference/actions.md
      - CHANGELOG.md
      - Report a vulnerability: SECURITY.md
  - Developers:
      - CONTRIBUTING.md
      - docs/dev/architecture.md
      - docs/dev/switchover.md
      - docs/dev/haproxy.md
      - docs/dev/formats.md
      - Compatibility with Patroni: docs/dev/compatibility.md
      - docs/dev/threat-model.md
      - docs/dev/testing.md
      - docs/dev/simulator.md
      - docs/dev/model.md
      - docs/dev/years.md
      - docs/dev/lab.md
      - docs/dev/benchmark.md
      - docs/dev/scale.md
      - docs/dev/drills.md
      - docs/dev/fuzzing.md
      - docs/dev/manual.md
      - docs/dev/decisions/README.md
