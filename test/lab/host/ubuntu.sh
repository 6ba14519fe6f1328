#!/bin/sh
# Run by mmdebstrap last, with a new root of Debian 13 as $1. Gives it what Ubuntu 26.04 has in place of Debian's programs and settings.
set -eu
root=$1

# uutils replaces GNU's coreutils, except for cp, mv and rm. The diversions keep an upgrade from bringing GNU's back.
for name in $(chroot "$root" coreutils --list); do
  case $name in cp | mv | rm) continue ;; esac
  grep -qxF "/usr/bin/$name" "$root/var/lib/dpkg/info/coreutils.list" || continue
  chroot "$root" dpkg-divert --quiet --local --rename --divert "/usr/bin/gnu$name" "/usr/bin/$name"
  ln -s coreutils "$root/usr/bin/$name"
done
chroot "$root" dpkg-divert --quiet --local --rename --divert /usr/bin/sudo.ws /usr/bin/sudo
ln -s sudo-rs "$root/usr/bin/sudo"

chroot "$root" systemctl disable ssh.service
chroot "$root" systemctl enable ssh.socket

# Ubuntu's hook for apt makes needrestart restart services without asking.
echo "\$nrconf{restart} = 'a';" >"$root/etc/needrestart/conf.d/lab.conf"
printf 'APT::Periodic::%s "1";\n' Update-Package-Lists Unattended-Upgrade >"$root/etc/apt/apt.conf.d/20auto-upgrades"
echo 'Unattended-Upgrade::Origins-Pattern:: "origin=*";' >"$root/etc/apt/apt.conf.d/51lab"

rm "$root/etc/os-release"
printf 'ID=ubuntu\nID_LIKE=debian\nVERSION_ID="26.04"\nVERSION_CODENAME=resolute\n' >"$root/etc/os-release"
