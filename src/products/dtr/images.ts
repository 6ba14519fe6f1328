import { parseJson, requireStringArg } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { Json } from '../../plan/step.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { buildCurlLoginFromArgs } from './facts.ts'
import { adminQueryArgs, type DtrTopology } from './queries.ts'
import { LOG_IN_TO_LOCAL_REPLICA } from './scripts.ts'

/** Shell code that sets `$names` to DTR's first `$most` repositories. It needs `$port`, and the login in `$config`. */
export const LIST_REPOSITORIES = `list=$(printf '%s\\n' "$config" | curl -sS -k -f --max-time 10 --config - "https://127.0.0.1:$port/api/v0/repositories?pageSize=$most") || exit
names=$(printf '%s' "$list" | tr -d '\\n' | tr '{' '\\n' | sed -n 's/.*"namespace" *: *"\\([^"]*\\)".*/\\1 &/p' | sed -n 's/^\\([^ ]*\\) .*"name" *: *"\\([^"]*\\)".*/\\1\\/\\2/p' | head -n "$most")`

/** Tags tried per repository. A push that is cut can leave a tag that is listed, but whose manifest answers 404 or 500. */
const TRIED_TAGS = 5

/**
 * Checks that the blobs of one tag per repository exist, without downloading them. It takes the first tag that has a manifest.
 * Arguments: REGISTRY PORT LIMIT; stdin: curl config with the login. Prints `"name:tag":BOOLEAN` lines, then `end`.
 */
export const checkImagesScript = `set -u
registry=$1 port=$2 most=$3
config=$(cat)
look() (
${LOG_IN_TO_LOCAL_REPLICA}
tags=$(as -f "$url/v2/$repository/tags/list") || exit
tags=$(printf '%s' "$tags" | tr -d '\\n" ' | sed -n 's/.*tags:\\[\\([^]]*\\)\\].*/\\1/p' | tr , '\\n' | head -n ${TRIED_TAGS})
[ -n "$tags" ] || exit 0
manifest() {
  said=$(as -w '\\n%{http_code}' -H "$accept" "$url/v2/$repository/manifests/$1") || exit
  code=\${said##*
}
  case $code in
    200) whole=true failure= ;;
    404) whole=false said= ;;
    *) whole=false said= failure="status $code for the manifest of $repository:$tag" ;;
  esac
}
failure=
for tag in $tags; do manifest "$tag"; ! "$whole" || break; done
"$whole" || tag=$(printf '%s\\n' "$tags" | head -n 1)
image=$(printf '%s' "$said" | first_of)
[ -z "$image" ] || manifest "$image"
[ -z "$failure" ] || { echo "$failure" >&2; exit 22; }
for blob in $(printf '%s' "$said" | grep -o 'sha256:[0-9a-f]\\{64\\}' | sort -u); do
  code=$(as -L -I -o /dev/null -w '%{http_code}' "$url/v2/$repository/blobs/$blob") || exit
  case $code in 200) ;; 404) whole=false ;; *) echo "status $code" >&2; exit 22 ;; esac
done
printf '"%s:%s":%s\\n' "$repository" "$tag" "$whole"
)
${LIST_REPOSITORIES}
for name in $names; do
  printf '%s\\n' "$config" | look "$registry" "$port" "$name" '' || exit
done
echo end`

/** Number of DTR repositories whose images are checked. Each check takes a second or two. */
const SAMPLED_REPOSITORIES = 3

export const imageIntegrityFact: Fact<{
  readonly images: { readonly [tag: string]: Json }
  readonly whole?: boolean
}> = {
  name: 'dtr.images',
  about:
    "Whether images of a few repositories are complete in the registry's storage, args {registry, port, username, password}: null if nothing listens, else {images: {'repository:tag': true | false}, whole}. whole: there is such an image, and all are complete.",
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['sh', '-c', checkImagesScript, 'runbook-dtr-images'],
      ...[requireStringArg(args, 'registry'), requireStringArg(args, 'port'), String(SAMPLED_REPOSITORIES)],
    ],
    stdin: buildCurlLoginFromArgs(args),
  }),
  parse(exit) {
    if (exit.code === 7) return null
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    if (exit.code !== 0 || lines.pop() !== 'end') return undefined
    const parsed = parseJson(`{${lines.join(',')}}`)
    if (!isObject(parsed)) return undefined
    return { images: parsed, whole: lines.length > 0 && !Object.values(parsed).includes(false) }
  },
}

export function imageIntegrityQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  const registry = new URL(dtrTopology.dtr.externalUrl).host
  return factQuery(imageIntegrityFact, replica.host, { ...adminQueryArgs(dtrTopology, replica), registry })
}
