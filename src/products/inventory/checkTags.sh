# Awk program that prints the parts of the kind `kind` that are needed and were not requested yet.
# shellcheck disable=SC2154
print_unread_parts='$1 == "got" { seen[$2] }
$1 == "needs" && $3 ~ ("/" kind "/[^/]*$") { needed[++count] = $3 }
END { for (i = 1; i <= count; i++) if (!(needed[i] in seen)) { seen[needed[i]]; print needed[i] } }'
# Prints `got PATH STATUS DIGEST` for each manifest, and `needs PATH PART` for each manifest or blob that it names.
# Layers that clients get from other URLs, and the subject of a signature, are not needed.
pull_manifests() {
  get "$1" -H "$accept" | awk "$read_responses"'
function respond(  base, count, i) {
  print "got", path, status, (header["docker-content-digest:"] == "" ? "-" : header["docker-content-digest:"]); fflush()
  if (status != 200) return
  gsub(/[{][^{}]*"urls"[^{}]*[}]|"subject"[ \t]*:[ \t]*[{][^{}]*/, "", body)
  base = path; sub("manifests/[^/]*$", (body ~ /"manifests"[ \t]*:/ ? "manifests/" : "blobs/"), base)
  count = strings()
  for (i = 2; i < count; i += 2)
    # Digest of a layer without bytes, of which no first byte can be read.
    if ((isKey(i, "digest") || isKey(i, "blobSum")) && part[i + 2] ~ /^sha[0-9]+:[0-9a-f]+$/ && part[i + 2] != "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855")
      { print "needs", path, base part[i + 2]; fflush() }
}'
}
# Function that prints a line of the inventory for each tag.
check() { # TAGS
  parts= wanted=$(lines "$1" | sed 's|^\(.*\):|/v2/\1/manifests/|')
  while [ -n "$wanted" ]; do
    parts=$parts$newline$(in_lanes pull_manifests "$wanted")
    wanted=$(lines "$parts" | awk -v kind=manifests "$print_unread_parts")
    [ "$wanted" != "${asked-}" ] || break
    asked=$wanted
  done
  blobs=$(lines "$parts" | awk -v kind=blobs "$print_unread_parts")
  # Prints one line of the inventory for each tag. A tag is broken if any part that it needs is.
  { lines "$parts"; check_layers "$blobs"; } | awk 'function fault(path, depth,  parts, count, i, found) {
  if (status[path] != 200) return (path ~ "/blobs/[^/]*$" ? "layer" : "manifest") " " (path in status && status[path] != "" ? status[path] : "000")
  count = depth < 5 ? split(needs[path], parts, " ") : 0
  for (i = 1; i <= count; i++) if ((found = fault(parts[i], depth + 1)) != "") return found
  return ""
}
$1 == "got" { status[$2] = $3; digest[$2] = $4; if ($2 !~ /:/) tags[++total] = $2 }
$1 == "needs" { needs[$2] = needs[$2] " " $3 }
END {
  for (t = 1; t <= total; t++) {
    tag = substr(tags[t], 5); match(tag, "/manifests/[^/]*$")
    tag = substr(tag, 1, RSTART - 1) ":" substr(tag, RSTART + 11)
    why = fault(tags[t], 0)
    print (why == "" ? "ok " tag " " digest[tags[t]] : "broken " tag " " digest[tags[t]] " " why)
  }
}'
}
