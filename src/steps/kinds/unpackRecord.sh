# Locates the file in which runbook recorded an archive's digest and the files extracted from it.
# shellcheck disable=SC2154
records=$HOME/.runbook/unpacked
[ ! -O /var/lib/runbook ] || records=/var/lib/runbook/unpacked
record=$records/$(printf %s "$path" | sha256sum | cut -c1-32)
files() { tr '\n' '\0' | xargs -0 stat -c '%s %Y %n' --; }
