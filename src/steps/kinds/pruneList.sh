# Lists the entries of a folder that are not among the names on standard input.
# A name with a trailing slash covers everything below it too. A folder that is listed appears without its content.
folder=$1
if ! said=$(LC_ALL=C stat -L -c %F -- "$folder" 2>&1); then
  case $said in *'No such file or directory'*) echo end; exit ;; *) echo "$said" >&2; exit 3 ;; esac
fi
cd -- "$folder" && all=$(find . -mindepth 1) || exit 3
{ cat; printf '\n\n%s\n' "$all"; } | awk '
!found { if ($0 == "") found = 1; else keep["./" $0] = 1; next }
/^\.\// && !($0 in keep) && !(($0 "/") in keep) {
  above = $0; sub("/[^/]*$", "", above)
  if ((above == "." || above in keep) && n++ <= @MAX_PRUNED_FILES@) print substr($0, 3)
}
END { print "end" }'
