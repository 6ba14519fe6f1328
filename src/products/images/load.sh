# Verifies an image archive, loads it into Docker and deletes it. Then it checks that no image is missing.
# `$image` is the UCP or DTR installer, and `$own` its name inside the archive. The further arguments are the command that lists the images.
set -u
image=$1 archive=$2 sha256=$3 own=$4
. ./imageList.sh
shift 4
have() { docker image inspect "$1" >/dev/null 2>&1; }
sum=$(openssl dgst -sha256 -r <"$archive" 2>/dev/null) || sum=$(sha256sum <"$archive") || exit
if [ "${sum%% *}" != "$sha256" ]; then
  rm -f -- "$archive"
  echo "the uploaded archive differs from the plan (sha256 ${sum%% *}, planned $sha256)" >&2
  exit 1
fi
docker load --input "$archive"
code=$?
rm -f -- "$archive"
[ $code = 0 ] || exit $code
have "$image" || docker tag "$own" "$image" || exit
# Runs the installer's list command (`"$@"`) and stores the image names from its output in `$names`.
said=$("$@") || exit
names=$(printf '%s\n' "$said" | tr -d '\r' | grep -E '^[^ =]+/[^ =]+:[^ /=]+$') || { echo "$image lists no images" >&2; exit 1; }
# Sets `$missing` to the images in `$names` that the host lacks. If Docker fails, all images count as missing.
missing=
said=$(docker image inspect --format there $names 2>&1 >/dev/null) ||
  missing=$(printf '%s\n' "$said" | sed -n 's/.*@NO_IMAGE@: *//p' | grep .) || missing=$names
[ -z "$missing" ] || { echo "the archive has no" $missing >&2; exit 1; }
mkdir -p "$lists" && printf '%s\n' "$names" >"$list.new" && mv -f "$list.new" "$list"
