import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import { suggestName } from '../../plan/nearest.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type Release, releasesQuery } from '../../products/stacks/releases.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import type { Connection } from '../../workflow/observe/hostSessions.ts'

/** Prints a stack's past deployments (releases), oldest first. They are stored in the swarm, so we read them from a manager. */
export async function printReleases(
  topology: Topology,
  stack: string,
  json: boolean,
  { runtime, sessions }: Connection,
  io: Io,
): Promise<number> {
  const names = (topology.stacks ?? []).map(({ name }) => name)
  if (!names.includes(stack))
    throw new CommandError(
      'usage',
      `the playbook has no stack '${stack}'`,
      suggestName(stack, names, 'stacks'),
    )
  for (const manager of getClusterSpec(topology)?.managers ?? []) {
    const query = releasesQuery(stack, manager)
    const releases = lookUpAnswer(query, (await readFactsFromHosts([query], runtime, sessions)).facts)
    if (!releases) continue
    if (releases.length === 0) io.err(`the swarm has no stored release of stack ${stack}\n`)
    for (const release of releases.toReversed())
      io.out(json ? `${JSON.stringify({ stack, ...release })}\n` : formatRelease(stack, release))
    return exits.ok
  }
  io.err(
    `the releases of stack ${stack} could not be read: no manager answered, or the swarm has no leader\n`,
  )
  return exits.unreachable
}

function formatRelease(stack: string, release: Release): string {
  const { number, at, operator, run, outcome, reason, images, variables, given, returnsTo } = release
  const values = Object.entries(variables).map(
    ([name, value]) => `${name}=${value}${Object.hasOwn(given, name) ? ' (--set)' : ''}`,
  )
  const details = [
    ...(returnsTo === undefined ? [] : [`returns to release ${returnsTo}`]),
    ...Object.entries(images).map(
      ([name, image]) => `${name}: ${image.replace(/(@\w+:[\da-f]{12})[\da-f]+$/, '$1')}`,
    ),
    ...(values.length > 0 ? [values.join(', ')] : []),
    ...(release.commands ?? []).map(
      ({ text, hasSucceeded }) => `${hasSucceeded ? 'ran' : 'started'} the command of ${text}`,
    ),
    ...(reason === undefined ? [] : [reason]),
  ]
  const head = `${stack} release ${number}: ${outcome}, ${at}${operator && ` by ${operator}`}, run ${run}`
  return [head, ...details.map(line => `  ${line}`)].map(line => `${escapeToOneLine(line)}\n`).join('')
}
