# Sets aside the half-written blobs of a failed restore with restic. They have their full size, so unpacking an archive would skip them.
id=$1 place=$2 uid=$3
. ../backupSets/findImageFolder.sh
. ./blobs.sh
as_user=${uid:+setpriv --reuid=$uid --regid=$uid --clear-groups}
cd / && list_blobs | set_broken_aside
