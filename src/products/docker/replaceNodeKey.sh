# Defines the functions that prepare a manager with autolock for `--force-new-cluster` (see nodeKey.ts). Needs `$root`.
# Ends the script if the manager's key file is there and cannot be read.
# shellcheck disable=SC2154
node_key=$root/swarm/certificates/swarm-node.key
[ ! -e "$node_key" ] || cat "$node_key" >/dev/null ||
  { echo "runbook: $node_key cannot be read, so it is unknown whether the swarm has autolock" >&2; exit 1; }
is_node_key_encrypted() { grep -qs ENCRYPTED "$node_key"; }
# Without `--autolock`, that command turns autolock off. Only a file that runbook has decrypted has no `kek-version`,
# so this also knows one that an earlier attempt has left.
autolock_flag() { ! grep -qs '^raft-dek' "$node_key" || grep -q '^kek-version' "$node_key" || echo --autolock; }
# Stdin: the digest of the encrypted file, and the decrypted file in base64.
# A file that Docker has written since then may hold a newer Raft key, without which the swarm's state would be lost.
replace_node_key() {
  read -r digest decrypted
  if [ -z "$decrypted" ]; then
    echo "runbook: the swarm has autolock, and the unlock key does not open $node_key. Is it this swarm's newest key? FIPS mode and --format bash are not supported" >&2; return 1
  elif [ "$(sha256sum <"$node_key")" != "$digest  -" ]; then
    echo "runbook: Docker has just rewritten $node_key. Resume, which reads it again" >&2; return 1
  fi
  (umask 077 && printf '%s\n' "$decrypted" | base64 -d >"$node_key.new") && sync "$node_key.new" && mv "$node_key.new" "$node_key"
}
