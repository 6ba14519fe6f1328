import type { Facts } from '../../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { plain } from '../../os/steps.ts'
import type { Play } from '../../product.ts'
import { founder } from '../../ucp/cluster.ts'
import { type Leaver, leavers } from '../../ucp/leavers.ts'
import { SWEEP } from '../../ucp/scripts.ts'
import { sectionOf, swarmIn } from '../swarmIn.ts'

const SECTION = 'Nodes that leave'
const LOST = 'Nodes that are lost'

interface Leaving {
  /** Prefix of the step ids and kinds. */
  readonly product: ReturnType<typeof sectionOf>
  readonly through: HostName
  /** Managers that must be reachable before a live manager is demoted. */
  readonly others: readonly HostName[]
}

/** Demotes and removes dead nodes. Runs before any join, because dead managers still count towards quorum. */
export function strikeOff(
  { topology, facts }: { readonly topology: Topology; readonly facts: Facts },
  after: readonly StepId[],
): readonly Step[] {
  const context = leavingOf(topology, facts)
  if (!context) return []
  return chain(
    leavers(topology, facts)
      .filter(({ alive }) => !alive)
      .map(node => needs => [
        ...(node.manager ? [demote(context, node, needs, LOST)] : []),
        strike(context, node, needs, LOST),
      ]),
    after,
  )
}

/** Removes live nodes one at a time, managers first: demote, drain, leave, delete from the node list. */
export const depart: Play = ({ topology, facts, after }) => {
  const context = leavingOf(topology, facts)
  if (!context) return []
  return chain(
    leavers(topology, facts)
      .filter(({ alive }) => alive)
      .map(node => needs => [
        ...(node.manager ? [demote(context, node, needs, SECTION)] : []),
        drain(context, node, needs),
        ...(node.host === undefined
          ? [strike(context, node, needs, SECTION)]
          : leave(context, node, node.host, needs)),
      ]),
    after,
  )
}

function leavingOf(topology: Topology, facts: Facts): Leaving | undefined {
  const spec = swarmIn(topology)
  return spec && { product: sectionOf(topology), through: founder(spec, facts), others: spec.managers }
}

/** Builds the steps and makes each step depend on the previous step. */
function chain(
  builders: readonly ((needs: readonly StepId[]) => readonly Step[])[],
  after: readonly StepId[],
): readonly Step[] {
  const steps: Step[] = []
  for (const step of builders.flatMap(build => build([]))) {
    const last = steps.at(-1)
    steps.push({ ...step, needs: last ? [last.id] : after })
  }
  return steps
}

export function isNode(primary: HostName, id: string, is: Check['is']): Check {
  return { fact: 'docker.node', host: primary, args: { id }, is }
}

function hasDuty(primary: HostName, id: string, is: Check['is']): Check {
  return { fact: 'docker.duty', host: primary, args: { id }, is }
}

export function quorate(primary: HostName): Check {
  return { fact: 'docker.swarm', host: primary, is: { state: 'active', manager: true, quorum: true } }
}

export function demote(
  { product, through, others }: Leaving,
  { alive, host, id, name }: Leaver,
  needs: readonly StepId[],
  section: string,
): Step {
  const reconciled: readonly Check[] =
    host === undefined || product !== 'ucp'
      ? []
      : ['ucp-controller', 'ucp-kv', 'ucp-auth-store'].map(container => ({
          fact: 'docker.container',
          host,
          args: { name: container },
          is: null,
        }))
  return {
    ...plain,
    id: `${product}.demote@${through}:${id}`,
    kind: `${product}.demote`,
    title: alive
      ? `Demote ${name}${product === 'ucp' ? ' and wait until UCP has taken its controller off it' : ''}`
      : `Demote ${name}, which is down, so that it counts as a manager no more`,
    section,
    host: through,
    needs,
    requires: [
      quorate(through),
      // Demote a live manager only while all remaining managers are reachable.
      ...(alive
        ? others.map(other => ({
            fact: 'docker.node',
            host: through,
            args: { name: other },
            is: { role: 'manager', reachability: 'reachable' },
          }))
        : []),
    ],
    during: [hasDuty(through, id, { manager: false })],
    goal: [hasDuty(through, id, { manager: false }), ...reconciled],
    run: [{ exec: { argv: ['docker', 'node', 'demote', id] }, timeoutSeconds: 60 }],
    withinSeconds: 600,
    risk: alive ? 'interrupts' : 'none',
    takes: { p50Seconds: 60, p90Seconds: 300 },
    ...(alive
      ? {
          undo: {
            goal: [isNode(through, id, { role: 'manager', reachability: 'reachable' })],
            run: [{ exec: { argv: ['docker', 'node', 'promote', id] }, timeoutSeconds: 60 }],
            withinSeconds: 600,
          },
        }
      : {}),
  }
}

