# Arguments: `LOGIN IMAGES` for each batch, where `$LOGIN_N` has login N. The engine asks the registries, for all batches at once.
# An image that no registry gives is `local` if it was built or loaded on this host.
. ./api.sh
. ../docker/localImage.sh
set -f
api http://localhost/_ping >/dev/null || exit
look_up() {
  # shellcheck disable=SC2046 # each URL is a word of its own
  printf 'header = "X-Registry-Auth: %s"\n' "$(printenv "LOGIN_$1" | base64 | tr -d '\n' | tr +/ -_)" |
    api --config - --max-time 20 --write-out '\t' $(printf 'http://localhost/distribution/%s/json ' $2) 2>&1 |
    tr '\n\t' ' \n' | for image in $2; do
    read -r answer || exit
    case $answer in *'"Descriptor"'*) ;; *) ! is_local "$image" || answer=local ;; esac
    printf '%s %.600s\n' "$image" "$answer"
  done
}
while [ $# -gt 0 ]; do
  look_up "$1" "$2" &
  shift 2
done
wait
