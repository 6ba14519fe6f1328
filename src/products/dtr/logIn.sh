# Gets a registry token for `$actions`, such as 'pull'.
# The script that includes this code must first define:
# - `get`: a shell function that runs curl
# - `$head`: the registry's response headers, which say where to request the token
# shellcheck disable=SC2154
set -f
# These functions take responses apart without starting a process, because these scripts run on every replica in every plan.
# - `header PATTERN` sets `$value` to the value of the matching line in `$head`.
# - `parameter NAME` sets `$value` to the quoted parameter in `$challenge`.
header() {
  value= IFS='
'
  # shellcheck disable=SC2254 # the name is a pattern
  for line in $head; do case $line in $1) value=${line#*:}; value=${value# }; value=${value%[[:cntrl:]]} ;; esac; done
  unset IFS
}
parameter() { case $challenge in *"$1"=\"*) value=${challenge##*"$1"=\"}; value=${value%%\"*} ;; *) value= ;; esac; }
denied='status 404'
header '[Ww][Ww][Ww]-[Aa]*:*[Bb]earer*'; challenge=$value
case $challenge in
  ?*)
    parameter realm; realm=$value
    parameter service; service=$value
    case $realm in "$own"/*) ;; *) echo "runbook: tokens come from $realm, which is not $own" >&2; exit 4 ;; esac
    said=$(printf '%s\n' "$config" | get --config - -G --data-urlencode "service=$service" --data-urlencode "scope=repository:$repository:$actions" "$url${realm#"$own"}") || exit
    token=$(printf '%s' "$said" | tr -d '\n' | sed -n 's/.*"\(access_\)\{0,1\}token" *: *"\([^"]*\)".*/\2/p')
    [ -n "$token" ] || { printf '%s\n' "$said" | cut -c 1-300 >&2; exit 22; }
    # With a good login, "no access" is what is said of a repository that does not exist.
    denied='status 40[134]'
    config="header = \"Authorization: Bearer $token\"" ;;
esac
as() { printf '%s\n' "$config" | get --config - "$@"; }
accept='Accept: application/vnd.docker.distribution.manifest.v2+json, application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.oci.image.index.v1+json'
# Prints the digest of the first image in a manifest list. Prints nothing for a single image.
first_of() { tr -d '\n' | sed -n 's/.*"manifests" *: *\[//p' | grep -o 'sha256:[0-9a-f]\{64\}' | head -n 1; }
