# Sets `$root` to the engine's data folder, without asking the engine.
root=$({ cat /etc/docker/daemon.json; systemctl cat docker; } 2>/dev/null |
  sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p; s/^ExecStart=.*--data-root[= ]\([^ ]*\).*/\1/p' | head -n 1)
root=${root:-/var/lib/docker}
