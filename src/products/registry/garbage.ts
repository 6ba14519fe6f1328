import { embedScript } from '../../embed/script.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { registryMemberQuery } from './facts.ts'
import { hasPlaybookRegistryQuery } from './formerMembers.ts'
import { loadedCopyPath, registryPaths, REGISTRY_UNIT } from './paths.ts'

/**
 * Timeout for the dry run of the garbage collection. It is shorter than the timeout of the query that starts the dry run, so that
 * no process is left running on the host.
 */
const DRY_RUN_SECONDS = 25
/** Maximum number of blob digests to show in the output of a garbage collection or of its plan. */
const MAX_LISTED_BLOBS = 20

const CONFIG = loadedCopyPath(registryPaths.config)
const AS_REGISTRY_USER = `systemd-run --quiet --wait --pipe --uid="$1" --gid="$1" --property=EnvironmentFile=${registryPaths.secrets}`

const SUMMARIZE = embedScript('products/registry/garbage.sh', { MAX_LISTED_BLOBS })

const buildScript = (command: string, verb: string): string => `set -u
${SUMMARIZE}
{ ${command} 2>&1; printf '\\nexit %s\\n' "$?"; } | summarize '${verb}'`

export const DELETE_UNTAGGED = '--delete-untagged'
/** The arguments of `registry garbage-collect`. The calling script gets `--delete-untagged` as its optional second argument. */
const COLLECTOR_ARGS = `\${2:+"$2"} ${CONFIG}`

/** Script that runs the registry's garbage collection as the user id $1. */
export const collectScript = buildScript(
  `${AS_REGISTRY_USER} docker-registry garbage-collect ${COLLECTOR_ARGS}`,
  'deleted',
)

/** Runs garbage collection in a container. Arguments: the complete `docker run` command. */
export const collectInContainerScript = buildScript('"$@"', 'deleted')

const dryRunScript = buildScript(
  `${AS_REGISTRY_USER} --collect --property=RuntimeMaxSec=${DRY_RUN_SECONDS} docker-registry garbage-collect --dry-run ${COLLECTOR_ARGS}`,
  'would delete',
)

/**
 * A read-only query must not create a container or start Docker, so the dry run executes inside the running registry container.
 * It calls `/proc/1/exe`, which is the registry binary regardless of its path in the image.
 */
const dryRunInContainerScript = `[ -e ${CONFIG} ] || exit 1
${buildScript(`docker exec ${REGISTRY_UNIT} timeout ${DRY_RUN_SECONDS} /proc/1/exe garbage-collect --dry-run ${COLLECTOR_ARGS}`, 'would delete')}`

type Garbage = {
  readonly going: number
  readonly all: number
  readonly digests: readonly string[]
  readonly manifests?: number
}

export const garbageFact: Fact<Garbage> = {
  name: 'registry.garbage',
  subject: (_, host) => `the garbage collector's dry run on ${host}`,
  about: `What the registry's \`garbage-collect --dry-run\` finds within ${DRY_RUN_SECONDS} s, args {uid, inContainer, untagged}: {going, all, digests, manifests}. going: the number of blobs that a real run would delete. all: the number of all blobs. digests: the first ${MAX_LISTED_BLOBS} digests. manifests: the number of untagged manifests that \`untagged\` would also delete.`,
  scope: 'cluster',
  volatile: true,
  probe(args) {
    const script = getProperty(args, 'inContainer') === true ? dryRunInContainerScript : dryRunScript
    const options = getProperty(args, 'untagged') === true ? [DELETE_UNTAGGED] : []
    return {
      argv: ['sh', '-c', script, 'runbook-registry-garbage', requireStringArg(args, 'uid'), ...options],
    }
  },
  parse({ code, stdout }) {
    const [, going, all] = /^would delete (\d+) of (\d+) blobs/.exec(stdout) ?? []
    if (code !== 0 || going === undefined) return undefined
    const digests = stdout.match(/^\w+:[0-9a-f]+$/gm) ?? []
    const manifests = Number(/^would delete (\d+) manifests/m.exec(stdout)?.[1] ?? 0)
    return { going: Number(going), all: Number(all), digests, manifests }
  },
}

/** @param untagged true if untagged manifests count as garbage */
export function listGarbageQueries({ registry }: Topology, untagged: boolean) {
  const [host] = registry?.hosts ?? []
  if (registry === undefined || host === undefined) return []
  const inContainer = registry.image !== undefined
  return [
    factQuery(garbageFact, host, { uid: String(registry.uid), inContainer, ...(untagged && { untagged }) }),
  ]
}

/**
 * Returns the registry's version if it is too old (before 3) to delete untagged manifests safely.
 * Such a version mistakes the per-platform manifests of a multi-platform image for garbage.
 * Both the installed version and the playbook's version are checked.
 */
function findOldCollector({ registry }: Topology, facts: Facts): string | undefined {
  const [host] = registry?.hosts ?? []
  if (registry === undefined || host === undefined) return undefined
  const installed = lookUpAnswer(registryMemberQuery(registry, host), facts)?.version ?? registry.version
  return [installed, registry.version].find(version => !isVersionAtLeast(version, '3'))
}

