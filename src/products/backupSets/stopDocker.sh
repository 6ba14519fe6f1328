# Stops Docker until the script exits.
# It also stops docker.socket, through which systemd would start Docker again at the next request.
# Docker's unit allows three starts in a minute, and `reset-failed` clears that count.
sockets=
systemctl is-active --quiet docker.socket && sockets=docker.socket
back() { systemctl reset-failed $sockets docker 2>/dev/null; systemctl start $sockets docker; }
trap 'back' EXIT
trap 'exit 143' TERM INT HUP
systemctl stop $sockets docker || exit
