# - `claim FOLDER MB` prints a line `MB FREE SPARE DEVICE MOUNT` about the disk on which the folder lies, or will lie.
#   A tenth of a small disk is to spare.
# - `require_room WORK` reads such lines, and fails unless each disk has room for all its claims.
claim() (
  folder=$1
  until [ -e "$folder" ]; do folder=$(dirname "$folder"); done
  df -Pk "$folder" | awk -v need="$2" -v most=@SPARE_MB@ -v least=128 'NR == 2 {
    spare = int($2 / 10240); spare = spare > most ? most : spare < least ? least : spare
    mount = $6; for (i = 7; i <= NF; i++) mount = mount " " $i
    printf "%.0f %.0f %d %s %s\n", need, int($4 / 1024), spare, $1 ":" $2, mount
  } END { exit NR < 2 }'
)
require_room() {
  awk -v work="$1" 'NF { need[$4] += $1; free[$4] = $2; spare[$4] = $3; mount[$4] = substr($0, length($1 $2 $3 $4) + 5) } END {
    for (disk in need) if (free[disk] < need[disk] + spare[disk]) {
      printf "runbook: %s needs %.0f MB on %s, and %d MB to spare, but %.0f MB are free. Make room there\n",
        work, need[disk], mount[disk], spare[disk], free[disk] >"/dev/stderr"
      exit 3
    }
  }'
}
