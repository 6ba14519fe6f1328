/** First line of an inventory. */
export const INVENTORY_FORMAT = 'runbook.inventory/1'
/** Matches the repositories of runbook's own test images, which are no part of an inventory. */
export const TEST_REPOSITORY = '^(runbook/check|[^/]+/runbook-check)$'

const REPOSITORIES_PER_TOKEN = 20
/** Few enough to be checked before a token expires, which the specification allows after 60 seconds. */
const TAGS_PER_TOKEN = 200
export const SAMPLE_TAGS = 8
/** Keeps the output of one query well below the 4 MB that a host may answer. */
const TAGS_PER_PAGE = 5000
/** Digest of a layer without bytes, of which no first byte can be read. */
const EMPTY_LAYER = 'sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855'

/**
 * Start of an awk program that reads the output of the shell function `get`. For each response it calls `respond()`, with
 * `status`, `path`, `header[name]` and `body` set. `strings()` splits the body at its quotes, so that even indexes of `part`
 * hold the JSON strings.
 */
const READ_RESPONSES = `function strings() { gsub(/\\\\./, "", body); return split(body, part, "\\"") }
function isKey(i, name) { return part[i] == name && part[i + 1] ~ /^[ \\t]*:/ }
/^@ [0-9][0-9][0-9] / { status = $2; path = $3; sub("^[a-z]+://[^/]*", "", path); respond(); split("", header); body = inBody = ""; next }
{ sub(/\\r$/, "") }
inBody { body = body $0; next }
$0 == "" { inBody = 1; next }
{ name = tolower($1); $1 = ""; header[name] = substr($0, 2) }`

/** Prints the entries of a list of repositories or tags, the path of its next page, or `! STATUS` if it cannot be read. */
const PRINT_ENTRIES = `${READ_RESPONSES}
function entry(text) { if (text ~ "^[A-Za-z0-9_][A-Za-z0-9._/:-]*$") print text }
function respond(  repository, count, i, inList, space, name, page) {
  if (path ~ "/tags/list") { repository = substr(path, 5); sub("/tags/list([?].*)?$", ":", repository) }
  if (status != 200) { if (status != 404 || repository == "") print "! " status; return }
  count = strings()
  for (i = 2; i < count; i += 2) {
    if (path ~ "^/api/") {
      if (isKey(i, "namespace")) space = part[i + 2]
      if (isKey(i, "name")) name = part[i + 2]
      if (space != "" && name != "") { entry(space "/" name); space = name = "" }
    } else {
      if (inList) entry(repository part[i])
      else inList = isKey(i, repository == "" ? "repositories" : "tags") && part[i + 1] ~ /[[]/
      if (part[i + 1] ~ /]/) inList = 0
    }
  }
  if (match(header["link:"], /<[^>]*>/)) { page = substr(header["link:"], RSTART + 1, RLENGTH - 2); sub("^[a-z]+://[^/]*", "", page) }
  else if (header["x-next-page-start:"] != "") { page = path; sub("&pageStart=.*", "", page); page = page "&pageStart=" header["x-next-page-start:"] }
  if (page != path && page ~ "^/[^\\"]*$") print page
}`

/**
 * Prints `got PATH STATUS DIGEST` for each manifest, and `needs PATH PART` for each manifest or blob that it names.
 * Layers that clients get from other URLs, and the subject of a signature, are not needed.
 */
const PRINT_MANIFEST_PARTS = `${READ_RESPONSES}
function respond(  base, count, i) {
  print "got", path, status, (header["docker-content-digest:"] == "" ? "-" : header["docker-content-digest:"])
  if (status != 200) return
  gsub(/[{][^{}]*"urls"[^{}]*[}]|"subject"[ \\t]*:[ \\t]*[{][^{}]*/, "", body)
  base = path; sub("manifests/[^/]*$", (body ~ /"manifests"[ \\t]*:/ ? "manifests/" : "blobs/"), base)
  count = strings()
  for (i = 2; i < count; i += 2)
    if ((isKey(i, "digest") || isKey(i, "blobSum")) && part[i + 2] ~ /^sha[0-9]+:[0-9a-f]+$/ && part[i + 2] != "${EMPTY_LAYER}")
      print "needs", path, base part[i + 2]
}`

