# Gives the nodes of compose.yaml a cgroup for suspension, and their guards priority and locked
# memory. See docs/containers.md. Each container begins as root, hands its cgroup to postgres, and
# goes on as that user.

x-granted: &granted
  user: root
  cap_add: [CHOWN, SETUID, SETGID, SYS_NICE, IPC_LOCK]
  security_opt: ["${WRITABLE_CGROUP:-unmask=/sys/fs/cgroup}"]
  entrypoint:
    - sh
    - -ec
    - |
      if ! grep -qx 0::/ /proc/self/cgroup || [ ! -e /sys/fs/cgroup/cgroup.kill ]; then
          echo "suspension needs Linux 5.14, cgroup v2 at /sys/fs/cgroup, and a cgroup namespace" >&2
          exit 1
      fi
      chown postgres /sys/fs/cgroup /sys/fs/cgroup/cgroup.procs
      exec setpriv --reuid postgres --regid postgres --init-groups \
          --inh-caps +sys_nice,+ipc_lock --ambient-caps +sys_nice,+ipc_lock env HOME=/var/lib/postgresql "$$@"
    - grant

services:
  n1: *granted
  n2: *granted
  n3: *granted
