# Pulls all images of a UCP or DTR release, eight at a time.
# `$image` is the installer, and `$mirror` a private mirror. The further arguments are the command that lists the images.
# Images from the mirror are retagged with the vendor's names. Images that the mirror lacks are pulled from the vendor.
set -u
image=$1 mirror=$2
. ./imageList.sh
shift 2
have() { docker image inspect "$1" >/dev/null 2>&1; }
pull() {
  if said=$(docker pull "$1" 2>&1); then echo "pulled $1"; else printf '%s\n' "$said" | tail -n 3 >&2; return 1; fi
}
get() {
  case $mirror in '' | "${1%/*}") pull "$1"; return ;; esac
  if pull "$mirror/${1##*/}"; then docker tag "$mirror/${1##*/}" "$1"; else pull "$1"; fi
}
have "$image" || pull "$image" || exit
# Runs the installer's list command (`"$@"`) and stores the image names from its output in `$names`.
said=$("$@") || exit
names=$(printf '%s\n' "$said" | tr -d '\r' | grep -E '^[^ =]+/[^ =]+:[^ /=]+$') || { echo "$image lists no images" >&2; exit 1; }
# Sets `$missing` to the images in `$names` that the host lacks. If Docker fails, all images count as missing.
missing=
said=$(docker image inspect --format there $names 2>&1 >/dev/null) ||
  missing=$(printf '%s\n' "$said" | sed -n 's/.*@NO_IMAGE@: *//p' | grep .) || missing=$names
lanes=
[ -z "$missing" ] || for lane in 0 1 2 3 4 5 6 7; do
  { at=0 bad=0
    for name in $missing; do [ $((at % 8)) != $lane ] || get "$name" || bad=1; at=$((at + 1)); done
    exit $bad; } &
  lanes="$lanes $!"
done
bad=0
for lane in $lanes; do wait "$lane" || bad=1; done
[ $bad = 0 ] || exit 1
mkdir -p "$lists" && printf '%s\n' "$names" >"$list.new" && mv -f "$list.new" "$list"
