# Functions for requests. They start one curl for many paths, because processes and TLS cost more than requests.
# Start of an awk program that reads the output of the shell function `get`. For each response it calls `respond()`, with
# `status`, `path`, `header[name]` and `body` set. `strings()` splits the body at its quotes, so that even indexes of `part`
# hold the JSON strings.
# shellcheck disable=SC2154
read_responses='function strings() { gsub(/\\./, "", body); return split(body, part, "\"") }
function isKey(i, name) { return part[i] == name && part[i + 1] ~ /^[ \t]*:/ }
/^@ [0-9][0-9][0-9] / { status = $2; path = $3; sub("^[a-z]+://[^/]*", "", path); respond(); split("", header); body = inBody = ""; next }
{ sub(/\r$/, "") }
inBody { body = body $0; next }
$0 == "" { inBody = 1; next }
{ name = tolower($1); $1 = ""; header[name] = substr($0, 2) }'
lines() { [ -z "$1" ] || printf '%s\n' "$1"; }
call() { curl -sS -g -k --connect-timeout 5 --max-time "$seconds" --config - "$@" 2>/dev/null; }
request() { # PATHS OPTION-FOR-EACH CURL-ARGUMENT…
  [ -n "$1" ] || return 0
  config=$(lines "$1" | awk -v url="$url" -v each="$2" '{ print "url = \"" url $0 "\"\n" each }'); shift 2
  printf '%s\n' "$auth" "$config" | call ${name:+-H "Host: $name"} "$@"
}
get() { paths=$1; shift; request "$paths" '' -i -w '\n@ %{http_code} %{url_effective}\n' "$@"; }
# Many paths go over three connections, as in a pull by Docker. The function must write each line by itself, so that they do not mix.
in_lanes() { # FUNCTION PATHS
  [ ${#2} -gt "$lane_bytes" ] || { "$1" "$2"; return; }
  { for lane in 0 1 2; do "$1" "$(lines "$2" | awk "NR % 3 == $lane")" & done; wait; } | sort -s -k 2,2
}
authorize() { # SCOPES
  [ -n "$realm" ] || return 0
  said=$({ lines "$login"; for scope in $1; do echo "data-urlencode = \"scope=$scope\""; done; } |
    call $trust ${name:+-H "Host: $name"} -w '\n%{http_code}' --get --data-urlencode "service=$service" "$realm")
  token=$(printf %s "$said" | tr -d '\n' | sed -n 's/.*"\(access_\)\{0,1\}token" *: *"\([^"]*\)".*/\2/p')
  [ -n "$token" ] || { echo "unlisted ${said##*[!0-9]}"; exit 0; }
  auth="header = \"Authorization: Bearer $token\""
}
list() { # FIRST-PAGES: sets $entries
  entries= pages=$1
  while [ -n "$pages" ]; do
    # Prints the entries of a list of repositories or tags, the path of its next page, or `! STATUS` if it cannot be read.
    page=$(get "$pages" | awk "$read_responses"'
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
  if (page != path && page ~ "^/[^\"]*$") print page
}')
    case $page in *'! '*) page=${page#*! }; echo "unlisted ${page%%[!0-9]*}"; exit 0 ;; esac
    pages=
    for line in $page; do case $line in /*) pages="$pages$line$newline" ;; *) entries="$entries$line$newline" ;; esac; done
    pages=${pages%"$newline"}
    [ -z "$pages" ] || [ "$extent" != sample ] || { pages= ending=sampled; }
  done
  entries=${entries%"$newline"}
}