/**
 * Returns the query for a second dry run, which finds out how much more `--untagged` would delete. It is skipped if the first dry
 * run gave no answer, as happens with a very large storage.
 */
export function listUntaggedQueries(topology: Topology, facts: Facts) {
  const isAnswered = listGarbageQueries(topology, false).every(query => lookUpAnswer(query, facts))
  return isAnswered && findOldCollector(topology, facts) === undefined
    ? listGarbageQueries(topology, true)
    : []
}

/** Reports how many manifests and blobs a garbage collection keeps because `--untagged` was not given. */
export function reportKeptManifests(topology: Topology, facts: Facts): readonly Finding[] {
  const [garbage] = listGarbageQueries(topology, false).map(query => lookUpAnswer(query, facts))
  const [withUntagged] = listUntaggedQueries(topology, facts).map(query => lookUpAnswer(query, facts))
  if (!garbage || !withUntagged?.manifests) return []
  const message = `${withUntagged.manifests} untagged manifests and their ${withUntagged.going - garbage.going} blobs are kept; --untagged would delete them`
  const help = 'use --untagged only if nothing pulls these images by digest any more'
  return [createFinding('RB1065', ['registry'], message, help)]
}

/**
 * Checks the `--untagged` flag. It is an error before registry 3, where it would break multi-platform images. On later versions,
 * a warning says how many manifests will be deleted.
 */
export function checkUntaggedDeletion(topology: Topology, facts: Facts): readonly Finding[] {
  const oldVersion = findOldCollector(topology, facts)
  if (oldVersion !== undefined) {
    const message = `--untagged needs registry 3, since ${oldVersion} would also delete the parts of tagged multi-platform images`
    const help = 'collect without --untagged, or upgrade the registry first'
    return [createFinding('RB1066', ['registry', 'version'], message, help)]
  }
  const [garbage] = listGarbageQueries(topology, true).map(query => lookUpAnswer(query, facts))
  if (garbage?.manifests === 0) return []
  const message = `${garbage?.manifests ?? 'all'} manifests without a tag will be deleted, and can no longer be pulled by digest`
  const help = 'first tag every image that a service runs, or that a rollback needs'
  return [createFinding('RB1067', ['registry'], message, help)]
}

/**
 * Lists the registry hosts that are not set up yet, even if they have the registry package.
 * A host that serves a registry from another source is not listed.
 */
export function listMembersNotSetUp(topology: Topology, facts: Facts): readonly HostName[] {
  const { registry } = topology
  if (!registry) return []
  return registry.hosts.filter(
    host =>
      lookUpAnswer(hasPlaybookRegistryQuery(topology, host), facts) === false &&
      lookUpAnswer(registryMemberQuery(registry, host), facts)?.serves !== true,
  )
}

function isRegistryRemoved(topology: Topology, facts: Facts): boolean {
  return listMembersNotSetUp(topology, facts).length === topology.registry?.hosts.length
}

/** Says what a garbage collection would delete now, or that this is unknown. */
export function reportGarbage(topology: Topology, facts: Facts, untagged: boolean): readonly Finding[] {
  return listGarbageQueries(topology, untagged).map((query): Finding => {
    const place = { path: ['registry'], host: query.host }
    const garbage = lookUpAnswer(query, facts)
    // The registry may have been removed by `runbook reset`. A garbage collection would start the registry again, so refuse.
    if (isRegistryRemoved(topology, facts)) {
      const message = 'no host has the registry installed, so there is no garbage to collect'
      const help = '`runbook status FILE` shows what to do'
      return { ...place, code: 'RB1064', severity: 'error', message, help }
    }
    const { registry } = topology
    const notSetUp = listMembersNotSetUp(topology, facts)
    const wiped = registry?.hosts.find(
      host => notSetUp.includes(host) || lookUpAnswer(registryMemberQuery(registry, host), facts) === null,
    )
    if (wiped !== undefined) {
      const message = `${wiped} has no registry, so the run will fail before it changes anything`
      const help = `set ${wiped} up with \`runbook apply FILE\` first`
      return { ...place, host: wiped, code: 'RB1064', severity: 'warning', message, help }
    }
    if (!garbage) {
      const message = `runbook cannot tell what will be deleted: the collector's dry run failed, or took more than ${DRY_RUN_SECONDS} s`
      const help = 'the run will report what it deleted'
      return { ...place, code: 'RB1064', severity: 'warning', message, help }
    }
    const { going, all, digests } = garbage
    const more = going > digests.length ? `, and ${going - digests.length} more` : ''
    const list = going === 0 ? '' : `: ${digests.map(digest => digest.slice(0, 19)).join(', ')}${more}`
    const message = `as of now, ${going} of ${all} blobs belong to no ${untagged ? 'tagged ' : ''}image and would be deleted${list}`
    return { ...place, code: 'RB1063', severity: 'note', message }
  })
}
