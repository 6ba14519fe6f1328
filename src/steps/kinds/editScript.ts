import { UNDO_RECORD_FUNCTIONS } from './undoRecord.ts'

/** The options of an edit script, which follow its positional arguments as `--NAME=VALUE`. */
export const EDIT_OPTIONS = [
  'occurrence',
  'before',
  'at',
  'begin',
  'end',
  'mode',
  'owner',
  'group',
  'note',
] as const

/**
 * Builds a shell script that edits a file. Its first argument selects the operation:
 * - look: prints `same` if no edit is needed, `other` if one is, or `none` if the file is missing.
 * - show: prints the file's mode and the edited text.
 * - try: validates the edited text without changing the file.
 * - set: replaces the file (or a symlink's target) with the edited copy, and saves the old file for a rollback.
 * @param defineEdit defines the shell function `edit`, which prints the edited `$file`. It returns 10 if nothing
 * changes, and 11 if the edit is impossible.
 */
function buildEditScript(defineEdit: string): string {
  return `# shellcheck disable=SC2034 # each edit reads only some of the arguments
how=$1 path=$2 part=$3 state=$4 create=$5 name=$6 section=$7 match=$8 behind=$9
shift 9
text=$1 ${EDIT_OPTIONS.map(name => `${name}=''`).join(' ')}
shift
while case $1 in --*=*) ;; *) false ;; esac; do export "\${1#--}"; shift; done
${UNDO_RECORD_FUNCTIONS}
file=$path
if [ -f "$path" ]; then :
elif ! said=$(LC_ALL=C stat -L -c %F -- "$path" 2>&1); then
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
${defineEdit}
case $how in
look) edit >/dev/null ;;
show)
  [ "$(wc -c <"$file")" -lt 65536 ] || exit 4
  if [ "$file" = "$path" ]; then stat -L -c %a -- "$path"; else echo "\${mode:-644}"; fi
  edit
  ;;
try | set)
  trap 'rm -f -- "$part"' EXIT
  real=$path
  { [ "$file" = "$path" ] || mkdir -p -- "\${path%/*}/"; } && { [ ! -L "$path" ] || real=$(readlink -f -- "$path"); } || exit 3
  if [ "$file" = "$path" ]; then cp -a -- "$real" "$part"; else (umask 022 && : >"$part"); fi || exit 3
  edit >"$part"
  ;;
esac
code=$?
case $how$code in
look0 | look11) echo other ;;
look10) echo same ;;
show0 | show10) ;;
try0 | try10 | set0 | set10)
  sum=$(sha256sum <"$part")
  # Not every awk says that the disk is full.
  if [ "$(edit | sha256sum)" != "$sum" ]; then echo "$part could not be written" >&2; exit 3; fi
  # Only the permissions change, so a last line without a line end stays as it is.
  if [ $code = 10 ]; then cat -- "$file" >"$part" && sum=$(sha256sum <"$part") || exit 3; fi
  [ -z "$owner$group" ] || chown -- "$owner\${group:+:$group}" "$part" || exit 1
  [ -z "$mode" ] || chmod -- "$mode" "$part" || exit 1
  if [ "$how" = try ]; then
    "$@" || { echo "$path stays as it was: $1 refuses the new text" >&2; exit 1; }
    exit 0
  fi
  begin_note "$note" && { [ "$file" != "$path" ] || cp -a -- "$real" "$note/before"; } && echo "$sum" >"$note/after" && end_note || exit 3
  mv -f -- "$part" "$real" && dd if=/dev/null of="$real" conv=notrunc,fsync 2>/dev/null
  ;;
*) exit 3 ;;
esac`
}

/**
 * Shell script that edits one line of a file, or the block between the marker comments `begin` and `end`.
 * Each line is made a string, because awk would compare the lines '1' and '01' as equal numbers.
 * grep is called by its path, because BusyBox's shell may prefer its own, which has no `-P`.
 */
