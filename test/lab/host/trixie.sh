#!/bin/sh
# Run by mmdebstrap before customize.sh, with a new root of Debian 13 as $1. Keeps packages for the hosts, which reach no mirror.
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
keep engine docker.io docker-cli
keep firewalld firewalld
