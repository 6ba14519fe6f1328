# End of a script that edits a file. It needs the function `edit`, which prints the edited `$file`, and returns 10 if nothing
# changes, and 11 if the edit is impossible.
# shellcheck disable=SC2154
case $how in
look) edit >/dev/null ;;
show)
  [ "$(wc -c <"$file")" -lt 65536 ] || exit 4
  if [ "$file" = "$path" ]; then stat -L -c %a -- "$path"; else echo "${mode:-644}"; fi
  edit
  ;;
try | set)
  trap 'rm -f -- "$part"' EXIT
  trap 'exit 143' TERM INT HUP
  real=$path
  { [ "$file" = "$path" ] || mkdir -p -- "${path%/*}/"; } && { [ ! -L "$path" ] || real=$(readlink -f -- "$path"); } || exit 3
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
  [ -z "$owner$group" ] || chown -- "$owner${group:+:$group}" "$part" || exit 1
  [ -z "$mode" ] || chmod -- "$mode" "$part" || exit 1
  if [ "$how" = try ]; then
    "$@" || { echo "$path was not changed: $1 rejected the new content" >&2; exit 1; }
    exit 0
  fi
  begin_note "$note" && { [ "$file" != "$path" ] || cp -a -- "$real" "$note/before"; } && echo "$sum" >"$note/after" && end_note || exit 3
  mv -f -- "$part" "$real" && dd if=/dev/null of="$real" conv=notrunc,fsync 2>/dev/null
  ;;
*) exit 3 ;;
esac
