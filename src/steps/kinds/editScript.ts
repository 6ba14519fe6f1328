/**
 * Checks or edits lines of a file. Arguments: operation, path, temporary path, state, create, step name, section, `match`
 * pattern, `insertAfter` pattern, text, and an optional validation command. Operations:
 * - look: prints `same`, `other`, or `none` if the file is missing.
 * - show: prints the mode and the edited text.
 * - try: validates the edited text without changing the file.
 * - set: edits the file (or a symlink's target) and keeps its owner and mode.
 * A multi-line text is wrapped in comments that name the step. awk exits with 10 if nothing changes.
 */
export const EDIT_SCRIPT = `how=$1 path=$2 part=$3 state=$4 create=$5 name=$6 section=$7 match=$8 behind=$9
shift 9
text=$1
shift
file=$path
if ! said=$(LC_ALL=C stat -L -c %F -- "$path" 2>&1); then
  case $said in *'No such file or directory'*) ;; *) echo "$said" >&2; exit 3 ;; esac
  if [ "$state" = absent ]; then [ "$how" != look ] || echo same; exit 0; fi
  if [ "$create" = no ]; then
    if [ "$how" = look ]; then echo none; exit 0; fi
    echo "there is no $path; 'create: true' makes one" >&2
    exit 1
  fi
  file=/dev/null
elif [ ! -f "$path" ]; then echo "$path is no file" >&2; exit 3
fi
numbers() {
  [ -n "$1" ] || return 0
  found=$(LC_ALL=C.UTF-8 grep -naP -e "$1" -- "$file") || [ $? = 1 ] || return 3
  printf '%s\\n' "$found" | cut -d: -f1
}
hits=$(numbers "$match") || exit 3
after=$(numbers "$behind") || exit 3
edit() {
  state=$state name=$name section=$section text=$text hits=$hits after=$after awk '
function set(words, into,  n, parts) { n = split(words, parts, "\\n"); for (; n > 0; n--) into[parts[n]] = 1 }
function head(words) { return match(words, /^[ \\t]*\\[[^]]*\\]/) ? substr(words, index(words, "[") + 1, RLENGTH - index(words, "[") - 1) : "" }
{ line[NR] = $0 }
END {
  section = ENVIRON["section"]; text = ENVIRON["text"]; name = ENVIRON["name"]
  set(ENVIRON["hits"], hit); set(ENVIRON["after"], after)
  first = 1; last = NR
  if (section != "") {
    while (first <= NR && head(line[first]) != section) first++
    if (first > NR) new = 1
    else for (last = first; last < NR && head(line[last + 1]) == ""; ) last++
    first++
    while (last >= first && line[last] ~ /^[ \\t]*$/) last--
  }
  place = -1
  if (text ~ /\\n/) {
    text = "# BEGIN " name "\\n" text "\\n# END " name
    for (i = first; i <= last && line[i] != "# BEGIN " name; ) i++
    if (i <= last) {
      for (place = i; i <= last && line[i] != "# END " name; i++) drop[i] = 1
      if (i > last) { print "line " place " has no \\"# END " name "\\" after it" | "cat >&2"; exit 3 }
      drop[i] = 1
    }
  } else {
    for (i = last; i >= first; i--) if (i in hit) { drop[i] = 1; place = i }
    for (i = last; i >= first; i--) if (line[i] == text) { drop[i] = 1; place = i }
  }
  if (place < 0) {
    place = last
    for (i = first; i <= last; i++) if (i in after) place = i
  }
  if (ENVIRON["state"] == "absent") text = ""
  else if (new) text = (NR > 0 && line[NR] != "" ? "\\n" : "") "[" section "]\\n" text
  count = split(text, parts, "\\n")
  for (i = 0; i <= NR; i++) {
    if (i > 0 && !(i in drop)) out[++n] = line[i]
    if (i == place) for (k = 1; k <= count; k++) out[++n] = parts[k]
  }
  same = n == NR
  for (i = 1; i <= n; i++) { if (out[i] != line[i]) same = 0; print out[i] }
  exit same ? 10 : 0
}' <"$file"
}
case $how in
look) edit >/dev/null ;;
show)
  [ "$(wc -c <"$file")" -lt 65536 ] || exit 4
  if [ "$file" = "$path" ]; then stat -L -c %a -- "$path"; else echo 644; fi
  edit
  ;;
try | set)
  trap 'rm -f -- "$part"' EXIT
  mkdir -p -- "\${path%/*}/" && real=$(readlink -f -- "$path") || exit 3
  if [ "$file" = "$path" ]; then cp -a -- "$real" "$part"; else (umask 022 && : >"$part"); fi || exit 3
  edit >"$part"
  ;;
esac
code=$?
case $how$code in
look0) echo other ;;
look10) echo same ;;
show0 | show10) ;;
try0 | try10 | set0 | set10)
  # Not every awk says that the disk is full.
  if [ "$(edit | sha256sum)" != "$(sha256sum <"$part")" ]; then echo "$part could not be written" >&2; exit 3; fi
  if [ "$how" = set ]; then mv -f -- "$part" "$real" && dd if=/dev/null of="$real" conv=notrunc,fsync 2>/dev/null
  elif ! "$@"; then echo "$path stays as it was: $1 refuses the new text" >&2; exit 1; fi
  ;;
*) exit 3 ;;
esac`