/** Prints the parts of the kind `kind` that are needed and were not requested yet. */
const PRINT_UNREAD_PARTS = `$1 == "got" { seen[$2] }
$1 == "needs" && $3 ~ ("/" kind "/[^/]*$") { needed[++count] = $3 }
END { for (i = 1; i <= count; i++) if (!(needed[i] in seen)) { seen[needed[i]]; print needed[i] } }`

/** Prints one line of the inventory for each tag. A tag is broken if any part that it needs is. */
const PRINT_VERDICTS = `function fault(path, depth,  parts, count, i, found) {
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
}`

/** Shell functions for requests. They start one curl for many paths, because processes and TLS cost more than requests. */
const REQUESTS = `lines() { [ -z "$1" ] || printf '%s\\n' "$1"; }
call() { curl -sS -g -k --connect-timeout 5 --max-time "$seconds" --config - "$@" 2>/dev/null; }
request() { # PATHS OPTION-FOR-EACH CURL-ARGUMENT…
  [ -n "$1" ] || return 0
  config=$(lines "$1" | awk -v url="$url" -v each="$2" '{ print "url = \\"" url $0 "\\"\\n" each }'); shift 2
  printf '%s\\n' "$auth" "$config" | call \${name:+-H "Host: $name"} "$@"
}
get() { paths=$1; shift; request "$paths" '' -i -w '\\n@ %{http_code} %{url_effective}\\n' "$@"; }
authorize() { # SCOPES
  [ -n "$realm" ] || return 0
  said=$({ lines "$login"; for scope in $1; do echo "data-urlencode = \\"scope=$scope\\""; done; } |
    call $trust \${name:+-H "Host: $name"} -w '\\n%{http_code}' --get --data-urlencode "service=$service" "$realm")
  token=$(printf %s "$said" | tr -d '\\n' | sed -n 's/.*"\\(access_\\)\\{0,1\\}token" *: *"\\([^"]*\\)".*/\\2/p')
  [ -n "$token" ] || { echo "unlisted \${said##*[!0-9]}"; exit 0; }
  auth="header = \\"Authorization: Bearer $token\\""
}
list() { # FIRST-PAGES: sets $entries
  entries= pages=$1
  while [ -n "$pages" ]; do
    page=$(get "$pages" | awk '${PRINT_ENTRIES}')
    case $page in *'! '*) page=\${page#*! }; echo "unlisted \${page%%[!0-9]*}"; exit 0 ;; esac
    pages=
    for line in $page; do case $line in /*) pages="$pages$line$newline" ;; *) entries="$entries$line$newline" ;; esac; done
    pages=\${pages%"$newline"}
    [ -z "$pages" ] || [ "$extent" != sample ] || { pages= ending=sampled; }
  done
  entries=\${entries%"$newline"}
}`

/**
 * Shell function that prints a line of the inventory for each tag. It reads the first byte of each layer: a registry answers
 * HEAD from its database or cache, even if the layer is gone.
 */
const CHECK_TAGS = `check() { # TAGS
  parts= wanted=$(lines "$1" | sed 's|^\\(.*\\):|/v2/\\1/manifests/|')
  while [ -n "$wanted" ]; do
    parts=$parts$newline$(get "$wanted" -H "$accept" | awk '${PRINT_MANIFEST_PARTS}')
    wanted=$(lines "$parts" | awk -v kind=manifests '${PRINT_UNREAD_PARTS}')
    [ "$wanted" != "\${asked-}" ] || break
    asked=$wanted
  done
  blobs=$(lines "$parts" | awk -v kind=blobs '${PRINT_UNREAD_PARTS}')
  { lines "$parts"
    { lines "$blobs"; request "$blobs" 'output = /dev/null' -L -r 0-0 -w '%{http_code} %{size_download}\\n'; } |
      awk '/^\\// { path[++total] = $0; next } { print "got", path[++i], ($1 !~ /^20[06]$/ ? $1 : $2 > 0 ? 200 : "empty") }'
  } | awk '${PRINT_VERDICTS}'
}`

