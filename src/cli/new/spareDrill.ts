import { dirname, join } from 'node:path'
import type { Playbook } from '../../playbook/generated/schema.gen.ts'
import { formatInlineYaml } from '../../playbook/inlineYaml.ts'
import { formatBaseUrl } from '../../playbook/urls.ts'
import { formatDrillHead } from './drillParts.ts'
import { type Ask, buildAddressQuestion } from './questions.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { listReplacedClients } from '../../procedures/copy/clients.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'

export const SPARE_DRILL_TITLE = 'The newest backup is restored on spare hosts'
export const SPARE_PLAYBOOK = 'spare.yml'

export function formatSpareDrill(name: string, cluster: string): string {
  return `${formatDrillHead(name, SPARE_DRILL_TITLE, cluster)}
objectives:
  rto: { restore: 2h }
  rpo: { backup: 26h }

mode: isolated
cadence: 8d

spare:
  playbook: ${formatInlineYaml(join(dirname(cluster), SPARE_PLAYBOOK))}
  # checks:
  #   - { name: The application answers, run: 'curl -fsS http://127.0.0.1:8000/' }
`
}

/**
 * Returns `{ KEY: null }` for each given key that exists in `section`. In a playbook that extends another, `null` removes the
 * inherited key.
 */
function removeKeys<Section extends object>(section: Section, ...keys: readonly (keyof Section)[]): object {
  return Object.fromEntries(keys.filter(key => key in section).map(key => [key, null]))
}

function listConstraints(topology: Topology): readonly string[] {
  return (topology.stacks ?? [])
    .flatMap(stack => readDeclaredStack(topology, stack).services)
    .flatMap(({ spec }) => spec.TaskTemplate.Placement?.Constraints ?? [])
}

/**
 * Asks for the addresses of the spare hosts onto which a drill will restore the backup. The user may omit the worker's address if
 * nothing in the playbook requires a worker node.
 */
async function askSpareHosts(topology: Topology, ask: Ask) {
  const constraints = listConstraints(topology)
  // Swarm services can be pinned to a host with `node.hostname == NAME`. The spare hosts must reuse those host names, or such
  // services could not start.
  const pinned = constraints.flatMap(constraint => /^node\.hostname\s*==\s*(\S+)/.exec(constraint)?.[1] ?? [])
  const pick = (hosts: readonly string[], spare: string): readonly string[] =>
    hosts.some(host => pinned.includes(host)) ? hosts.filter(host => pinned.includes(host)) : [spare]
  const { managers: ownManagers = [], workers: ownWorkers = [] } = getClusterSpec(topology) ?? {}
  const managers = pick(ownManagers, 'spare1')
  const workers = ownWorkers.length > 0 || topology.dtr ? pick(ownWorkers, 'spare2') : []
  const needsWorker =
    topology.ucp !== undefined ||
    ownWorkers.some(host => pinned.includes(host)) ||
    constraints.some(constraint => /^node\.role\s*(==\s*worker|!=\s*manager)/.test(constraint))
  const names = [...managers, ...workers]
  const counts = [...new Set([needsWorker ? names.length : managers.length, names.length])]
  const examples = names.map((_, i) => `203.0.113.${201 + i}`).join(',')
  const expected = names.length > 1 ? `${counts.join(' or ')} addresses, with commas` : 'one address'
  const question = buildAddressQuestion('Spare hosts', examples, expected)
  const accepts = (text: string) =>
    counts.includes(text.split(',').length) && text.split(',').every(question.accepts)
  const answer = await ask('hosts', { ...question, accepts })
  const addresses = answer.split(',')
  return {
    managers,
    workers: workers.slice(0, addresses.length - managers.length),
    addresses,
    areExamples: answer === examples,
  }
}

/**
 * Returns a TODO comment that asks the user for the missing `client` checks of a restored copy. A drill has to skip any check
 * that would reach the original cluster.
 */
function formatClientTodos(
  original: Topology,
  managers: readonly string[],
  workers: readonly string[],
): string {
  const { ucp, swarm } = original
  const spare = {
    ...original,
    ...(ucp && { ucp: { ...ucp, managers, workers } }),
    ...(swarm && { swarm: { ...swarm, managers, workers } }),
  }
  const untried = listReplacedClients(original, spare).filter(({ request }) => request === undefined)
  if (untried.length === 0) return ''
  const stacks = untried.map(({ stack }) => `#   ${stack}: { client: 'http://127.0.0.1:PORT/' }\n`)
  const hosts = untried.map(({ host }) => host).join(', ')
  return `\n# TODO give the copy its own client. A drill sends no request to ${hosts}\n# stacks:\n${stacks.join('')}`
}

/** Asks for the spare hosts, and returns the YAML of a minimal variant of the original playbook that runs on those hosts. */
export async function askSparePlaybook(
  original: Playbook,
  topology: Topology,
  cluster: string,
  ask: Ask,
): Promise<string> {
  const { ucp, swarm, dtr, registry } = original
  const { managers, workers, addresses, areExamples } = await askSpareHosts(topology, ask)
  const names = [...managers, ...workers]
  const labels = Object.fromEntries(
    Object.values(swarm?.nodes ?? {}).flatMap(node => Object.entries(node.labels ?? {})),
  )
  const nodes = swarm?.nodes && {
    nodes: { ...removeKeys(swarm.nodes, ...names), [names.at(-1) ?? '']: { labels } },
  }
  const { ssh, varsFiles, vars } = original
  const isInventory = topology.inventory !== undefined
  const sections = {
    // The generated file is an inventory if the original has one. Inventories cannot inherit settings, so copy them.
    ...(isInventory && { ...(ssh && { ssh }), ...(varsFiles && { varsFiles }), ...(vars && { vars }) }),
    ...(ucp && {
      ucp: { managers, workers: workers.slice(dtr ? 1 : 0), ...removeKeys(ucp, 'certificates', 'keepNodes') },
    }),
    ...(swarm && { swarm: { managers, workers, ...nodes, ...removeKeys(swarm, 'keepNodes') } }),
    ...(dtr && {
      dtr: {
        replicas: workers.slice(0, 1),
        externalUrl: formatBaseUrl('https', addresses[managers.length] ?? ''),
        ...removeKeys(dtr, 'certificates'),
      },
    }),
    ...(registry && {
      registry: { hosts: managers, ...removeKeys(registry, 'externalUrl', 'certificates') },
    }),
    ...removeKeys(original, 'storage', 'loadBalancer', 'backup', 'services', 'roles'),
  }
  const lines = Object.entries(sections).map(([key, value]) => `${key}: ${formatInlineYaml(value)}`)
  return `${isInventory ? 'inventory: 1' : `runbook: 1\nextends: ${formatInlineYaml(cluster)}`}
name: ${original.name}-spare

${areExamples ? '# TODO write the addresses of empty hosts\n' : ''}hosts: ${formatInlineYaml(Object.fromEntries(names.map((name, i) => [name, addresses[i]])))}

# Each drill wipes these hosts.
copy: { disposable: true }

${lines.join('\n')}
${formatClientTodos(topology, managers, workers)}`
}
