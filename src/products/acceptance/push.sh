# Pushes a tiny image with a temporary login. Stdin: password.
set -u
registry=$1 repository=$2 tag=$3 user=$4
umask 077
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' HUP INT TERM
image=$registry/$repository:$tag
docker --config "$dir" login --username "$user" --password-stdin "$registry" || exit
mkdir "$dir/root" && echo "pushed through $registry" > "$dir/root/runbook" || exit 1
tar -C "$dir/root" -cf - runbook | docker import - "$image" || exit
docker --config "$dir" push "$image"
code=$?
docker rmi "$image" >/dev/null 2>&1
docker --config "$dir" logout "$registry" >/dev/null 2>&1
exit "$code"
