# Removes a service's loader, and that loader's network, which is in use until the swarm has told the task to end.
name=$1
. ../stacks/api.sh
. ./loaderName.sh
loader=$(name_loader)
api --output /dev/null --request DELETE "http://localhost/services/$loader" || exit
for _ in $(seq 60); do
  case $(api --output /dev/null --write-out '%{http_code}' --request DELETE "http://localhost/networks/$loader") in 404) exit 0 ;; esac
  sleep 1
done
echo "runbook: network $loader cannot be removed" >&2
exit 1
