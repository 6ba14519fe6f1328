# Arguments: the volumes. Prints `NAME BORN filled|empty [restored [uncounted]]` for each that this host has. The folder around the data changes
# only when the volume is created or replaced, so its time tells one copy from another. For a bind mount its own birth time does.
. ./volumes.sh
urls=
for name; do case $name in /*) ;; *) urls="$urls http://localhost/volumes/$name" ;; esac; done
[ -z "$urls" ] || answers=$(api --write-out ' %{http_code}\t' $urls) || exit
tab=$(printf '\t')
for name; do
  case $name in /*) own= ;; *) own=${answers%%"$tab"*} answers=${answers#*"$tab"} ;; esac
  find_volume "$name" "$own" && [ -e "$data" ] || continue
  case $name in /*) born=$(stat -c %W "$data") ;; *) born=$(stat -c %Y "${data%/*}") ;; esac || exit
  if is_filled; then state=filled; else state=empty; fi
  # A folder's mark outlives it.
  case $name in /*) since=$born ;; *) since=0 ;; esac
  if [ -e "$mark" ] && [ "$(stat -c %Y "$mark")" -ge "$since" ]; then
    state="$state restored"
    [ ! -x "$mark" ] || state="$state uncounted"
  fi
  echo "$name $born $state"
done
