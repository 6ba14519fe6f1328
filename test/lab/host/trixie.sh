#!/bin/sh
# Run by mmdebstrap before customize.sh, with a new root of Debian 13 as $1. Keeps packages for the hosts, which reach no mirror,
# and replaces Docker Engine by that of Debian's suite forky.
set -eu
root=$1

keep() { # keep FOLDER PACKAGE…
  archive=$root/var/lib/lab/$1
  shift
  mkdir -p "$archive/partial"
  APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get install -q -y --download-only --reinstall --no-install-recommends \
    -o Dir::State::status="$root/var/lib/dpkg/status" -o Dir::Cache::archives="$archive" "$@"
  rm -r "$archive/partial" "$archive/lock"
}
keep engine docker.io docker-cli containerd runc tini
keep firewalld firewalld

# The packages are fetched with lists of their own, so that the later hooks still get those of Debian 13.
forky=$root/tmp/forky
mkdir -p "$forky/lists"
sed -n 's/^\(deb .*\) trixie main.*/\1 forky main/p' "$root/etc/apt/sources.list" >"$forky/sources"
from_forky() {
  (cd "$forky" && APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -q -o Dir::Etc::sourcelist="$forky/sources" \
    -o Dir::Etc::sourceparts=- -o Dir::State::lists="$forky/lists" "$@")
}
# A mirror that is a snapshot serves lists that have expired. Their signature is still checked.
from_forky -o Acquire::Check-Valid-Until=false update
from_forky download docker.io docker-cli containerd runc tini-static
chroot "$root" dpkg --purge docker.io tini
chroot "$root" sh -c 'dpkg --install /tmp/forky/*.deb'
rm -r "$forky"
