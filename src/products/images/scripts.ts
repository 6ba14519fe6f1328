import { getMessagePattern } from '../dockerMessages.ts'

/**
 * Shell code that sets `$list` to the file that caches which images the UCP or DTR installer $1 needs.
 * Reading this file is faster than asking the installer.
 */
export const FIND_IMAGE_LIST = `lists=$HOME/.runbook/images
[ ! -O /var/lib/runbook ] || lists=/var/lib/runbook/images
list=$lists/$(printf %s "$1" | tr / +)`

/** Prints how many images installer $1 needs, then one line per image that the host has. Exits with 3 if no image list is cached. */
export const listScript = `${FIND_IMAGE_LIST}
[ -f "$list" ] || exit 3
echo "listed=$(grep -c . "$list")"
xargs docker image inspect --format there <"$list"`

/** Shell code that runs the installer's list command (`"$@"`) and stores the image names from its output in `$names`. */
const READ_IMAGE_NAMES = `said=$("$@") || exit
names=$(printf '%s\\n' "$said" | tr -d '\\r' | grep -E '^[^ =]+/[^ =]+:[^ /=]+$') || { echo "$image lists no images" >&2; exit 1; }`

/** Shell code that sets `$missing` to the images in `$names` that the host lacks. If Docker fails, all images count as missing. */
const FIND_MISSING_IMAGES = `missing=
said=$(docker image inspect --format there $names 2>&1 >/dev/null) ||
  missing=$(printf '%s\\n' "$said" | sed -n 's/.*${getMessagePattern('noImage').source}: *//p' | grep .) || missing=$names`

const SAVE_IMAGE_LIST = `mkdir -p "$lists" && printf '%s\\n' "$names" >"$list.new" && mv -f "$list.new" "$list"`

/**
 * Script that pulls all images of a UCP or DTR release, eight at a time.
 * $1 is the installer image and $2 a private mirror. The other arguments are the command that lists the images.
 * Images from the mirror are retagged with the vendor's names. Images that the mirror lacks are pulled from the vendor.
 */
export const pullScript = `set -u
${FIND_IMAGE_LIST}
image=$1 mirror=$2
shift 2
have() { docker image inspect "$1" >/dev/null 2>&1; }
pull() {
  if said=$(docker pull "$1" 2>&1); then echo "pulled $1"; else printf '%s\\n' "$said" | tail -n 3 >&2; return 1; fi
}
get() {
  case $mirror in '' | "\${1%/*}") pull "$1"; return ;; esac
  if pull "$mirror/\${1##*/}"; then docker tag "$mirror/\${1##*/}" "$1"; else pull "$1"; fi
}
have "$image" || pull "$image" || exit
${READ_IMAGE_NAMES}
${FIND_MISSING_IMAGES}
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
${SAVE_IMAGE_LIST}`

/**
 * Script that verifies an image archive, loads it into Docker and deletes it. Then it checks that no image is missing.
 * Arguments:
 * - $1: the UCP or DTR installer image
 * - $2 and $3: the archive's path and checksum
 * - $4: the name that the installer image has inside the archive
 * - the rest: the command that lists the required images
 */
export const loadScript = `set -u
${FIND_IMAGE_LIST}
image=$1 archive=$2 sha256=$3 own=$4
shift 4
have() { docker image inspect "$1" >/dev/null 2>&1; }
sum=$(openssl dgst -sha256 -r <"$archive" 2>/dev/null) || sum=$(sha256sum <"$archive") || exit
if [ "\${sum%% *}" != "$sha256" ]; then
  rm -f -- "$archive"
  echo "what came is not what was planned (sha256 \${sum%% *}, planned $sha256)" >&2
  exit 1
fi
docker load --input "$archive"
code=$?
rm -f -- "$archive"
[ $code = 0 ] || exit $code
have "$image" || docker tag "$own" "$image" || exit
${READ_IMAGE_NAMES}
${FIND_MISSING_IMAGES}
[ -z "$missing" ] || { echo "the archive has no" $missing >&2; exit 1; }
${SAVE_IMAGE_LIST}`
