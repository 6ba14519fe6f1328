# Puts a file in place as restic, if it has the expected checksum. restic's own releases are packed with bzip2.
file=$1 sha256=$2
trap 'rm -f "$file" "$file.unpacked"' EXIT
trap 'exit 143' TERM INT HUP
fail() { echo "runbook: $*" >&2; exit 3; }
sum=$(sha256sum <"$file") || exit
[ "${sum%% *}" = "$sha256" ] || fail "the restic binary has the sha256 ${sum%% *}, but backup.restic.program expects $sha256; nothing was installed"
if [ "$(head -c 3 "$file")" = BZh ]; then
  command -v bzip2 >/dev/null || fail 'this host needs bzip2 to unpack the restic binary. Install bzip2, or name an unpacked file'
  bzip2 -dc <"$file" >"$file.unpacked" && mv -f "$file.unpacked" "$file" || exit
fi
chmod 755 "$file" || exit
"$file" version || fail "the restic binary does not run on this host, whose processor is $(uname -m)"
mv -f "$file" @PROGRAM_FOLDER@/restic
