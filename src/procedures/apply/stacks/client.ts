// What a Compose file means depends on the version of the client that deploys it, and not on the engine's.
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { getOrCompute } from '../../../plan/cached.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import { compareVersions } from '../../../plan/version.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { assumeClient, clientQuery } from '../../../products/docker/client.ts'
import { toClientNumber } from '../../../products/stacks/compose/readStack.ts'
import { readComposeFiles } from '../../../products/stacks/declared.ts'

/** Returns the version of the client that will deploy, if the manager has told. An upgrade of the engine brings a client at least as new. */
function findClientVersion(topology: Topology, facts: Facts, manager: HostName): string | undefined {
  const client = lookUpAnswer(clientQuery(manager), facts)?.version
  const engine = assumeClient(topology.docker)
  const isReplaced =
    client &&
    findOutdatedEngineHosts(topology, facts).includes(manager) &&
    compareVersions(client, engine) < 0
  return isReplaced ? engine : client
}

/** The readings of Compose files are cached by a spec's identity, so equal variants are one object. */
const variants = new WeakMap<StackSpec, Map<string, StackSpec>>()

function withClient(topology: Topology, spec: StackSpec, client: string): StackSpec {
  // Reading a large file takes a second, so the first reading is kept if it assumed the right client.
  const assumed = readComposeFiles(topology, spec)
  if ('stack' in assumed && assumed.stack.client === toClientNumber(client)) return spec
  return getOrCompute(
    getOrCompute(variants, spec, () => new Map()),
    client,
    () => ({ ...spec, client }),
  )
}

/** Returns the stack as the manager's client reads it. If that client refuses the files, `checkClient` says so. */
export function adaptToClient(
  topology: Topology,
  facts: Facts,
  manager: HostName,
  spec: StackSpec,
): StackSpec {
  const client = findClientVersion(topology, facts, manager)
  if (client === undefined) return spec
  const variant = withClient(topology, spec, client)
  return 'stack' in readComposeFiles(topology, variant) ? variant : spec
}

/** Reports the Compose files that the manager's client refuses. While its version is unknown, the engine's is assumed, with a warning. */
export function checkClient(
  topology: Topology,
  facts: Facts,
  manager: HostName,
  spec: StackSpec,
): readonly Finding[] {
  const known = findClientVersion(topology, facts, manager)
  const client = known ?? assumeClient(topology.docker)
  const reading = readComposeFiles(topology, withClient(topology, spec, client))
  return ('problems' in reading ? reading.problems : []).map(({ file, line, message }) => {
    const subject = known
      ? `Docker's client ${client} on ${manager} refuses`
      : `a client of the engine's version ${client} would refuse`
    const help = 'change that line, or install a later client on the managers'
    const finding = createFinding(
      'RB1402',
      ['stacks', spec.name, 'files'],
      `${subject} ${file}:${line}: ${message}`,
      help,
    )
    return known ? finding : { ...finding, severity: 'warning' }
  })
}
