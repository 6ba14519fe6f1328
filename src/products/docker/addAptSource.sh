# Turns the file `$draft` into the apt source `$file`, but only if apt can use it. `$codename` in it stands for the host's release.
# A line for a repository that the host already has is left out: apt reads no source at all if two entries of one
# repository differ in `signed-by` or `trusted` [sources.list(5)].
draft=$1 file=$2
. ../../os/apt.sh
work=$(mktemp -d) || exit
trap 'rm -rf -- "$work" "$draft"' EXIT
trap 'exit 143' TERM INT HUP
candidate=$work/${file##*/}

# apt tells repositories apart by address and suite, without the scheme. The arguments are options for apt-get.
list_indexes() {
  # shellcheck disable=SC2016 # apt fills in these fields
  indexes=$(apt-get "$@" indextargets --no-release-info --format '$(REPO_URI) $(RELEASE) $(COMPONENT) $(TARGET_OF)') || return
  printf '%s\n' "$indexes" | sed 's/^[a-z+]*://'
}
refuse() {
  # The file of an earlier run goes too if apt cannot read its sources with it.
  list_indexes >/dev/null 2>&1 || rm -f -- "$file"
  echo "docker.install.source was not added to this host, because $1" >&2
  exit 1
}

mkdir "$work/others" || exit
for other in "${file%/*}"/*; do [ "$other" = "$file" ] || [ ! -f "$other" ] || ln -s "$other" "$work/others/"; done
with_others=Dir::Etc::sourceparts=$work/others
list_indexes -o "$with_others" >"$work/known" || { echo "apt cannot read the host's own package sources" >&2; exit 1; }

[ -f "$draft" ] || { echo "$draft is missing" >&2; exit 1; }
# shellcheck disable=SC1091 # the file is the host's
codename=$(. /etc/os-release && echo "${UBUNTU_CODENAME:-$VERSION_CODENAME}")
sed "s/[$]codename/$codename/g" "$draft" | while IFS= read -r line; do
  printf '%s\n' "$line" >"$work/line.list"
  own=$(list_indexes -o Dir::Etc::sourcelist="$work/line.list" -o Dir::Etc::sourceparts=- 2>/dev/null)
  if [ -z "$own" ] || printf '%s\n' "$own" | grep -qvxFf "$work/known"; then printf '%s\n' "$line"; fi
done >"$candidate"
if ! grep -q '^[[:space:]]*[^#[:space:]]' "$candidate"; then
  echo 'the host already has the repository of docker.install.source, and keeps its own entry'
  rm -f -- "$file"
  exit
fi

ln -s "$candidate" "$work/others/" || exit
list_indexes -o "$with_others" >/dev/null ||
  refuse "apt would then read no source at all. Correct it, or give it the options of the host's own entry for that repository"
apt -q -o Dir::Etc::sourcelist="$candidate" -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 update ||
  refuse 'apt cannot fetch or verify it. Check its address, its suite and docker.install.key'
cat "$candidate" >"$draft" && mv -f -- "$draft" "$file"
