# Functions that run commands in `$container`.
# `print_dump COMMAND` fails unless the command has ended well and all its output has come. Once an `exec` has ended, the
# engine waits only two seconds for a slow reader (moby's daemon/monitor.go). So a mark and padding follow the output.
# `has_enough DUMP COUNT NUMBER UNIT` sets `$found` to the count, or without COUNT to the size of a dump, and compares that with the
# backup's NUMBER. A busy database changes between its count and its dump, so only a loss of half fails.
. ./volumes.sh
run_user='@RUN_USER_COMMAND@'
dump_end=runbook-dump-ends-here-5b1f0c7e
inspect() { docker inspect --format "$1" "$container"; }
read_health() { inspect '{{with index .State "Health"}}{{.Status}}{{end}}'; }
use_container() { container=$1 && CONTAINER_ARGUMENTS=$(inspect '{{range .Args}}{{println .}}{{end}}') && export CONTAINER_ARGUMENTS; }
find_container() {
  use_container "$(docker ps --quiet --filter "volume=$1" --filter "label=@SERVICE_LABEL@=$2" | head -n 1)" 2>/dev/null
  [ -n "$container" ] || fail "no task of service $2 runs with volume $1 on this host"
}
run_inside() { docker exec --interactive --env CONTAINER_ARGUMENTS "$container" sh -c "$run_user" sh "$1"; }
print_dump() {
  {
    seen=$({
      docker exec --env CONTAINER_ARGUMENTS "$container" sh -c "$run_user"' && printf "\n%s\n%1048576s" "$2" "" || echo "the dump command ended with $?" >&2' sh "$1" "$dump_end" |
        { sed "/^$dump_end\$/Q7"; code=$?; echo $code >&4; [ $code != 7 ] || cat >/dev/null; } | head -c -1 >&3
    } 4>&1)
  } 3>&1
  [ "$seen" = 7 ]
}
count_rows() {
  rows=$(run_inside "$1" </dev/null | tr -d ' \t\r\n')
  case $rows in '' | *[!0-9]*) echo "runbook: the count command has printed no number, which counts as 0" >&2; rows=0 ;; esac
}
note_count() { ! find_volume "$1" || [ ! -e "$mark" ] || chmod "$2" "$mark"; }
has_enough() {
  if [ -n "$2" ]; then count_rows "$2" && found="$rows $4"; else rows=$(print_dump "$1" | wc -c) found="$rows bytes when dumped"; fi
  [ $((rows * 2)) -ge "$3" ]
}
