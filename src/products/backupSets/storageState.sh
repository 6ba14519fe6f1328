# Defines `held`, which prints the state of the registry's storage folder $at, or fails if it is unreadable:
# - `none`: it has no images except runbook's test images.
# - `some`: it has users' images.
# - `begun` or `restored`: a restore has started or finished, according to the marker file $mark.
# shellcheck disable=SC2154
any() {
  said=$(LC_ALL=C ls "$at" 2>&1 >/dev/null) || case $said in *'No such file'*) return 0 ;; *) echo "$said" >&2; return 1 ;; esac
  [ ! -e "$at/docker/registry/v2/repositories" ] ||
    find "$at/docker/registry/v2/repositories" -type f -path '*/_manifests/revisions/*' ! -path "*/repositories/${tests:-runbook/check}/*" -print -quit
}
held() {
  image=$(any) || return
  if [ -e "$mark" ] && { [ -n "$image" ] || [ -s "$mark" ]; }; then echo restored
  elif [ -e "$mark.begun" ]; then echo begun
  elif [ -n "$image" ]; then echo some
  else echo none; fi
}
