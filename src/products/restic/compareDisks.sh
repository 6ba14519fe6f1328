# Prints `shared` if a restic repository exists in the folder, and would be lost with the host's disk or with the images.
RESTIC_REPOSITORY=$1 images=$2
. ./sameDisk.sh
# A file server that hangs is not the host's disk.
if timeout -s KILL 5 ls "$RESTIC_REPOSITORY/config" >/dev/null 2>&1 && { is_on_host_disk || is_on_disk_of "$images"; }; then echo shared; else echo apart; fi
