# Checks the room for the largest archive and all new copies. What an earlier attempt has left counts towards them.
# It takes six arguments for each volume. `$data_mb` and `$copy_id` may be empty. A copy with that id is in place, and needs no more room.
# A bind mount's copy goes on to the folder's disk. What a mount point had goes to the disk around it.
. ./volumes.sh
. ./sizeCopy.sh
claim_folder() {
  if mountpoint -q "$data"; then
    claim "$data" "$size" "$more" && claim "${data%/*}/" "@VOLUME_MB@"
  elif [ "$(claim "${data%/*}/" 0 | cut -d ' ' -f 4-)" != "$(claim "$volumes" 0 | cut -d ' ' -f 4-)" ]; then
    claim "${data%/*}/" "$size" "$more"
  fi
}
claims=$(
  spool=${2%/*} largest=0
  while [ $# -gt 0 ]; do
    staging=$1 archive=$2 archive_mb=$3 volume=$4 data_mb=$5 copy_id=$6
    staged=0
    ! find_volume "$staging" || staged=@VOLUME_MB@
    if ! { find_volume "$volume" && grep -qsxF -e "$copy_id" "$mark"; }; then
      [ "$archive_mb" -le $largest ] || [ -e "$archive" ] || largest=$archive_mb
      size_copy "$volume" "$data_mb" "$archive_mb" && claim "$volumes" $((size - ${staged:-0})) "$more" || exit
      [ "$volume" = "${volume#/}" ] || claim_folder || exit
    fi
    shift 6
  done
  claim "$spool" $largest
) || exit
echo "$claims" | require_room 'the restore'
