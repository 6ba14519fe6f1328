# The files with a server's settings lie in its volume, and in no dump. So they travel in the inventory, in these lines:
# `folder OWNER MODE` for the volume, `version NUMBER` of the server, and `file PATH BASE64` for each file.
# shellcheck disable=SC2154
. ./inventory.sh
read_version() { [ -z "$1" ] || find "$data" -maxdepth 3 -name "$1" -type f -exec cat {} + | sort -un | tail -n 1; }
# `select_named_files` prints tests for `find` that add the files which the settings name. A server does not start without them.
select_named_files() {
  user_list='(^|[[:space:],])@[^[:space:],]+'
  file_setting='^[[:space:]]*(include|include_if_exists|(hba|ident|ssl_[a-z_]+)_file|krb_server_keyfile)[[:space:]=]+[^[:space:]]+'
  find "$data" -maxdepth 4 -type f -size -512 -name '*.conf' -exec sed 's/#.*//' {} + | LC_ALL=C grep -aoE "$user_list|$file_setting" |
    tr -d "\"'" | LC_ALL=C sed -n 's|.*[[:space:]=@/]||; s/^[A-Za-z_.][A-Za-z0-9_.-]*$/-o -name &/p' | head -n 100
}
# `list_settings TESTS VERSION_FILE` prints these lines for the folder `$data`. TESTS are words for `find`.
list_settings() (
  set -f
  printf 'folder\t%s\t%s\nversion\t%s\n' "$(stat -c %u:%g "$data")" "$(stat -c %a "$data")" "$(read_version "$2")"
  [ -n "$1" ] || exit 0
  tests="$1 $(select_named_files)"
  find "$data" -maxdepth 4 -type f -size -512 ! -path '*[[:cntrl:]]*' \( $tests \) -printf '%P\n' | sort | head -n 100 | while IFS= read -r path; do
    printf 'file\t%s\t%s\n' "$path" "$(base64 -w 0 "$data/$path")"
  done
)
read_setting() { read_inventory "$archive" | LC_ALL=C sed -n "s/^$1\t//p"; }
# `has_settings VERSION_FILE` succeeds if `put_settings` would change no file.
has_settings() {
  [ "$(read_setting version)" = "$(read_version "$1")" ] || return 0
  read_setting file | while IFS=$(printf '\t') read -r path content; do
    [ -f "$data/$path" ] && [ "$(base64 -w 0 "$data/$path")" = "$content" ] || exit 1
  done
}
# `put_settings VERSION_FILE` writes the files into `$data`, while no container runs with it. Another major version might not start with them.
put_settings() {
  [ "$(read_setting version)" = "$(read_version "$1")" ] || return 0
  root=$(readlink -f "$data")
  read_setting file | while IFS=$(printf '\t') read -r path content; do
    file=$(readlink -m "$root/$path")
    case $file in "$root"/*) ;; *) fail "the backup has a settings file whose path is outside its volume" ;; esac
    owned=$file
    while [ ! -e "${owned%/*}" ]; do owned=${owned%/*}; done
    (umask 077 && mkdir -p "${file%/*}" && printf %s "$content" | base64 -d >"$file") && chown -R --reference="${owned%/*}" "$owned" || exit
  done
}
