/** Shell scripts for UCP. Passwords and tokens are passed on stdin, never as arguments, and sent only to 127.0.0.1. */
import { embedScript } from '../../embed/script.ts'

export const LOGIN_REFUSED = 'UCP refused the login of its administrator'

export const LOGIN_ERROR = 'UCP answered the login with HTTP'

const FETCH_TOKEN = embedScript('products/ucp/fetchToken.sh', { LOGIN_REFUSED, LOGIN_ERROR })
export const UCP_LOGIN_SCRIPT = embedScript('products/ucp/logIn.sh', { LOGIN_REFUSED, LOGIN_ERROR })

/**
 * Logs in to UCP with the credentials on stdin, then runs curl with the token. Arguments: PORT CURL-ARGUMENTS…
 * A failed login prints the reason but exits with 0, so that runbook does not try the login again.
 */
export const CURL_AS_ADMIN_SCRIPT = `body=$(cat)
fail_login() { echo "$1"; exit 0; }
${FETCH_TOKEN}
shift
printf 'header = "Authorization: Bearer %s"\\n' "$token" | curl -k --config - "$@"`

const READ_CONFIG = embedScript('products/ucp/readConfig.sh')

/** Prints section $2 of UCP's configuration and the pod range. $1 is the port; stdin has the credentials. */
export const CONFIG_GET = `body=$(cat)
${UCP_LOGIN_SCRIPT}
${READ_CONFIG}
printf '%s\\n' "$all" | awk -v want="[$2]" '{ line = $0; gsub(/[ \\t\\r]/, "", line) } line ~ /^\\[/ { on = (line == want); next } line ~ /^pod_cidr=/ { pods = line } on { print } END { if (pods) print "# " pods; print "# end" }'`

export const CONFIG_SET = embedScript('products/ucp/setConfig.sh', { LOGIN_REFUSED, LOGIN_ERROR })

export const LICENSE_PUT = embedScript('products/ucp/putLicense.sh', { LOGIN_REFUSED, LOGIN_ERROR })

/** Writes stdin to the file $1 in UCP's certificate volume, creating the volume if needed. A replaced file keeps its owner and mode. */
export const CERTIFICATE_PUT = `set -u; umask 077
docker volume create ucp-controller-server-certs >/dev/null || exit
folder=$(docker volume inspect --format '{{.Mountpoint}}' ucp-controller-server-certs) || exit
[ ! -f "$folder/$1" ] || cp -p "$folder/$1" "$folder/.$1.new" || exit
cat > "$folder/.$1.new" && mv -f "$folder/.$1.new" "$folder/$1"`

/** Prints the SHA-256 of ca.pem and cert.pem, and whether key.pem exists. */
export const LIST_CERTIFICATES_SCRIPT = `folder=$(LC_ALL=C docker volume inspect --format '{{.Mountpoint}}' ucp-controller-server-certs) || exit
cd "$folder" || exit
for name in ca.pem cert.pem; do if [ -f "$name" ]; then echo "$name=$(sha256sum < "$name" | cut -d ' ' -f 1)"; fi; done
if [ -s key.pem ]; then echo key.pem=yes; fi
echo end=1`

/** Lets UCP upgrade swarm node $1 by removing the node's upgrade-hold label. Does nothing if the label is already gone. */
export const RELEASE_WORKER_SCRIPT = `labels=$(docker node inspect --format '{{json .Spec.Labels}}' "$1") || exit
case $labels in *'"com.docker.ucp.upgrade-hold"'*) docker node update --label-rm com.docker.ucp.upgrade-hold "$1" ;; esac`

/**
 * Removes UCP's containers and volumes from a host that has left its swarm. Docker may be deleting some of those containers
 * at the same time, so an error from `docker rm` is ignored if no container remains.
 */
export const CLEANUP_SCRIPT = `state=$(docker info --format '{{.Swarm.LocalNodeState}}') || exit
[ "$state" = inactive ] || { echo "this host is still in a swarm ($state)" >&2; exit 1; }
containers() { docker ps --all --quiet --filter 'name=^/?(ucp-|k8s_)'; }
ids=$(containers) || exit
[ -z "$ids" ] || docker rm --force --volumes $ids || { ids=$(containers) && [ -z "$ids" ]; } || exit
names=$(docker volume ls --quiet --filter name=ucp-) || exit
for name in $(printf '%s\\n' "$names" | grep '^ucp-'); do docker volume rm "$name" || exit; done`

/** Counts UCP's running containers, including the installer. */
export const COUNT_RUNNING_SCRIPT = `running=$(docker ps --quiet --filter 'name=^/?ucp(-|$)') || exit
echo "running=$(printf '%s' "$running" | grep -c .)"
echo end=1`

export const COUNT_LEFTOVERS_SCRIPT = `containers=$(docker ps --all --quiet --filter 'name=^/?(ucp-|k8s_)') || exit
volumes=$(docker volume ls --quiet --filter name=ucp-) || exit
echo "containers=$(printf '%s' "$containers" | grep -c .)"
echo "volumes=$(printf '%s\\n' "$volumes" | grep -c '^ucp-')"
echo end=1`

export const READ_LICENSE_SCRIPT = embedScript('products/ucp/readLicense.sh')

export const CONTROLLER_PORTS_SCRIPT = `docker ps --all --no-trunc --filter name=ucp-controller --format '{{.Names}}|{{.Ports}}' || exit
echo end`

/** Shell code that exits if openssl is missing. It also stops openssl from loading the system's CAs, which saves 30 ms. */
export const REQUIRE_OPENSSL = `command -v openssl >/dev/null || { echo 'there is no openssl on this host' >&2; exit 3; }
export SSL_CERT_FILE=/dev/null`

/** Prints the validity and alternative names of the certificate served on port $1. */
export const WEB_CERTIFICATE = `${REQUIRE_OPENSSL}
text=$(openssl s_client -connect "127.0.0.1:$1" </dev/null 2>/dev/null | LC_ALL=C openssl x509 -noout -text 2>/dev/null) || { echo 'no TLS server answers on the port of UCP' >&2; exit 4; }
printf '%s\\n' "$text" | sed -n 's/^ *Not Before *: */notBefore=/p; s/^ *Not After *: */notAfter=/p; /Subject Alternative Name/{n;s/^ */names=/p;}'
echo end=1`

/** Polls the health check of UCP or DTR on port $1. Exits as soon as it succeeds or its HTTP status changes, or after about 5 seconds. */
export const AWAIT_PING_SCRIPT = `command -v curl >/dev/null || exit
for try in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16; do
  sleep 0.3 || exit
  status=$(curl -sk -o /dev/null -w '%{http_code}' --max-time 5 "https://127.0.0.1:$1/_ping")
  [ "$status" != 200 ] && [ "$status" = "\${first=$status}" ] || exit 0
done`
