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
      if [ "$$(cat /proc/self/cgroup)" != 0::/ ]; then
          echo "suspension needs a host with only cgroup v2, and a cgroup namespace for the container" >&2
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
