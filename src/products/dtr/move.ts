import { requireStringArg } from '../../os/text.ts'
import { factQuery } from '../../plan/fact.ts'
import { quote } from '../../plan/quote.ts'
import type { Command, Json } from '../../plan/step.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { type CopySource, createComparisonFact } from '../storage/copy.ts'
import type { DirectStorage } from '../storage/target.ts'
import { buildCurlLoginFromArgs } from './facts.ts'
import { LIST_REPOSITORIES } from './images.ts'
import { adminQueryArgs, type DtrTopology } from './queries.ts'
import { logInToLocalReplica } from './scripts.ts'

/**
 * Shell code that finds the bucket in DTR's settings, or else the folder that replica `$id` has mounted. It needs `$port`, and
 * reads the login from stdin. Go writes the three characters of HTML as escapes into JSON.
 */
const FIND_DTR_STORAGE = String.raw`IFS= read -r admin || exit
settings=$(printf '%s\n' "$admin" | curl -sS -k -f --max-time 20 --config - "https://127.0.0.1:$port/api/v0/admin/settings/registry") ||
  fail "DTR does not tell its storage settings"
driver=$(printf '%s' "$settings" | tr -d '\n' | sed -nE 's/.*"(s3|azure|gcs|swift|oss)" *: *\{(("([^"\\]|\\.)*"|[^"}])*)\}.*/\2/p')
setting() {
  printf '%s\n' "$driver" | sed -nE 's/.*"'"$1"'" *: *("([^"\\]|\\.)*"|true|false).*/\1/p' |
    sed 's/\\u0026/\&/g; s/\\u003c/</g; s/\\u003e/>/g' | unquote
}
secret() { setting "$1"; }
if [ -n "$driver" ]; then findOldBucket
else
  old=$(docker inspect --format '{{range .Mounts}}{{if eq .Destination "/storage"}}{{.Source}}{{end}}{{end}}' "dtr-registry-$id") || exit
  [ -n "$old" ] || fail "dtr-registry-$id has nothing at /storage"
fi`

/** Returns DTR's storage as the source of a copy, from the arguments of `queryMovedImages`. */
export function getDtrCopySource(args: Json | undefined): CopySource {
  const [id, port] = [requireStringArg(args, 'id'), requireStringArg(args, 'port')]
  const findOld = `id=${quote(id)} port=${quote(port)}\n${FIND_DTR_STORAGE}`
  return { product: 'dtr', findOld, login: buildCurlLoginFromArgs(args) }
}

export const movedImagesFact = createComparisonFact(
  'dtr.moved',
  'target, id, port, username, password',
  getDtrCopySource,
)

export function queryMovedImages(dtrTopology: DtrTopology, replica: ReplicaSpec, target: DirectStorage) {
  const args = { ...adminQueryArgs(dtrTopology, replica), id: replica.id, target: { ...target } }
  return factQuery(movedImagesFact, replica.host, args)
}

/**
 * Waits until the replica on this host refuses to begin an upload. It learns of the read-only mode later than DTR's API reports it.
 * Arguments: REGISTRY PORT; stdin: curl config with the login.
 */
export const awaitRefusalScript = `set -u
registry=$1 port=$2 most=1
config=$(cat)
push() (
${logInToLocalReplica('pull,push')}
as -X POST -d '' -o /dev/null -w '%{http_code}' "$url/v2/$repository/blobs/uploads/"
)
${LIST_REPOSITORIES}
end=$(($(date +%s) + 120))
until status=$(printf '%s\\n' "$config" | push "$registry" "$port" "$names" ''); [ "$status" = 405 ]; do
  [ "$(date +%s)" -lt "$end" ] || { echo "runbook: two minutes after DTR was made read-only, a push to $names gets status \${status:-none} here, not 405" >&2; exit 1; }
  sleep 1
done`

export function buildAwaitRefusalCommand(dtrTopology: DtrTopology, replica: ReplicaSpec): Command {
  const { host } = new URL(dtrTopology.dtr.externalUrl)
  return {
    argv: ['sh', '-c', awaitRefusalScript, 'runbook-dtr-refusing', host, String(replica.httpsPort)],
    stdin: buildCurlLoginFromArgs(adminQueryArgs(dtrTopology, replica)),
  }
}
