# Prints the newest commit of a remote branch. If git is missing, it uses curl [gitprotocol-http].
url=$1 branch=$2 path=$3 new=$4
case $branch in HEAD) ref=HEAD ;; *) ref=refs/heads/$branch ;; esac
export GIT_TERMINAL_PROMPT=0
. ./gitOwner.sh
if [ -z "$owner" ] && [ -n "$new" ] && id -u -- "$new" >/dev/null 2>&1; then owner=$new; fi
if command -v git >/dev/null; then cd / && as git ls-remote -- "$url" "$ref"; exit; fi
case $url in http*) command -v curl >/dev/null ;; *) false ;; esac || { echo no-git; exit; }
said=$(curl -fsSL --max-time 20 --url "$url/info/refs?service=git-upload-pack" | tr '\000' '\n') && [ -n "$said" ] || exit 3
printf '%s\n' "$said" | sed -n "s|^[0-9a-f]*\([0-9a-f]\{40\}\) $ref$|\1|p"
