# Edits one line of a file, or the block between the marker comments `begin` and `end`.
# Each line is made a string, because awk would compare the lines '1' and '01' as equal numbers.
# grep is called by its path, because BusyBox's shell may prefer its own, which has no `-P`.
. ./editStart.sh
numbers() {
  [ -n "$1" ] || return 0
  if [ -x /bin/grep ]; then grep=/bin/grep; else grep='grep'; fi
  found=$(LC_ALL=C.UTF-8 $grep -naP -e "$1" -- "$file") || [ $? = 1 ] || return 3
  printf '%s\n' "$found" | cut -d: -f1
}
hits=$(numbers "$match") || exit 3
anchors=$(numbers "${before:-$behind}") || exit 3
edit() {
  state=$state section=$section text=$text hits=$hits anchors=$anchors before=$before at=$at occurrence=$occurrence \
    begin=${begin:-${name:+# BEGIN $name}} end=${end:-# END $name} awk '
function set(words, into,  n, parts) { n = split(words, parts, "\n"); for (; n > 0; n--) into[parts[n]] = 1 }
function head(words) { return match(words, /^[ \t]*\[[^]]*\]/) ? substr(words, index(words, "[") + 1, RLENGTH - index(words, "[") - 1) : "" }
{ line[NR] = $0 "" }
END {
  section = ENVIRON["section"]; text = ENVIRON["text"]; begin = ENVIRON["begin"]; end = ENVIRON["end"]; occurrence = ENVIRON["occurrence"]
  set(ENVIRON["hits"], hit); set(ENVIRON["anchors"], anchor)
  first = 1; last = NR
  if (section != "") {
    while (first <= NR && head(line[first]) != section) first++
    if (first > NR) new = 1
    else for (last = first; last < NR && head(line[last + 1]) == ""; ) last++
    first++
    while (last >= first && line[last] ~ /^[ \t]*$/) last--
  }
  place = -1
  if (begin != "") {
    text = begin "\n" text "\n" end
    for (i = first; i <= last && line[i] != begin; ) i++
    if (i <= last) {
      for (place = i; i <= last && line[i] != end; i++) drop[i] = 1
      if (i > last) { print "line " place " has no \"" end "\" after it" | "cat >&2"; exit 3 }
      drop[i] = 1
    }
  } else if (occurrence != "") {
    for (i = first; i <= last; i++) if ((i in hit) && (place < 0 || occurrence == "last")) place = i
    for (i = first; i <= last && place < 0; i++) if (line[i] == text) place = i
    if (place >= 0) drop[place] = 1
  } else {
    for (i = last; i >= first; i--) if (i in hit) { drop[i] = 1; place = i }
    for (i = last; i >= first; i--) if (text != "" && line[i] == text) { drop[i] = 1; place = i }
  }
  if (place < 0) {
    for (i = first; i <= last; i++) if ((i in anchor) && (place < 0 || occurrence != "first")) place = i
    if (place < 0) place = ENVIRON["at"] == "start" && !new ? first - 1 : last
    else if (ENVIRON["before"] != "") place--
  }
  if (ENVIRON["state"] == "absent") text = ""
  else if (new) text = (NR > 0 && line[NR] != "" ? "\n" : "") "[" section "]\n" text
  count = split(text, parts, "\n")
  for (i = 0; i <= NR; i++) {
    if (i > 0 && !(i in drop)) out[++n] = line[i]
    if (i == place) for (k = 1; k <= count; k++) out[++n] = parts[k]
  }
  same = n == NR
  for (i = 1; i <= n; i++) { if (out[i] != line[i]) same = 0; print out[i] }
  exit same ? 10 : 0
}' <"$file"
}
. ./editFinish.sh
