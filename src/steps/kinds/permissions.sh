# Sets owner, group and mode where they differ. The owner comes first, because chown clears the setuid and setgid bits.
path=$1 mode=$2 folder_mode=$3 owner=$4 group=$5 recursive=$6 create=$7 record=$8
. ./undoRecord.sh
each() { if [ "$recursive" = yes ]; then find -H "$path" ! -type l "$@"; else find -H "$path" -maxdepth 0 "$@"; fi; }
if [ ! -e "$path" ] && [ "$create" = no ]; then echo "$path does not exist; set 'create: true' to create an empty file" >&2; exit 1; fi
begin_note "$record" || exit
if [ ! -e "$path" ]; then : >"$note/created" && mkdir -p -- "${path%/*}/" && (umask 022 && : >>"$path") || exit; fi
path=$(readlink -f -- "$path") || exit
[ -e "$note/before" ] || { each -printf '0%#m\0%U:%G\0%p\0' >"$note/new" && mv "$note/new" "$note/before"; } || exit
[ -z "$owner" ] || each ! -user "$owner" -exec chown -h -- "$owner" {} + || exit
[ -z "$group" ] || each ! -group "$group" -exec chgrp -h -- "$group" {} + || exit
[ -z "$mode" ] || each ! -type d ! -perm "$mode" -exec chmod -- "$mode" {} + || exit
[ -z "$folder_mode" ] || each -type d ! -perm "$folder_mode" -exec chmod -- "0$folder_mode" {} + || exit
end_note