/**
 * Lists the tags of the registry on this host, and checks that a client can pull each: its manifests, and every layer.
 * Arguments: CATALOG URL HOST-HEADER REALM SERVICE EXTENT AFTER [FILE]. Stdin: a curl configuration with the login.
 * - CATALOG: `dtr` or `v2`, the API that lists repositories. DTR names its token server itself.
 * - EXTENT: `all`; `sample` for a few tags; or `page` for some thousand, from the repositories behind AFTER.
 * - FILE: takes the output instead of stdout.
 *
 * Prints `ok TAG DIGEST` or `broken TAG DIGEST PART STATUS` for each tag. The last line is `end`, `sampled`, `more REPOSITORY`,
 * or `unlisted STATUS` if the registry did not list its images.
 */
export const inventoryScript = `set -uf
LC_ALL=C; export LC_ALL
catalog=$1 url=$2 name=$3 realm=$4 service=$5 extent=$6 after=$7
login=$(cat)
auth=$login trust=--no-insecure ending=end seconds=60 size=500 checked=0 newline='
'
accept='Accept: application/vnd.docker.distribution.manifest.v2+json, application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.oci.image.index.v1+json'
[ -z "\${8-}" ] || { umask 077; mkdir -p "\${8%/*}" && exec >"$8"; } || exit
[ "$extent" != sample ] || seconds=5 size=100
${REQUESTS}
${CHECK_TAGS}
chunks() { awk -v size="$1" '{ printf "%s%s", $0, (NR % size ? "," : "\\n") }'; }
unchunk() { printf '%s\\n' "\${1%,}" | tr , '\\n'; }
spread() { awk -v size="$1" '{ all[NR] = $0 } END { step = NR > size ? NR / size : 1; for (i = NR; i >= 1; i -= step) print all[int(i)] }'; }
echo ${INVENTORY_FORMAT}
if [ "$catalog" = dtr ]; then
  list "/api/v0/repositories?pageSize=$size"
  challenge=$(auth=; get /v2/ | grep -i '^www-authenticate:')
  # The password goes only to DTR's own token server, on this host.
  case $challenge in *"realm=\\"https://$name/"*'service="'*|*'service="'*"realm=\\"https://$name/"*) ;; *) echo 'unlisted 000'; exit 0 ;; esac
  realm=\${challenge#*"realm=\\"https://$name"} service=\${challenge#*service=\\"}
  realm=$url\${realm%%\\"*} service=\${service%%\\"*} trust=
else
  authorize 'registry:catalog:*'
  list "/v2/_catalog?n=$size"
fi
repositories=$(lines "$entries" | awk -v after="$after" '$0 !~ "${TEST_REPOSITORY}" && ($0 "") > (after "")' | sort -u)
if [ "$extent" = sample ]; then
  set -- $repositories
  [ $# -le ${REPOSITORIES_PER_TOKEN} ] || repositories=$(lines "$repositories" | spread ${REPOSITORIES_PER_TOKEN}) ending=sampled
fi
for group in $(lines "$repositories" | chunks ${REPOSITORIES_PER_TOKEN}); do
  [ "$extent" != page ] || [ "$checked" -lt ${TAGS_PER_PAGE} ] || { ending="more $last"; break; }
  scopes= lists=
  for last in $(unchunk "$group"); do scopes="$scopes repository:$last:pull" lists="$lists\${lists:+$newline}/v2/$last/tags/list"; done
  authorize "$scopes"
  list "$lists"
  [ "$extent" != sample ] || [ -z "$entries" ] || entries=$(lines "$entries" | sort | spread ${SAMPLE_TAGS}) ending=sampled
  isFirst=yes
  for chunk in $(lines "$entries" | chunks ${TAGS_PER_TOKEN}); do
    [ -n "$isFirst" ] || authorize "$scopes"
    isFirst= checked=$((checked + ${TAGS_PER_TOKEN}))
    found=$(check "$(unchunk "$chunk")")
    case $found in *'broken '*)
      # A tag that was being pushed or deleted looks broken for a moment. So list the tags again, and check those that stay.
      lines "$found" | grep '^ok '
      sleep 1
      authorize "$scopes"
      list "$lists"
      found=$(check "$({ lines "$found"; lines "$entries"; } | awk '$1 == "broken" && NF > 1 { broken[$2] } NF == 1 && $0 in broken')") ;;
    esac
    lines "$found"
  done
done
echo "$ending"`
