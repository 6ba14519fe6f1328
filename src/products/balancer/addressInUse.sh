# Defines `used IP INTERFACE`, which prints 'yes' if another machine has that IP address, and 'no' if none has.
# It uses an ARP or NDP lookup, which also finds machines that ignore ping. The kernel's cached answer is dropped first, because
# it stays REACHABLE for up to 45 seconds after a machine has given up the address.
used() {
  ip neigh flush to "$1" dev "$2" >/dev/null 2>&1
  bash -c 'echo >"/dev/udp/$0/9"' "$1" 2>/dev/null
  tries=0
  while [ $tries -lt 100 ]; do
    case $(ip -o neigh show to "$1" dev "$2") in
      *REACHABLE*) echo yes; return ;;
      *FAILED*) echo no; return ;;
      *INCOMPLETE*) [ $tries -lt 10 ] || { echo no; return; } ;;
      '') return ;;
    esac
    sleep 0.1; tries=$((tries + 1))
  done
}
