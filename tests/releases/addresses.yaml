# The pages of the manual to which a release has sent its users, in a message or in a file that it
# installs. Each has the words that those users look for there. Never remove an entry: an old node
# still prints it. If a subject moves, the page keeps these words, and links to the new place.
README.md: [The manual]
CHANGELOG.md: [Before you upgrade]
docs/automation.md: [The Ansible role]
docs/certificates.md: [PgBouncer with TLS]
docs/containers.md: [compose.yaml, suspension.yaml]
docs/install.md: [Ports, epel-release]
docs/membership.md: [Replace a lost machine]
docs/monitoring.md: [Alerts]
docs/pgbouncer.md: [By hand]
docs/reboot.md: [update.yml]
docs/recover.md: [The last primary has lost its Raft store, Two clusters have formed]
docs/reference/settings.md: [The configuration of the cluster]
docs/security.md:
  - The sandbox of the service
  - bootstrap.limit_logical_messages
  - pg_logical_emit_message
  - tls.authority_secret
  - your own certificates
docs/tls.md: [Who holds the key of the authority, Turn TLS off]
docs/troubleshooting.md:
  - a primary had lost WAL
  - The last primary has lost its Raft store
docs/upgrades.md: [Before a downgrade]
