# `name_loader` prints the name of the loader of the service `$name`.
# shellcheck disable=SC2154
name_loader() { echo "runbook-loader-$(echo "$name" | cksum | cut -d ' ' -f 1)"; }
