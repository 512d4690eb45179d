#!/bin/sh
# Usage: quick-volume.sh FOLDER
#
# Mounts an empty ext4 on FOLDER, whose fsync() never waits for a disk. initdb, a clone and a backup
# each sync a thousand files. A tmpfs would need the memory, and `pgbatonctl check` refuses it.
# The volume's space is free again when it is unmounted.
set -eu
image=$(mktemp -p /var/tmp) # /tmp may be in memory.
trap 'rm "$image"' EXIT
mkfs.ext4 -q -m0 -b4096 -N 500000 -O ^has_journal,^resize_inode,sparse_super2 \
    -E nodiscard,lazy_itable_init=1,num_backup_sb=0 "$image" 64G >/dev/null
mount -o loop,nobarrier,noinit_itable "$image" "$1"
rmdir "$1/lost+found"
