import { APT } from '../os/apt.ts'

/**
 * Installs packages with apt-get or yum, without removing any. The first half of the arguments are the Debian names, the second half the Red
 * Hat names. Exit 3: the host has neither package manager.
 */
export const installPackagesScript = `set -u
n=$(($# / 2)) i=0 deb= rpm=
for word in "$@"; do
  if [ "$i" -lt "$n" ]; then deb="$deb $word"; else rpm="$rpm $word"; fi
  i=$((i + 1))
done
${APT}
if command -v apt-get >/dev/null; then
  export DEBIAN_FRONTEND=noninteractive
  install() { apt -q -y -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install $deb; }
  install && exit 0
  apt -q update && install
elif command -v yum >/dev/null; then
  yum install -y $rpm
else
  echo "runbook: neither apt-get nor yum is on this host; install $deb yourself, then resume" >&2
  exit 3
fi`
