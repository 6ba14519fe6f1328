# Needs volumes.sh. Sets `$volumes` to the folder of the engine's volumes, which may be a disk of its own.
# `size_copy VOLUME MB ARCHIVE_MB` sets `$size` to what a restored copy takes at least, and `$more` to what an estimate adds.
# `~MB` is an estimate. Without MB, as for an older backup set's dump, the live volume gives the estimate.
. ./room.sh
volumes=$(docker info --format '{{.DockerRootDir}}')/volumes || exit
size_copy() {
  size=${2#'~'} more=0
  if [ -z "$size" ] && find_volume "$1"; then size=@VOLUME_MB@; fi
  [ "${size:-0}" -gt "$3" ] || size=$3
  case $2 in '' | '~'*) more=$((size - $3)) size=$3 ;; esac
}
