# Start of a script that edits a file. Its first argument selects the operation:
# - look: prints `same` if no edit is needed, `other` if one is, or `none` if the file is missing.
# - show: prints the file's mode and the edited text.
# - try: validates the edited text without changing the file.
# - set: replaces the file (or a symlink's target) with the edited copy, and saves the old file for a rollback.
how=$1 path=$2 part=$3 state=$4 create=$5 name=$6 section=$7 match=$8 behind=$9
shift 9
text=$1 occurrence='' before='' at='' begin='' end='' mode='' owner='' group='' note=''
shift
while case $1 in --*=*) ;; *) false ;; esac; do export "${1#--}"; shift; done
. ./undoRecord.sh
file=$path
if [ -f "$path" ]; then :
elif ! said=$(LC_ALL=C stat -L -c %F -- "$path" 2>&1); then
  case $said in *'No such file or directory'*) ;; *) echo "$said" >&2; exit 3 ;; esac
  if [ "$state" = absent ]; then [ "$how" != look ] || echo same; exit 0; fi
  if [ "$create" = no ]; then
    if [ "$how" = look ]; then echo none; exit 0; fi
    echo "$path does not exist; set 'create: true' to create it" >&2
    exit 1
  fi
  file=/dev/null
elif [ ! -f "$path" ]; then echo "$path is not a regular file" >&2; exit 3
fi
