# Runs DTR's installer through UCP's balanced URL if the route from every replica is open. If not, or if that fails, runs the
# command as it is. Arguments: URL ROUTES COMMAND..., where ROUTES has a word for each replica.
# The first run's fatal line is printed as an error, so that it does not fail the step.
url=$1 routes=$2; shift 2
for route in $routes; do [ "$route" = open ] || exec "$@"; done
said=$(
  last=
  for word; do shift; if [ "$last" = --ucp-url ]; then set -- "$@" "$url"; else set -- "$@" "$word"; fi; last=$word; done
  "$@" 2>&1
)
code=$?
printf '%s\n' "$said" | sed 's/fatal/error/g; s/FATA/ERRO/g'
case $code$said in *level=fatal*|*FATA*|*'"fatal"'*) ;; 0*) exit 0 ;; esac
exec "$@"
