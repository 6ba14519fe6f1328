# Checks out a git commit or tag, and fails rather than discard local changes.
path=$1 url=$2 version=$3 new=$4
command -v git >/dev/null || { echo 'git is not installed on this host' >&2; exit 3; }
export GIT_TERMINAL_PROMPT=0
if [ ! -e "$path" ]; then
  mkdir -p -- "$path" || exit
  [ -z "$new" ] || chown "$new" "$path" || exit
fi
. ./gitOwner.sh
if [ ! -d "$path/.git" ]; then
  if [ -n "$(ls -A "$path")" ]; then echo "$path has other files and is not a git checkout, so it was not changed" >&2; exit 1; fi
  as git -C "$path" init -q || exit
fi
if [ -n "$(as git -C "$path" status --porcelain --untracked-files=no)" ]; then
  echo "$path has uncommitted changes, so it was not changed" >&2
  exit 1
fi
as git -C "$path" config remote.origin.url "$url" &&
  as git -C "$path" config remote.origin.fetch '+refs/heads/*:refs/remotes/origin/*' &&
  as git -C "$path" fetch -q --tags --force origin || exit
[ "$version" != refs/remotes/origin/HEAD ] || as git -C "$path" remote set-head origin --auto >/dev/null || exit
if ! as git -C "$path" rev-parse -q --verify "$version^{commit}" >/dev/null; then
  echo "$url has no commit or tag ${version#refs/tags/}; branches are not followed" >&2
  exit 1
fi
as git -C "$path" -c advice.detachedHead=false checkout -q --detach "$version"
