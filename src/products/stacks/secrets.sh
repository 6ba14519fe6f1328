# A swarm never gives a secret back. So each has a label with a random salt and the digest of salt and content, and the
# manager compares it. `list_secrets STACK` prints `NAME ID same|other`, where the content is in `$SECRET_ID`.
# The salt of an exact copy of a file begins with `x`. Earlier versions dropped a file's final line break, and their secrets stay.
sign() { printf '%s:' "$1"; { printf %s "$1"; printenv "SECRET_$2"; } | sha256sum | cut -c -64; }
sign_trimmed() (
  text=$(printenv "SECRET_$2") && export "SECRET_$2=${text%"$(printf '\r')"}"
  case $1 in x*) ;; *) sign "$@" ;; esac
)
list_secrets() {
  listed=$(list_specs secret "@STACK_LABEL@=$1") || return
  printf '%s\n' "$listed" | sed -n 's/^{"Name":"\([^"]*\)".*"runbook.check":"\([^"]*\)".*"runbook.id":"\([^"]*\)".*/\1 \3 \2/p' | while read -r name id check; do
    if [ "$check" = "$(sign "${check%:*}" "$id")" ] || [ "$check" = "$(sign_trimmed "${check%:*}" "$id")" ]
    then echo "$name $id same"; else echo "$name $id other"; fi
  done
}
