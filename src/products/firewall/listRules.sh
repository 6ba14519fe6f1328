# Prints the firewall rules that can drop incoming packets and, if there are any, the host's IP addresses and default route.
# Skips the NAT tables, which can be very large. `$iptables` may be `ip6tables`.
# firewalld on Debian 13 comes without `nft`, so its own Python module reads the rules there.
iptables=$1
PATH=$PATH:/usr/sbin:/sbin
filters=
if command -v "$iptables-save" >/dev/null; then
  saved=$("$iptables-save") || exit
  case $saved in *':INPUT DROP'* | *'-A INPUT'*) filters=$(printf '%s\n' "$saved" | sed -n '/^[*]filter/,/^COMMIT/p') ;; esac
fi
if ! command -v nft >/dev/null && command -v firewall-cmd >/dev/null; then
  nft() { /usr/bin/python3 -c 'import sys, nftables
library = nftables.Nftables()
library.set_json_output("-j" in sys.argv)
print(library.cmd(" ".join(word for word in sys.argv[1:] if word != "-j"))[1].strip())' "$@"; }
fi
if command -v nft >/dev/null; then
  filters=$filters$(nft list tables 2>/dev/null | while read -r word family name; do
    case $family:$name in (ip*:nat | ip*:mangle | ip*:raw) continue ;; esac
    table=$(nft -j list table "$family" "$name")
    case $table in (*'"input"'*) printf '\n%s' "$table" ;; esac
  done)
fi
if [ -n "$filters" ]; then
  ip -o address 2>/dev/null; ip route show default 2>/dev/null
  printf '%s\n' "$filters"
fi
echo end
