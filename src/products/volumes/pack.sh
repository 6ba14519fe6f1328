# `pack ARGUMENT…` prints `$data` as a tar archive, and sets `$files` to the number of what is no folder. The arguments go to tar, and end in that folder.
# Times are kept in whole seconds if all fit, since an exact time costs 1 kB for each file. tar ends with 1 if a file has changed meanwhile.
# shellcheck disable=SC2154
pack() {
  omitted=delete=atime,delete=ctime
  # The times that fit into a tar header: from 1970 to 2242.
  [ -n "$(find "$data" ! \( -newermt @-1 ! -newermt @8589934591 \) -print -quit 2>/dev/null)" ] || omitted=$omitted,delete=mtime
  {
    tally=$({
      tar --create --format=posix --pax-option="$omitted" --numeric-owner --sparse --xattrs --xattrs-include='*' \
        --blocking-factor=128 --verbose --index-file=/dev/fd/4 "$@" . 4>&1 >&3
      echo "$?/"
    } | awk '!/\/$/ { files++ } { last = $0 } END { print last files + 0 }')
  } 3>&1
  case $tally in [01]/*) files=${tally#*/} ;; *) exit 2 ;; esac
}
