# `send_requests` carries out the lines of its input, and exits if one fails: `update NAME VERSION SPEC`, `create NAME - SPEC`,
# `remove NAME`, `say TEXT`, and `await NAME` for the end of an update, five minutes at most.
# Docker's client is no way to send a spec: it would sort the constraints, and so make them differ from the Compose file.
. ./api.sh
outdated_code=@OUTDATED_CODE@
post_spec() {
  answer=$(printf %s "$spec" | api --header 'Content-Type: application/json' --data-binary @- "http://localhost/services/$1") || return
  case $answer in '{"message"'*) echo "Error response from daemon: $name: $answer" >&2 ;; *) return 0 ;; esac
  case $answer in *'@UPDATE_CONFLICT@'*) return $outdated_code ;; *) return 1 ;; esac
}
is_updating() { api --fail "http://localhost/services/$name" | grep -qE '"UpdateStatus":[{]"State":"(updating|rollback_started)"'; }
send_requests() {
  deadline=
  while read -r verb name version spec; do
    case $verb in
    update) post_spec "$name/update?version=$version" ;;
    create) post_spec create ;;
    remove) docker service rm "$name" ;;
    say) echo "$name $version $spec" ;;
    await)
      [ -n "$deadline" ] || { deadline=$(($(date +%s) + 300)) && let_update_begin; }
      while is_updating && [ "$(date +%s)" -lt $deadline ]; do sleep 1; done ;;
    esac || exit
  done
}
