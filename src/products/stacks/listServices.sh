# Prints a stack's services, networks, secrets and configs. The further arguments are its secret variables.
# Their values come back, since the services' environments have them anyway.
stack=$1; shift
. ./api.sh
. ./secrets.sh
api "http://localhost/services?$(filter "@STACK_LABEL@=$stack")" http://localhost/networks \
  'http://localhost/networks/host?scope=swarm' 'http://localhost/networks/bridge?scope=swarm' || exit
secrets=$(list_secrets "$stack") && configs=$(list_names config "@STACK_LABEL@=$stack%22%2C%22@OWNER_LABEL@") || exit
echo "$secrets" | sed 's/^./secret &/'
echo "$configs" | sed 's/^./config &/'
for name; do echo "variable $name $(printenv "RUNBOOK_VAR_$name" | base64 | tr -d '\n')"; done
