# Writes a line `KIND NAME ANSWER` with the engine's answer for each further argument `KIND NAME`. A service names its networks
# by id, so the last line has all networks, also `host` and `bridge` with the ids that the swarm has for them.
file=$1; shift
. ../stacks/api.sh
umask 077
{
  for object; do
    answer=$(api "http://localhost/${object%% *}s/${object#* }") && printf '%s %s\n' "$object" "$answer" || exit
  done
  networks=$(api --fail http://localhost/networks) && host=$(api 'http://localhost/networks/host?scope=swarm') &&
    bridge=$(api 'http://localhost/networks/bridge?scope=swarm') && printf 'all networks [%s,%s,%s]\n' "$networks" "$host" "$bridge"
} >"$file"