export const EDIT_LINES_SCRIPT = buildEditScript(`numbers() {
  [ -n "$1" ] || return 0
  if [ -x /bin/grep ]; then grep=/bin/grep; else grep='grep'; fi
  found=$(LC_ALL=C.UTF-8 $grep -naP -e "$1" -- "$file") || [ $? = 1 ] || return 3
  printf '%s\\n' "$found" | cut -d: -f1
}
hits=$(numbers "$match") || exit 3
anchors=$(numbers "\${before:-$behind}") || exit 3
edit() {
  state=$state section=$section text=$text hits=$hits anchors=$anchors before=$before at=$at occurrence=$occurrence \\
    begin=\${begin:-\${name:+# BEGIN $name}} end=\${end:-# END $name} awk '
function set(words, into,  n, parts) { n = split(words, parts, "\\n"); for (; n > 0; n--) into[parts[n]] = 1 }
function head(words) { return match(words, /^[ \\t]*\\[[^]]*\\]/) ? substr(words, index(words, "[") + 1, RLENGTH - index(words, "[") - 1) : "" }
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
    while (last >= first && line[last] ~ /^[ \\t]*$/) last--
  }
  place = -1
  if (begin != "") {
    text = begin "\\n" text "\\n" end
    for (i = first; i <= last && line[i] != begin; ) i++
    if (i <= last) {
      for (place = i; i <= last && line[i] != end; i++) drop[i] = 1
      if (i > last) { print "line " place " has no \\"" end "\\" after it" | "cat >&2"; exit 3 }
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
}`)

/** Shell script that replaces every match of a pattern in a file. It fails if a second run would change the file again. */
export const REPLACE_TEXT_SCRIPT = buildEditScript(String.raw`edit() {
  command -v perl >/dev/null || { echo "'replace' needs perl on the host: install it in an earlier step" >&2; return 11; }
  LC_ALL=C match=$match text=$text behind=$behind before=$before perl -e '
my ($match, $with, $after, $before) = @ENV{qw(match text behind before)};
my $old = do { local $/; <STDIN> } // "";
my $is_utf8 = utf8::decode($old);
if ($is_utf8) { utf8::decode($_) for $match, $with, $after, $before }
my %escapes = (n => "\n", t => "\t", r => "\r", "\\" => "\\");
sub expand { my @groups = @_; $with =~ s{\\(?:g<(\d+)>|(\d)|([ntr\\]))}{defined $3 ? $escapes{$3} : $groups[$1 // $2] // ""}ger }
sub replace {
  my ($text, $from, $to) = ($_[0], 0, length $_[0]);
  if ($after ne "") { $text =~ /$after/gs or return $text; $from = $+[0] }
  if ($before ne "") { ($after ne "" ? $text =~ /(?:$before)/gs : $text =~ /.*\K(?:$before)/s) or return $text; $to = $-[0] }
  my $part = substr $text, $from, $to - $from;
  substr($text, $from, $to - $from) = $part =~ s/$match/expand($&, @{^CAPTURE})/gmer;
  return $text;
}
my $new = replace($old);
if (replace($new) ne $new) { print STDERR "the pattern also matches the replacement, so every apply would change the file again\n"; exit 11 }
my $code = $new eq $old ? 10 : 0;
utf8::encode($new) if $is_utf8;
print $new;
exit $code' <"$file"
}`)

/** Restores a file ($1) from its rollback copy, unless the file was changed again after the step. */
export const RESTORE_FILE_SCRIPT = `real=$(readlink -f -- "$1") || exit
if [ -e "$note/after" ] && [ "$(sha256sum <"$real")" = "$(cat "$note/after")" ]; then
  if [ -e "$note/before" ]; then cp -a -- "$note/before" "$2" && mv -f -- "$2" "$real"; else rm -f -- "$real"; fi || exit
elif [ -e "$note/after" ] && [ -e "$real" ] && ! cmp -s -- "$note/before" "$real"; then
  echo "$1 was changed after this step, and stays as it is; the file from before the step is $note/before" >&2
  exit 1
fi`
