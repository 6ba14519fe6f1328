# Runs beside a copy or dump while its application is stopped. Every two seconds, it tells the controller whether that script still works.
# The controller keeps the time limit (run/stall.ts). When it hangs up, the script's processes are ended here.
# `$errors` is the file with restic's errors, if the script runs restic.
# The fields of a process's files: https://man7.org/linux/man-pages/man5/proc.5.html
script=$1 errors=$2
ids=$(sed 's/.*) . \([0-9]* [0-9]*\) .*/\1/' "/proc/$script/stat") || exit
parent=${ids% *} group=${ids#* }
# Work is measured in bytes, and a hundredth of a second on a processor counts as 10,000. A database is never quite idle:
# PostgreSQL reads 190 kB for each health check, so a database's bytes count a tenth.
least_work=20000 least_database_work=150000
list_processes() { grep -ls -e "$2" /proc/[0-9]*/"$1" | sed "s|/$1\$||"; }
read_files() { for process in $2; do for file in $1; do echo "$process/$file"; done; done | xargs -r grep -ahs ''; }
# Of restic, only what it writes counts: it reads a pack again for each attempt to send it, and its status lines tell of new data.
# Whatever Docker's client passes on is a sign of life from a dump. What it reads is not: it looks up its processor limit every minute.
measure_work() {
  read_files 'stat io' "$1" | awk -v weight="$2" '
    /^[0-9]+ \(/ { name = $2; sub(/.*\) /, ""); if (name != "(restic)") work += ($12 + $13 + $14 + $15) * 10000 }
    /^wchar:/ { work += $2 * (name == "(docker)" ? 10000 : weight) }
    /^(rchar|read_bytes):/ && name != "(restic)" { work += $2 * weight }
    END { printf "%.0f", work }'
}
# Prints the processes of the container in which `docker exec` runs. If nobody takes the dump, it is not that container that it waits for.
list_awaited_processes() {
  ! read_files wchan "$1" | grep -q pipe_write || return
  container=$(read_files cmdline "$1" | tr '\0' ' ' | sed -n 's/^docker exec .* CONTAINER_ARGUMENTS \([0-9a-f]\{12,\}\) .*/\1/p' | head -n 1)
  [ -z "$container" ] || list_processes cgroup "$container"
}
trap '' PIPE
work=0 database_work=0 error='' has_database_worked='' distrusted_looks=0 awaited=''
while sleep 2; do
  last_work=$work last_database_work=$database_work last_error=$error had_database_worked=$has_database_worked
  processes=$(list_processes stat ") . [0-9]* $group ")
  # A health check's own process is gone by the next look, so only a process that was there at the last one counts.
  last_awaited=$awaited awaited=$(list_awaited_processes "$processes")
  lasting=$(printf '%s\n' "$awaited" | grep -xF -e "$last_awaited")
  work=$(measure_work "$processes" 1) database_work=$(measure_work "$lasting" 0.1)
  error=$(grep -sF 'returned error, retrying' "$errors" | tail -n 1)
  message='' has_database_worked=''
  [ $((database_work - last_database_work)) -lt $least_database_work ] || has_database_worked=yes
  if [ "${error:-$last_error}" != "$last_error" ]; then
    message="@STORE_ERROR_PREFIX@${error%% returned error*}: ${error#*retrying after *: }"
    # An upload that fails again is no work. One that goes on for this long is.
    distrusted_looks=10
  elif [ "$had_database_worked$has_database_worked" = yesyes ]; then
    message='@WORKING_LINE@'
  elif [ $((work - last_work)) -ge $least_work ]; then
    [ $((distrusted_looks -= 1)) -ge 0 ] || message='@WORKING_LINE@'
  fi
  [ -e "/proc/$script" ] || exit 0
  printf '%s\n' "$message" >&2 || break
done
# The group is the script's own if the script leads it, or the `timeout` that has started the script.
[ "$group" = "$script" ] || [ "$group" = "$parent" ] || exit 0
kill -TERM "-$group" && sleep 10 && kill -KILL "-$group"
