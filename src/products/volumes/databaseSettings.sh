# `setting NAME…` prints the first of these variables that is set, or else the content of the file in its NAME_FILE.
set -e
setting() {
  for variable; do
    eval "value=\${$variable:-} file=\${${variable}_FILE:-}"
    [ -n "$value" ] || [ -z "$file" ] || value=$(cat "$file")
    [ -z "$value" ] || break
  done
  printf %s "$value"
}
sum() { awk '{ total += $1 } END { printf "%.0f\n", total }'; }
