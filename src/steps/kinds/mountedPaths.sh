# Prints the host's paths that are bound into any mount namespace. A mount table names them relative to their file system
# [proc_pid_mountinfo(5)], so the script looks up where the host has mounted that.
stat -L -c '%i %n' /proc/[0-9]*/ns/mnt 2>/dev/null | awk '
BEGIN { while ((getline <"/proc/self/mountinfo") > 0) { device[++n] = $3; root[n] = $4 == "/" ? "" : $4; point[n] = $5 == "/" ? "" : $5 } }
!seen[$1]++ {
  table = $2
  sub(/ns.mnt$/, "mountinfo", table)
  while ((getline <table) > 0) if ($4 != "/" && !seen[$3 $4]++) {
    sub(/\/\/deleted$/, "", $4)
    for (i = 1; i <= n; i++) if (device[i] == $3 && index($4, root[i] "/") == 1) print point[i] substr($4, length(root[i]) + 1)
  }
  close(table)
}'
