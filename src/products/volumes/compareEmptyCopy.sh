# `compare_empty_copy PART` warns of an empty copy. It fails if a service has written files into its container beside the volume's
# mount, below a name that begins with the same three letters: that is a mistyped path.
compare_empty_copy() {
  for id in $(docker ps --quiet --filter "volume=$LIVE"); do
    target=$(docker inspect --format "{{range .Mounts}}{{if eq (or .Name .Source) \"$LIVE\"}}{{.Destination}}{{end}}{{end}}" "$id")
    beginning=${target%/*}/$(printf %.3s "${target##*/}")
    stray=$(docker diff "$id" | sed -n 's/^A //p' | while IFS= read -r path; do
      case $path in "$target"/*) ;; "$beginning"*/*) printf '%s\n' "$path" && break ;; esac
    done)
    [ -z "$target" ] || [ -z "$stray" ] || fail "$1 is empty at $target, while its service has written $stray, which is in no volume"
  done
  warning='the volume may be mounted at the wrong path'
  echo "warning[@COPY_HAS_LESS@] $1 is empty. If its service has data, that data is outside the volume" >&2
}
