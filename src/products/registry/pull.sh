# Pulls the registry's image unless it is present in that version, and saves its ID and version in a file for later queries.
set -u
image=$1 version=$2 needs_bcrypt=$3
lacks() { echo "runbook: $1" >&2; exit 3; }
command -v curl >/dev/null || lacks 'this host has no curl, by which its registry is checked'
[ "$needs_bcrypt" != yes ] || perl -e 'exit(crypt("x", q($2b$05$) . "a" x 22) !~ /^\$2b/)' 2>/dev/null || lacks "this host has no perl that can hash passwords (bcrypt), as 'users' need it"
found=
look() {
  id=$(docker image inspect --format '{{.Id}}' "$image" 2>/dev/null) || return
  said=$(docker run --rm --network none --log-driver none "$image" --version) || return
  found=${said##* } found=${found#v}
  case $found in "$version"|"$version"[!0-9]*) ;; *) return 1 ;; esac
}
if ! look; then
  said=$(docker pull "$image" 2>&1) || { code=$?; printf '%s\n' "$said" | tail -n 3 >&2; exit "$code"; }
  look || lacks "$image has a registry ${found:-of unknown version}, and the playbook wants $version"
fi
mkdir -p @folder@ && echo "$id $found" >@registryPaths.image@.new && mv -f @registryPaths.image@.new @registryPaths.image@
