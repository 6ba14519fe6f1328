# Warnings about a repository in a folder that shares its file system with what it protects. `warn_of_data_disk FOLDER` leaves the
# host's own disks to `warn_of_host_disk`, so that one cause gives one warning.
name_disk() { df -Pk "$1" 2>/dev/null | awk 'NR == 2 { print $1, $2 }'; }
is_on_disk_of() {
  case $RESTIC_REPOSITORY in /* | local:*) disk=$(name_disk "${RESTIC_REPOSITORY#local:}") ;; *) return 1 ;; esac
  [ -n "$disk" ] && [ "$disk" = "$(name_disk "$1")" ]
}
is_on_host_disk() { is_on_disk_of / || is_on_disk_of /var/lib || is_on_disk_of /var/lib/docker/volumes; }
warn_of_disk() {
  echo "warning[@REPOSITORY_ON_SAME_DISK@] the restic repository at $RB_RESTIC_LOCATION is on $1, and would be lost with it. Move it to other storage, and mount that there" >&2
}
warn_of_host_disk() { ! is_on_host_disk || warn_of_disk "this host's own disk"; }
warn_of_data_disk() { ! is_on_disk_of "$1" || is_on_host_disk || warn_of_disk "the same disk as $1"; }
