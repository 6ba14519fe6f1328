# Fetches the index of a package repository. On failure, deletes the repository's file so that the next apply retries.
file=$1 name=$2 key=$3
. ../../os/apt.sh
if @HAS_APT@; then
  apt -q -o Dir::Etc::sourcelist="$file" -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 -o APT::Update::Error-Mode=any update
elif command -v zypper >/dev/null; then
  { [ -z "$key" ] || rpm --import "$key"; } && ZYPP_LOCK_TIMEOUT=120 zypper -q -n refresh "$name"
else
  "$(command -v dnf || command -v yum)" -q -y --disablerepo='*' --enablerepo="$name" --setopt="$name.skip_if_unavailable=0" makecache
fi && exit
rm -f -- "$file"
echo "the package source $name cannot be used, so it was removed again" >&2
exit 1
