# Prints a digest that changes with a file's content, but from which only somebody with an account on the host could guess it.
# The key is the machine id, which systemd means for such digests [machine-id(5)]. A host without one reports when the file last changed.
[ -f "$1" ] || { echo none; exit; }
[ -r "$1" ] || exit 3
read -r key 2>/dev/null </etc/machine-id
if [ "${#key}" -ge 32 ]; then echo "runbook seal $key $1" && cat -- "$1"; else stat -L -c '%i %z' -- "$1"; fi | sha256sum
