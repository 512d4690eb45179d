#!/bin/sh
# Prints what still runs code that an update has replaced, each on a line: "reboot" for the machine,
# and "postgres" or "pgbaton" for these programs of the service.
set -eu

# Debian's kernels leave no /run/reboot-required unless unattended-upgrades is installed.
booted=$(TZ=UTC systemctl show --value --property UserspaceTimestamp)
kernels=$(find /boot -maxdepth 1 -name 'vmlinu[xz]-*' -newerct "$booted")
if [ -e /run/reboot-required ] || [ -n "$kernels" ]; then
    echo reboot
fi

# A process may end at any time, so grep is silent about missing files.
for program in postgres pgbaton; do
    grep -lsx "$program" /proc/[0-9]*/comm | while read -r file; do
        process=${file%/comm}
        if grep -qs '/pgbaton[.]service' "$process/cgroup" &&
            grep -Eqs ' r-xp .* /(usr|lib|opt)/.* [(]deleted[)]$' "$process/maps"; then
            echo "$program"
            break
        fi
    done
done
