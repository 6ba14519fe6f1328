# Defines `encode`, which percent-encodes its argument.
encode() {
  s=$1 out=
  while [ -n "$s" ]; do
    rest=${s#?} c=${s%"${s#?}"} s=$rest
    case $c in [A-Za-z0-9._~-]) out=$out$c ;; *) out=$out$(printf '%%%02X' "'$c") ;; esac
  done
  printf '%s' "$out"
}
