# `check_layers PATHS` prints `got PATH STATUS` for each layer. It reads the first byte: a registry answers HEAD from its database
# or cache, even if the layer is gone.
# With `$storage`, the registry is asked for one layer of each repository. The others are read there as it would: as `$uid`, by their links.
# Only the registry calls a layer missing, and if it fails to serve one, it is asked for all.
# shellcheck disable=SC2154
pull_layers() {
  { lines "$1"; request "$1" 'output = /dev/null' -L -r 0-0 -w '%{http_code} %{size_download}\n'; } |
    awk '/^\// { path[++total] = $0; next } { print "got", path[++i], ($1 !~ /^20[06]$/ ? $1 : $2 > 0 ? 200 : "empty"); fflush() }'
}
list_layers_to_pull() {
  as_registry=
  [ "$uid" = "$(id -u)" ] || as_registry="setpriv --reuid=$uid --regid=$uid --clear-groups"
  # A manifest names its configuration first, and that is no layer.
  lines "$1" | tac | $as_registry perl -ne '
sub head { my ($in, $text); open($in, "<", "$root/docker/registry/v2/$_[0]") && sysread($in, $text, $_[1]); $text }
BEGIN { $root = shift }
($repository, $hex) = m{^/v2/(.+)/blobs/sha256:([0-9a-f]{64})$} or print, next;
print unless $seen{$repository}++ && head("repositories/$repository/_layers/sha256/$hex/link", 99) eq "sha256:$hex"
  && length head("blobs/sha256/" . substr($hex, 0, 2) . "/$hex/data", 1)' "$storage" 2>/dev/null
}
check_layers() {
  if [ -n "$storage" ] && few=$(list_layers_to_pull "$1") && [ "$(in_lanes pull_layers "$few" | grep -c ' 200$')" -eq "$(lines "$few" | wc -l)" ]; then
    lines "$1" | sed 's/.*/got & 200/'
  else
    in_lanes pull_layers "$1"
  fi
}
