# Defines `hear INTERFACE SECONDS IP`, which listens for VRRP advertisements of other virtual routers.
# It prints `heard ROUTER-ID ADDRESS…` for each router, and `listened` if it could listen for the whole time.
# An advertisement has an 8-byte header, then the addresses, and in VRRP 2 an 8-byte password.
hear() {
  case $3 in
    *:*) size=16 from="IP6-RECV:112,ipv6-join-group=[ff02::12]:$1" ;;
    *) size=4 from="IP4-RECV:112,ip-add-membership=224.0.0.18:$1" ;;
  esac
  { timeout "$2" socat -u "$from" - 2>/dev/null; [ $? != 124 ] || printf end; } | od -An -v -tu1 | awk -v size="$size" '
    { for (i = 1; i <= NF; i++) byte[n++] = $i }
    END {
      if (n < 3 || byte[n - 3] != 101 || byte[n - 2] != 110 || byte[n - 1] != 100) exit
      for (at = 0; at + 8 <= n - 3; at += 8 + count * size + (byte[at] < 48 ? 8 : 0)) {
        count = byte[at + 3]
        line = "heard " byte[at + 1] " "
        for (i = 0; i < count * size; i++) line = line byte[at + 8 + i] (i % size == size - 1 ? " " : ".")
        print line
      }
      print "listened"
    }' | sort -u
}
