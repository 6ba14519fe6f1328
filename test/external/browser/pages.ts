import { createSimulatedHosts, planAgainstSimulatedHosts } from '../../../src/workflow/plans/rehearsal.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { getPlanReport, buildSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { compilePlanOffline } from '../../../src/workflow/observe/observation.ts'
import { products } from '../../../src/procedures/catalog/products.ts'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { haproxyPaths } from '../../../src/products/balancer/haproxyConfig.ts'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { renderPlanHtml } from '../../../src/views/html.ts'
import { changes, planOf } from '../../e2e/changes/changes.ts'

/** One page to be looked at, and texts that have to be seen on it whatever the colours and the paper. */
export interface Page {
  readonly name: string
  readonly html: string
  readonly expected: readonly string[]
  /** What may not be seen, nor stand in the page at all. */
  readonly hidden: readonly string[]
}

const io = { cwd: process.cwd(), env: {}, err: () => undefined } as unknown as Io

/** Plans as people get them: of bare hosts, over several sites, and of a cluster that is not well and was edited by hand. */
export async function pages(): Promise<readonly Page[]> {
  const bare = async (name: string): Promise<SavedPlan> => {
    const playbook = await loadValidPlaybook(`playbooks/${name}.yml`, io)
    return buildSavedPlan(
      playbook,
      compilePlanOffline(playbook.topology, playbook.digest, products),
      'offline',
    )
  }
  const change = async (name: string): Promise<SavedPlan> => {
    const found = changes.find(one => one.name === name)
    if (!found) throw new Error(`no change is called ${name}`)
    return planOf(found)
  }
  return [
    page('bare', await bare('dtr-ha')),
    page('sites', await bare('multi-site')),
    page('leaves', await change('shrink-5-to-3'), ['cannot be undone', 'Quorum timeline']),
    page(
      'ill',
      await found(simulation => {
        simulateReplicaCrash(simulation, replicaOn(simulation, 'd2'))
      }),
      ['only if still needed after'],
    ),
    page('edited', await edited()),
  ]
}

function replicaOn(simulation: Simulation, host: string): string {
  return (
    Object.entries(getSimulatedDtr(simulation)?.members ?? {}).find(([, one]) => one.host === host)?.[0] ?? ''
  )
}

/** The plan of a cluster that something happened to. */
async function found(
  happens: (simulation: Simulation) => void,
  present: SavedPlan['present'] = {},
): Promise<SavedPlan> {
  const playbook = await loadValidPlaybook('playbooks/dtr-ha.yml', io)
  const { simulation } = await createSimulatedHosts(playbook, playbook)
  happens(simulation)
  return buildSavedPlan(playbook, await planAgainstSimulatedHosts(playbook, simulation), 'live', {
    present,
    at: '2026-01-01T00:00:00.000Z',
  })
}

/** Somebody wrote into the balancer's configuration: a diff, with what looks like a secret hidden. */
async function edited(): Promise<SavedPlan> {
  let now = ''
  const saved = await found(simulation => {
    const config = simulation.hosts['lb1']?.files[haproxyPaths.config]
    if (config === undefined) throw new Error('the example has lost its balancer')
    now = config.content = `${config.content}# by hand, password = hunter2\n`
  })
  return { ...saved, present: { [`lb1:${haproxyPaths.config}`]: now } }
}

function page(name: string, saved: SavedPlan, more: readonly string[] = []): Page {
  const hosts = Object.keys(saved.plan.hosts)
  return {
    name,
    html: renderPlanHtml(getPlanReport(saved), saved.playbook),
    expected: [saved.digest, 'Hosts', 'Changes', ...hosts, ...more],
    hidden: ['hunter2'],
  }
}
