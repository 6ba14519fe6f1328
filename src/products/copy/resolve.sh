# `resolve NAME…` prints the addresses of names, without those of loopback. Addresses and ranges are printed as they are.
resolve() {
  for name; do
    case $name in
    */* | *:*) echo "$name" ;;
    *[!0-9.]*) timeout 5 getent ahosts "$name" | awk '$1 !~ /^(127\.|::1$)/ { print $1 }' | sort -u ;;
    *) echo "$name" ;;
    esac
  done
}