function drain({ product, through }: Leaving, { id, name }: Leaver, needs: readonly StepId[]): Step {
  const tasks: Check = { fact: 'docker.tasks', host: through, args: { id }, is: { running: 0 } }
  return {
    ...plain,
    id: `${product}.drain@${through}:${id}`,
    kind: `${product}.drain`,
    title: `Drain ${name} and wait until no task runs on it`,
    section: SECTION,
    host: through,
    needs,
    requires: [quorate(through), hasDuty(through, id, { manager: false })],
    goal: [hasDuty(through, id, { drained: true }), tasks],
    run: [
      { exec: { argv: ['docker', 'node', 'update', '--availability', 'drain', id] }, timeoutSeconds: 60 },
    ],
    withinSeconds: 900,
    risk: 'interrupts',
    takes: { p50Seconds: 30, p90Seconds: 300 },
    undo: {
      goal: [isNode(through, id, { availability: 'active' })],
      run: [
        { exec: { argv: ['docker', 'node', 'update', '--availability', 'active', id] }, timeoutSeconds: 60 },
      ],
      withinSeconds: 60,
    },
  }
}

/** Leaving, deleting the node and cleaning up are separate steps, so that each can be resumed. */
function leave(
  { product, through }: Leaving,
  { id, name }: Leaver,
  host: HostName,
  needs: readonly StepId[],
): readonly Step[] {
  const leftSwarmCheck: Check = { fact: 'docker.swarm', host, is: { state: 'inactive' } }
  const common = { ...plain, section: SECTION, host, needs, risk: 'irreversible' } as const
  return [
    {
      ...common,
      id: `${product}.leave@${host}`,
      kind: `${product}.leave`,
      title: `Make ${name} leave the swarm`,
      requires: [
        quorate(through),
        hasDuty(through, id, { manager: false, drained: true }),
        { fact: 'docker.swarm', host, is: { state: 'active', worker: true } },
      ],
      goal: [leftSwarmCheck],
      run: [{ exec: { argv: ['docker', 'swarm', 'leave'] }, timeoutSeconds: 120 }],
      withinSeconds: 60,
      takes: { p50Seconds: 10, p90Seconds: 60 },
    },
    {
      ...common,
      id: `${product}.strike@${host}`,
      kind: `${product}.strikeLeft`,
      title: `Remove ${name} from the swarm's list of nodes once the managers see that it left`,
      requires: [quorate(through), leftSwarmCheck],
      goal: [isNode(through, id, null)],
      run: [
        { await: [isNode(through, id, { state: 'down' })], withinSeconds: 180 },
        { exec: { argv: ['docker', 'node', 'rm', id] }, on: through, timeoutSeconds: 60 },
      ],
      withinSeconds: 60,
      takes: { p50Seconds: 20, p90Seconds: 120 },
    },
    ...(product === 'ucp'
      ? [
          {
            ...common,
            id: `ucp.sweep@${host}`,
            kind: 'ucp.sweep',
            title: `Delete UCP's containers and volumes on ${name}, so that it can join again`,
            requires: [leftSwarmCheck],
            goal: [{ fact: 'ucp.remains', host, is: { containers: 0, volumes: 0 } }],
            run: [{ exec: { argv: ['sh', '-c', SWEEP, 'runbook-ucp-sweep'] }, timeoutSeconds: 300 }],
            withinSeconds: 60,
            takes: { p50Seconds: 10, p90Seconds: 60 },
          },
        ]
      : []),
  ]
}

/** Force-removes a node without contacting its host. The host must be wiped before it can join again. */
function strike(
  { product, through }: Leaving,
  { alive, id, manager, name, why }: Leaver,
  needs: readonly StepId[],
  section: string,
): Step {
  const wipe =
    why === 'rebuilt' ? 'its host was rebuilt' : 'its host is not touched: wipe it before it joins again'
  return {
    ...plain,
    id: `${product}.strike@${through}:${id}`,
    kind: `${product}.strike`,
    title: `Remove ${name} from the swarm's list of nodes; ${wipe}`,
    section,
    host: through,
    needs,
    requires: [quorate(through), ...(manager || alive ? [hasDuty(through, id, { manager: false })] : [])],
    goal: [isNode(through, id, null)],
    run: [{ exec: { argv: ['docker', 'node', 'rm', '--force', id] }, timeoutSeconds: 60 }],
    withinSeconds: 60,
    risk: 'irreversible',
    takes: { p50Seconds: 2, p90Seconds: 15 },
  }
}
