# Verifies and installs the package files in a folder, then deletes the folder.
# `$keep` is 'yes' to forbid removing other packages. The further arguments are one sha256sum line per package.
# To keep zypper offline, it is told to look for repository definitions in that folder, which has none.
# Its option `--disable-repositories` is no use here, because it also hides the package files.
manager=$1 folder=$2 keep=$3
shift 3
. ../../os/apt.sh
cd "$folder" || exit
printf '%s\n' "$@" | sha256sum --check --quiet - || { rm -rf -- "$folder"; exit 1; }
export DEBIAN_FRONTEND=noninteractive
if [ "$manager" = zypper ]; then ZYPP_LOCK_TIMEOUT=120 zypper -q -n --reposd-dir "$folder" --no-gpg-checks install --no-force-resolution ./*.rpm
elif [ "$manager" != apt ]; then "$manager" --assumeyes --quiet '--disablerepo=*' install ./*.rpm
elif [ "$keep" = yes ]; then apt --quiet --yes -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install ./*.deb
else apt --quiet --yes -o Dpkg::Options::=--force-confold --no-install-recommends install ./*.deb; fi || exit
cd / && rm -rf -- "$folder"
