import { embedScript } from '../../embed/script.ts'
import type { Finding } from '../../findings/finding.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { registryMemberQuery } from './facts.ts'
import { hasPlaybookRegistryQuery } from './formerMembers.ts'
import { loadedCopyPath, registryPaths, REGISTRY_UNIT } from './paths.ts'

/** Time limit of the collector's dry run. It ends before the limit of a query, so that nothing goes on running on the host. */
const DRY_RUN_SECONDS = 25
/** Number of digests that a plan or a run names. */
const MAX_LISTED_BLOBS = 20

const CONFIG = loadedCopyPath(registryPaths.config)
const AS_REGISTRY_USER = `systemd-run --quiet --wait --pipe --uid="$1" --gid="$1" --property=EnvironmentFile=${registryPaths.secrets}`

const SUMMARIZE = embedScript('products/registry/garbage.sh', { MAX_LISTED_BLOBS })

const buildScript = (command: string, verb: string): string => `set -u
${SUMMARIZE}
{ ${command} 2>&1; printf '\\nexit %s\\n' "$?"; } | summarize '${verb}'`

/**
 * Script that runs the registry's garbage collection as the user id $1. It does not delete untagged manifests.
 * The parts of a multi-platform image have no tags of their own, and registry 2.x would delete them too.
 */
export const collectScript = buildScript(
  `${AS_REGISTRY_USER} docker-registry garbage-collect ${CONFIG}`,
  'deleted',
)

/** Runs garbage collection in a container. Arguments: the complete `docker run` command. */
export const collectInContainerScript = buildScript('"$@"', 'deleted')

const dryRunScript = buildScript(
  `${AS_REGISTRY_USER} --collect --property=RuntimeMaxSec=${DRY_RUN_SECONDS} docker-registry garbage-collect --dry-run ${CONFIG}`,
  'would delete',
)

/**
 * A query creates no container and starts no engine, so the dry run uses the registry's running container. The first
 * process in there is the registry's program, whatever the image calls it.
 */
const dryRunInContainerScript = `[ -e ${CONFIG} ] || exit 1
${buildScript(`docker exec ${REGISTRY_UNIT} timeout ${DRY_RUN_SECONDS} /proc/1/exe garbage-collect --dry-run ${CONFIG}`, 'would delete')}`

type Garbage = { readonly going: number; readonly all: number; readonly digests: readonly string[] }

export const garbageFact: Fact<Garbage> = {
  name: 'registry.garbage',
  subject: (_, host) => `the garbage of the registry on ${host}`,
  about: `What the registry's \`garbage-collect --dry-run\` finds within ${DRY_RUN_SECONDS} s, args {uid, inContainer}: {going, all, digests}. It would delete \`going\` of \`all\` blobs; digests: the first ${MAX_LISTED_BLOBS}.`,
  scope: 'cluster',
  volatile: true,
  probe(args) {
    const script = getProperty(args, 'inContainer') === true ? dryRunInContainerScript : dryRunScript
    return { argv: ['sh', '-c', script, 'runbook-registry-garbage', requireStringArg(args, 'uid')] }
  },
  parse({ code, stdout }) {
    const [, going, all] = /^would delete (\d+) of (\d+) blobs/.exec(stdout) ?? []
    if (code !== 0 || going === undefined) return undefined
    return { going: Number(going), all: Number(all), digests: stdout.match(/^\w+:[0-9a-f]+$/gm) ?? [] }
  },
}

export function listGarbageQueries({ registry }: Topology) {
  const [host] = registry?.hosts ?? []
  if (registry === undefined || host === undefined) return []
  const inContainer = registry.image !== undefined
  return [factQuery(garbageFact, host, { uid: String(registry.uid), inContainer })]
}

/** True if no member has this playbook's registry, and no other registry serves there. */
function isRegistryRemoved(topology: Topology, facts: Facts): boolean {
  const { registry } = topology
  return !!registry?.hosts.every(
    host =>
      lookUpAnswer(hasPlaybookRegistryQuery(topology, host), facts) === false &&
      lookUpAnswer(registryMemberQuery(registry, host), facts)?.serves !== true,
  )
}

/** Says what a garbage collection would delete now, or that this is unknown. */
export function reportGarbage(topology: Topology, facts: Facts): readonly Finding[] {
  return listGarbageQueries(topology).map((query): Finding => {
    const place = { path: ['registry'], host: query.host }
    const garbage = lookUpAnswer(query, facts)
    // The collection would start the registry, and so take a reset back.
    if (isRegistryRemoved(topology, facts)) {
      const message = 'no member has the registry, so nothing can be collected'
      const help = '`runbook status FILE` says what to do'
      return { ...place, code: 'RB1064', severity: 'error', message, help }
    }
    const { registry } = topology
    const wiped = registry?.hosts.find(
      host => lookUpAnswer(registryMemberQuery(registry, host), facts) === null,
    )
    if (wiped !== undefined) {
      const message = `${wiped} has no registry, so the run will fail before it changes anything`
      const help = `set ${wiped} up with \`runbook apply FILE\` first`
      return { ...place, host: wiped, code: 'RB1064', severity: 'warning', message, help }
    }
    if (!garbage) {
      const message = `runbook cannot tell what will be deleted: the collector's dry run failed, or took more than ${DRY_RUN_SECONDS} s`
      const help = 'the run says what it has deleted'
      return { ...place, code: 'RB1064', severity: 'warning', message, help }
    }
    const { going, all, digests } = garbage
    const more = going > digests.length ? `, and ${going - digests.length} more` : ''
    const list = going === 0 ? '' : `: ${digests.map(digest => digest.slice(0, 19)).join(', ')}${more}`
    const message = `as of now, ${going} of ${all} blobs belong to no image and would be deleted${list}`
    return { ...place, code: 'RB1063', severity: 'note', message }
  })
}
