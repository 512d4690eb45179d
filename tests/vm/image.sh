#!/bin/sh
# Usage: image.sh ROOT FOLDER
#
# Makes the Debian in ROOT into what QEMU boots: vmlinuz, initrd and disk in FOLDER. ROOT has
# Debian's kernel. Emulated instructions are costly, so the machines run nothing that they do not need.
set -eu
root=$1
out=$2
version=$(ls "$root/lib/modules")
units=$root/etc/systemd/system
chroot "$root" depmod "$version"
cp "$root/boot/vmlinuz-$version" "$out/vmlinuz"

# The initial RAM disk only mounts the disk. udev loads the other drivers, also that of the watchdog.
ram=$(mktemp -d)
trap 'rm -r "$ram"' EXIT
mkdir "$ram/dev" "$ram/root"
cp "$(command -v busybox)" "$ram"
drivers=$(chroot "$root" modprobe --set-version "$version" --show-depends --all \
    virtio_pci virtio_blk crc32c_generic ext4 | awk '$1 == "insmod" && !seen[$2]++ { print $2 }')
{
    echo '#!/busybox sh'
    for driver in $drivers; do
        cp "$root$driver" "$ram"
        echo "/busybox insmod /${driver##*/}"
    done
    echo '/busybox mount -t devtmpfs devtmpfs /dev'
    echo '/busybox mount -t ext4 /dev/vda /root'
    echo 'exec /busybox switch_root /root /sbin/init'
} >"$ram/init"
chmod 755 "$ram/init"
(cd "$ram" && find . | cpio --quiet -o -H newc) >"$out/initrd"

# Each machine gets its name from the kernel, and its address by its name.
rm -f "$root/etc/hostname" "$root/etc/resolv.conf" "$root/var/lib/dbus/machine-id"
: >"$root/etc/machine-id"
echo '127.0.0.1 localhost' >"$root/etc/hosts"
for n in 1 2 3; do
    printf '[Match]\nHost=n%s\nName=eth0\n[Network]\nAddress=10.77.0.%s/24\nLinkLocalAddressing=no\n' \
        $n $n >"$root/etc/systemd/network/n$n.network"
done

# With _netdev, systemd mounts and unmounts the shared volume when it would an NFS share.
mkdir -p "$root/srv/backup"
echo 'backup /srv/backup 9p trans=virtio,msize=512000,_netdev' >"$root/etc/fstab"

# The hypervisor keeps the journal too, because a machine that crashes loses its last lines.
mkdir -p "$root/etc/systemd/journald.conf.d"
printf '[Journal]\nForwardToConsole=yes\n' >"$root/etc/systemd/journald.conf.d/console.conf"

# The other end of remote.py.
cp "$(command -v busybox)" "$root/usr/local/bin"
cat >"$root/usr/local/bin/obey" <<'END'
#!/bin/sh
read -r command
(eval "$command") 2>&1
printf '\0%d\n' $?
END
chmod 755 "$root/usr/local/bin/obey"
cat >"$units/obey.service" <<'END'
[Service]
ExecStart=/usr/local/bin/busybox nc -ll -p 23 -e /usr/local/bin/obey
[Install]
WantedBy=multi-user.target
END

rm -rf "$units/timers.target.wants"
systemctl --quiet --root="$root" enable obey systemd-networkd
systemctl --quiet --root="$root" mask getty.target serial-getty@ttyS0 sysstat e2scrub_reap \
    systemd-tmpfiles-clean.timer systemd-binfmt proc-sys-fs-binfmt_misc.automount \
    dev-hugepages.mount sys-kernel-debug.mount sys-kernel-tracing.mount sys-kernel-config.mount \
    sys-fs-fuse-connections.mount modprobe@drm modprobe@fuse modprobe@loop modprobe@dm_mod \
    modprobe@configfs modprobe@efi_pstore ldconfig systemd-sysusers systemd-update-utmp \
    systemd-update-utmp-runlevel systemd-journal-catalog-update systemd-network-generator \
    systemd-modules-load kmod-static-nodes systemd-tmpfiles-setup-dev systemd-random-seed

rm -f "$out/disk"
mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$root" "$out/disk" 8G
