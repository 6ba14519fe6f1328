# Functions for the records of releases. Each is a config with gzipped text, so every manager and every backup has it.
# `STACK_release_7` is created when release 7 begins, and the same name with `_done`, `_failed` or `_undone` when it ends.
# - `list_records STACK` sets `$configs`, their `$titles` and the `$last` number.
# - `end_release STACK OUTCOME RUN` ends the last release, with standard input as the text. Only its own run undoes a done one.
#   A release whose command has not succeeded (beforeRelease.sh) has deployed nothing, so it can only fail.
list_records() {
  configs=$(api --fail "http://localhost/configs?$(filter "@RELEASE_LABEL@=$1")") || return
  titles=$(printf %s "$configs" | grep -o '"Name":"[^"]*' | cut -d '"' -f 4)
  last=$(echo "$titles" | sed 's/.*_release_//; s/_.*//' | sort -n | tail -n 1)
}
has_record_of_run() { case $configs in *"\"@RUN_LABEL@\":\"$1\""*) ;; *) return 1 ;; esac; }
is_begun_by_run() { printf %s "$configs" | grep -q "_release_$1\",\"Labels\":{[^}]*\"@RUN_LABEL@\":\"$2\""; }
create_record() {
  data=$(gzip | base64 | tr -d '\n') && printf %s "$data" | base64 -d | gzip -t || return
  printf '{"Name":"%s","Labels":{"@STACK_LABEL@":"%s","@RELEASE_LABEL@":"%s","@RUN_LABEL@":"%s"},"Data":"%s"}' "$1_release_$2" "$1" "$1" "$3" "$data" |
    api --fail --header 'Content-Type: application/json' --data-binary @- http://localhost/configs/create >/dev/null
}
is_held_by_command() { [ "$(echo "$titles" | grep -c "_${last}_started")" != "$(echo "$titles" | grep -c "_${last}_ran")" ]; }
end_release() (
  list_records "$1" || { echo "the swarm has not recorded that the release is $2" >&2; exit 0; }
  [ -n "$last" ] || exit 0
  newest=$last
  while [ "$2" != failed ] && is_held_by_command; do last=$((last - 1)); done
  case $2:$(echo "$titles" | sed -n "s/.*_release_${last}_//p") in
  *:*undone* | failed:*done* | failed:*failed* | done:*done*) exit 0 ;;
  undone:*done*) has_record_of_run "$3" && { [ "$last" = "$newest" ] || ! is_begun_by_run "$newest" "$3"; } || exit 0 ;;
  esac
  create_record "$1" "${last}_$2" "$3" || echo "the swarm has not recorded that release $last is $2" >&2
)
