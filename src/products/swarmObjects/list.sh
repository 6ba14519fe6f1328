# Prints the swarm's services, networks and nodes, and then `KIND ID NAME LABELS` for each config and secret.
. ../stacks/api.sh
api http://localhost/services http://localhost/networks http://localhost/nodes || exit
for kind in config secret; do
  docker "$kind" ls --format "$kind {{.ID}} {{.Name}} {{json .Labels}}" || exit
done
