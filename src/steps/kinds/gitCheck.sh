# Prints `same` if a clean checkout has the wanted origin and version, `none` if its path is missing, and else `other`.
path=$1 url=$2 version=$3
if ! said=$(LC_ALL=C stat -c %F -- "$path" 2>&1); then
  case $said in *'No such file or directory'*) echo none; exit ;; *) echo "$said" >&2; exit 3 ;; esac
fi
[ -d "$path/.git" ] || { echo other; exit; }
command -v git >/dev/null || { echo other; exit; }
. ./gitOwner.sh
now=$(as git -C "$path" rev-parse HEAD) || { echo other; exit; }
wanted=$(as git -C "$path" rev-parse -q --verify "$version^{commit}") || wanted=none
changed=$(as git -C "$path" status --porcelain --untracked-files=no) || exit
from=$(as git -C "$path" config remote.origin.url)
if [ "$now" = "$wanted" ] && [ "$from" = "$url" ] && [ -z "$changed" ]; then echo same; else echo other; fi
