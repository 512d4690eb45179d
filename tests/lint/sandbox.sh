#!/bin/sh
# Fails if the service has more rights than docs/dev/decisions/0031-sandbox.md says: 2.9 of 10 points.
set -eu
cd "$(dirname "$0")/../.."
systemd-analyze security --no-pager --offline=true --threshold=29 conf/pgbaton.service
# The units of `backup test` need no capabilities.
for unit in conf/pgbaton-backup-*.service; do
    systemd-analyze security --no-pager --offline=true --threshold=25 "$unit"
done
