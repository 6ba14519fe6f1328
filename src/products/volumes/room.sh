# - `claim FOLDER MB [MORE]` prints a line `MB+MORE FREE SPARE DEVICE MOUNT` about the disk on which the folder lies, or will lie.
#   MORE is what an estimate adds. A tenth of a small disk is to spare.
# - `require_room WORK` reads such lines, and fails unless each disk has room for all its claims. Estimates only warn.
claim() (
  folder=$1
  until [ -e "$folder" ]; do folder=$(dirname "$folder"); done
  df -Pk "$folder" | awk -v need="$2" -v more="${3:-0}" -v most=@SPARE_MB@ -v least=128 'NR == 2 {
    spare = int($2 / 10240); spare = spare > most ? most : spare < least ? least : spare
    mount = $6; for (i = 7; i <= NF; i++) mount = mount " " $i
    printf "%.0f+%.0f %.0f %d %s %s\n", need, more, int($4 / 1024), spare, $1 ":" $2, mount
  } END { exit NR < 2 }'
)
require_room() {
  awk -v work="$1" 'NF { split($1, mb, "+"); need[$4] += mb[1]; estimate[$4] += mb[1] + mb[2] }
  NF { free[$4] = $2; spare[$4] = $3; mount[$4] = substr($0, length($1 $2 $3 $4) + 5) } END {
    for (disk in need) if (free[disk] < need[disk] + spare[disk]) {
      printf "runbook: %s needs %.0f MB on %s plus a reserve of %d MB, but %.0f MB are free. Free some space there\n",
        work, need[disk], mount[disk], spare[disk], free[disk] >"/dev/stderr"
      exit 3
    }
    for (disk in need) if (free[disk] < estimate[disk] + spare[disk])
      printf "warning[@MAY_NOT_FIT@] at its earlier size, %s needs %.0f MB on %s plus a reserve of %d MB, but %.0f MB are free. The load continues while there is space\n",
        work, estimate[disk], mount[disk], spare[disk], free[disk] >"/dev/stderr"
  }'
}
