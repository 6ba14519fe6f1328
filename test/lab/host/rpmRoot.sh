#!/bin/bash
# Runs inside a copy of the Debian 12 root, with more of Debian's packages in /debs. Turns the copy into a root without apt and
# dpkg, and repacks the programs that playbooks install as signed RPM packages, under the names and paths of Red Hat and SUSE.
set -euo pipefail
shopt -s nullglob
export DEBIAN_FRONTEND=noninteractive GNUPGHOME=/var/lib/lab/gnupg LC_ALL=C
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
dpkg --unpack /debs/*.deb >/dev/null
dpkg --configure --pending >/dev/null
dpkg-deb --fsys-tarfile /debs/plugins | tar -C / -xf - --wildcards "*/dnfpluginscore" "*/needs_restarting.py"
rm -f /usr/bin/needs-restarting
systemctl disable firewalld nftables chrony keepalived docker.service docker.socket containerd prometheus-node-exporter logrotate.timer

# Debian keeps rpm's database in the home folder.
mkdir -p /etc/rpm
printf '%%_dbpath /var/lib/rpm\n' >/etc/rpm/macros
mkdir -m 700 "$GNUPGHOME"
gpg --quiet --batch --passphrase '' --quick-generate-key lab@lab.invalid rsa2048 sign never
gpg --armor --export >/var/lib/lab/rpm-key.asc

# Builds /var/lib/lab/rpms/all/NAME-VERSION-1.x86_64.rpm from the files below /stage/NAME. Arguments: NAME VERSION [HEADER…]
cat >/usr/local/sbin/lab-rpm <<'END'
#!/bin/bash
set -euo pipefail
name=$1 version=$2 work=$(mktemp -d)
shift 2
mkdir -p "/stage/$name"
{
  printf '%s\n' "Name: $name" "Version: $version" 'Release: 1' 'Summary: lab' 'License: none' 'AutoReqProv: no' "$@"
  printf '%s\n' '%description' '%posttrans -p <lua>' 'os.execute("test ! -d /run/systemd/system || systemctl daemon-reload")' '%files'
  find "/stage/$name" ! -type d -printf '"/%P"\n' | sed 's|^"/etc/|%config(noreplace) &|'
  find "/stage/$name" -mindepth 1 -type d -empty -printf '%%dir "/%P"\n'
} >"$work/spec"
rpmbuild --quiet -bb --buildroot "/stage/$name" -D "_topdir $work" -D '_binary_payload w.ufdio' -D '_build_id_links none' \
  -D '__spec_install_pre true' -D '__spec_install_post true' "$work/spec"
GNUPGHOME=/var/lib/lab/gnupg rpmsign --addsign -D '_gpg_name lab@lab.invalid' -D '__gpg /usr/bin/gpg' "$work"/RPMS/*/*.rpm >/dev/null 2>&1
mkdir -p "${INTO:=/var/lib/lab/rpms/all}"
mv "$work"/RPMS/*/*.rpm "$INTO"
rm -rf "$work" "/stage/$name"
END
# Indexes and signs the repository in FOLDER, with its updateinfo.xml if there is one.
cat >/usr/local/sbin/lab-index <<'END'
#!/bin/sh
set -e
cd "$1"
createrepo_c --quiet --no-database .
[ ! -e updateinfo.xml ] || modifyrepo_c updateinfo.xml repodata
GNUPGHOME=/var/lib/lab/gnupg gpg --quiet --batch --yes --armor --detach-sign repodata/repomd.xml
END
chmod +x /usr/local/sbin/lab-*

# Moves the files of Debian's packages into the stage of an RPM package. Arguments: NAME DEBIAN_PACKAGE…
stage() {
  mkdir -p "/stage/$1"
  dpkg -L "${@:2}" | sed -E '/^\/usr\/share\/(doc|man|locale)/d; /^\//!d; s,^/(lib|bin|sbin)/,/usr/\1/,' |
    while read -r path; do if [ ! -d "$path" ] && [ -e "$path" -o -L "$path" ]; then echo "${path#/}"; fi; done | sort -u >/tmp/files
  tar -C / --remove-files -cf - -T /tmp/files | tar -C "/stage/$1" -xf -
  rm -rf "/stage/$1/etc/init.d"
}
for_one_family() { INTO=/var/lib/lab/rpms/$1 lab-rpm "${@:2}"; }

stage docker-ce docker.io
lab-rpm docker-ce 20.10.24 'Epoch: 3' 'Requires: socat'
stage haproxy haproxy
lab-rpm haproxy 2.6.12
stage keepalived keepalived
lab-rpm keepalived 2.2.7
stage socat socat
lab-rpm socat 1.7.4
stage nginx nginx nginx-common
lab-rpm nginx 1.22.1
stage logrotate logrotate
lab-rpm logrotate 3.21.0
stage chrony chrony
mv /stage/chrony/etc/chrony/* /etc/chrony/* /stage/chrony/etc/ 2>/dev/null || true
rm -rf /etc/chrony /stage/chrony/etc/chrony /stage/chrony/usr/lib/systemd/system/*
# Hosts share the machine's clock, which -x leaves alone.
printf '[Service]\nType=forking\nExecStart=/usr/sbin/chronyd -x -f /etc/chrony.conf\n[Install]\nWantedBy=multi-user.target\n' \
  >/stage/chrony/usr/lib/systemd/system/chronyd.service
lab-rpm chrony 4.3
stage tzdata tzdata
cp -a /stage/tzdata /stage/timezone
for_one_family dnf tzdata 2025a
for_one_family zypper timezone 2025a
for name in nfs-utils nfs-client; do install -D /debs/mount.nfs "/stage/$name/usr/sbin/mount.nfs"; done
rm /usr/sbin/mount.nfs* /usr/sbin/umount.nfs*
for_one_family dnf nfs-utils 2.6.2
for_one_family zypper nfs-client 2.6.2
# Empty packages: dnf reads the release from the first, and both managers ask for a reboot after an update of the second.
lab-rpm system-release 9 'Provides: system-release(releasever) = 9'
lab-rpm glibc 2.36
rpm --import /var/lib/lab/rpm-key.asc
rpm -i /var/lib/lab/rpms/all/{system-release,glibc}-*.rpm
mkdir -p /etc/yum.repos.d /etc/zypp/repos.d
echo glibc >/etc/zypp/needreboot
for pair in dnf:/etc/yum.repos.d zypper:/etc/zypp/repos.d; do
  ln /var/lib/lab/rpms/all/* "/var/lib/lab/rpms/${pair%:*}"
  lab-index "/var/lib/lab/rpms/${pair%:*}"
  printf '[base]\nname=base\nbaseurl=file:///var/lib/lab/rpms/%s\nenabled=1\ngpgcheck=1\n' "${pair%:*}" >"${pair#*:}/base.repo"
done
gpgconf --kill all

systemctl disable ssh
mv /usr/lib/systemd/system/ssh.service /usr/lib/systemd/system/sshd.service
sed -i '/^Alias=/d' /usr/lib/systemd/system/sshd.service
systemctl enable sshd
rm -rf /debs /stage /tmp/files /usr/sbin/policy-rc.d /var/lib/lab/rpms/all /etc/debian_version /etc/os-release /etc/timezone
rm -rf /usr/bin/{apt,dpkg}* /usr/sbin/dpkg* /etc/{apt,dpkg} /var/lib/{apt,dpkg} /etc/init.d/* /etc/rc?.d/*
