#!/bin/sh
# Packs the host's own engine under the names of Docker's packages, into the working folder. Like Docker's, these packages
# replace Debian's, and start their services. An empty engine 99 stands for a later release that nobody has asked for.
set -eu
version=$(dockerd --version | sed 's/^Docker version \([0-9.]*\).*/\1/')
units=/usr/lib/systemd/system

# Arguments: NAME VERSION, the further lines of the control file, the units to start, and the files.
pack() {
  name=$1 number=$2 control=$3 started=$4
  shift 4
  stage=$(mktemp -d)
  mkdir -m 755 "$stage/DEBIAN" && chmod 755 "$stage"
  [ $# = 0 ] || cp --parents --dereference "$@" "$stage"
  printf 'Package: %s\nVersion: %s\nArchitecture: amd64\nMaintainer: lab\n%bDescription: lab\n' "$name" "$number" "$control" >"$stage/DEBIAN/control"
  if [ -n "$started" ]; then
    printf '#!/bin/sh\nsystemctl daemon-reload\nsystemctl enable %s\nsystemctl start %s || true\n' "$started" "$started" >"$stage/DEBIAN/postinst"
    chmod 755 "$stage/DEBIAN/postinst"
  fi
  dpkg-deb -Znone -b "$stage" "${name}_${number#*:}.deb" >/dev/null
  rm -r "$stage"
}

pack containerd.io 2.0-1 'Provides: containerd, runc\nConflicts: containerd, runc\nReplaces: containerd, runc\n' containerd.service \
  /usr/bin/containerd /usr/bin/containerd-shim-runc-v2 /usr/bin/runc $units/containerd.service
pack docker-ce-cli "5:$version-1" 'Conflicts: docker.io, docker-cli\n' '' "$(command -v docker)"
pack docker-ce "5:$version-1" 'Depends: containerd.io, docker-ce-cli\nConflicts: docker.io\n' 'docker.service docker.socket' \
  /usr/sbin/dockerd /usr/sbin/docker-proxy $units/docker.service $units/docker.socket
pack docker-ce 5:99.0.0-1 '' ''
