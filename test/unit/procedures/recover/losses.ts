import { ensureEngineState, findSwarmOfHost } from '../../../../src/simulated/state/docker.ts'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { setSimulatedBalancer, getSimulatedBalancer } from '../../../../src/simulated/state/balancer.ts'
import { unmountShare } from '../../../../src/simulated/faults/damage.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import type { RecipeName } from '../../../../src/diagnosis/recipeName.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { canary } from '../../../simulation/sweep/canary.ts'
import { LOCKED } from '../../products/ucp/onSimulator.ts'
import { setEngineInactive, setHostDown, wipeReplica, findReplicaId } from '../../products/rawDamage.ts'

const rebuilt = (simulation: Simulation, bare: Simulation, host: string): void => {
  const fresh = bare.hosts[host]
  if (fresh) simulation.hosts[host] = fresh
}
const returnWithEnginesOff = (simulation: Simulation, hosts: readonly string[]): void => {
  for (const host of hosts) {
    Object.assign(simulation.hosts[host] ?? {}, { up: true })
    setEngineInactive(simulation, host)
  }
}

/** Autolock is on, and the engines of these managers were restarted. */
const lock = (simulation: Simulation, key: string, ...hosts: readonly string[]): void => {
  const swarm = findSwarmOfHost(simulation, 'm1')?.swarm
  if (swarm) swarm.unlockKey = key
  for (const host of hosts) ensureEngineState(simulation, host).halted = { state: 'locked', said: LOCKED }
  simulation.clockMs += 60_000
}

/** One way to lose something, and what brings it back. */
export interface Loss {
  /** In the sweep: 'recover: WHAT'. */
  readonly what: string
  /** Playbook whose cluster it is. */
  readonly from: string
  readonly recipe: RecipeName
  readonly lost?: readonly string[]
  /** What was lost and recovered from before. */
  readonly after?: string
  /** @param bare the same hosts before anything was done to them */
  readonly change: (simulation: Simulation, bare: Simulation) => void
  /** Kinds and hosts of what runs, in order. */
  readonly does: readonly string[]
}

export const losses: readonly Loss[] = [
  {
    what: 'a worker on a new machine',
    from: 'dtr-ha',
    recipe: 'worker-loss',
    change: (simulation, bare) => {
      rebuilt(simulation, bare, 'w2')
      simulation.clockMs += 60_000
    },
    does: ['docker.install@w2', 'images.pull@w2', 'ucp.strike@m1', 'ucp.joinWorker@w2'],
  },
  {
    what: 'a manager that is locked',
    from: 'dtr-ha',
    recipe: 'ucp-locked',
    change: simulation => {
      lock(simulation, 'SWMKEY-1-7c37Cc8654o6p38HnroywCi19pllOnGtbdZEgtKxZu8', 'm2')
    },
    does: ['docker.unlock@m2'],
  },
  {
    what: 'every manager is locked, as after a power cut',
    from: 'dtr-ha',
    recipe: 'ucp-locked',
    change: simulation => {
      lock(simulation, canary('prompt:Key of the swarm (SWMKEY-1-...)'), 'm1', 'm2', 'm3')
    },
    does: ['docker.unlock@m1', 'docker.unlock@m2', 'docker.unlock@m3'],
  },
  {
    what: 'a manager without UCP that is locked',
    from: 'swarm-ha',
    recipe: 'swarm-locked',
    change: simulation => {
      lock(simulation, 'SWMKEY-1-7c37Cc8654o6p38HnroywCi19pllOnGtbdZEgtKxZu8', 'm2')
    },
    does: ['docker.unlock@m2'],
  },
  {
    what: 'a manager without UCP on a new machine',
    from: 'swarm-ha',
    recipe: 'swarm-manager-loss',
    change: (simulation, bare) => {
      rebuilt(simulation, bare, 'm3')
    },
    does: ['docker.install@m3', 'swarm.demote@m1', 'swarm.strike@m1', 'swarm.joinManager@m3'],
  },
  {
    what: 'two of three managers without UCP gone',
    from: 'swarm-ha',
    recipe: 'swarm-quorum-loss',
    lost: ['m1', 'm2'],
    change: simulation => {
      setHostDown(simulation, 'm1')
      setHostDown(simulation, 'm2')
    },
    does: ['docker.refound@m3', 'swarm.forget@m3', 'swarm.nodesBack@m3'],
  },
  {
    what: 'two managers without UCP that come back with their engines off',
    from: 'swarm-ha',
    after: 'two of three managers without UCP gone',
    recipe: 'site-rejoin',
    change: simulation => returnWithEnginesOff(simulation, ['m1', 'm2']),
    does: [],
  },
  {
    what: 'a replica that stopped',
    from: 'dtr-ha',
    recipe: 'dtr-replica-loss',
    change: simulation => {
      simulateReplicaCrash(simulation, findReplicaId(simulation, 'd2'))
    },
    does: ['dtr.start@d2', 'dtr.whole@d1'],
  },
  {
    what: 'a replica of which nothing is left',
    from: 'dtr-ha',
    recipe: 'dtr-replica-loss',
    change: simulation => {
      wipeReplica(simulation, 'd2')
    },
    does: ['dtr.remove@d1', 'dtr.join@d2', 'dtr.putBack@d2', 'dtr.whole@d1'],
  },
  {
    what: 'a registry host that is gone',
    from: 'dtr-ha',
    recipe: 'dtr-node-loss',
    lost: ['d3'],
    change: simulation => {
      setHostDown(simulation, 'd3')
    },
    does: ['ucp.strike@m1', 'dtr.remove@d1', 'dtr.whole@d1'],
  },
  {
    what: 'a registry host on a new machine',
    from: 'dtr-ha',
    recipe: 'dtr-node-loss',
    change: (simulation, bare) => {
      rebuilt(simulation, bare, 'd3')
    },
    does: [
      'docker.install@d3',
      'images.pull@d3',
      'images.pull@d3',
      'ucp.strike@m1',
      'ucp.joinWorker@d3',
      'storage.client@d3',
      'dtr.remove@d1',
      'dtr.join@d3',
      'dtr.putBack@d3',
      'dtr.whole@d1',
    ],
  },
  {
    what: 'a manager that is gone',
    from: 'dtr-ha',
    recipe: 'ucp-manager-loss',
    lost: ['m3'],
    change: simulation => {
      setHostDown(simulation, 'm3')
    },
    does: ['ucp.demote@m1', 'ucp.strike@m1'],
  },
  {
    what: 'a manager whose engine stopped',
    from: 'dtr-ha',
    recipe: 'ucp-manager-loss',
    change: simulation => {
      setEngineInactive(simulation, 'm3')
    },
    does: ['docker.start@m3', 'ucp.joinManager@m3'],
  },
  {
    what: 'a manager on a new machine',
    from: 'dtr-ha',
    recipe: 'ucp-manager-loss',
    change: (simulation, bare) => {
      rebuilt(simulation, bare, 'm3')
    },
    does: ['docker.install@m3', 'images.pull@m3', 'ucp.demote@m1', 'ucp.strike@m1', 'ucp.joinManager@m3'],
  },
  {
    what: 'a balancer with a member out',
    from: 'dtr-ha',
    recipe: 'lb-loss',
    change: simulation => {
      const found = getSimulatedBalancer(simulation, 'lb1')
      if (found) setSimulatedBalancer(simulation, 'lb1', { ...found, admin: { 'dtr_https/d1': 'drain' } })
    },
    does: ['loadBalancer.configure@lb1'],
  },
  {
    what: 'a balancer on a new machine',
    from: 'dtr-ha',
    recipe: 'lb-loss',
    change: (simulation, bare) => {
      rebuilt(simulation, bare, 'lb1')
    },
    does: ['loadBalancer.install@lb1', 'loadBalancer.configure@lb1'],
  },
  {
    what: 'two of three replicas destroyed',
    from: 'dtr-ha',
    recipe: 'dtr-majority-loss',
    change: simulation => {
      wipeReplica(simulation, 'd1')
      wipeReplica(simulation, 'd3')
    },
    does: ['dtr.repair@d2', 'dtr.join@d1', 'dtr.join@d3', 'dtr.whole@d2'],
  },
  {
    what: 'two of three registry hosts gone',
    from: 'dtr-ha',
    recipe: 'dtr-majority-loss',
    lost: ['d1', 'd3'],
    change: simulation => {
      setHostDown(simulation, 'd1')
      setHostDown(simulation, 'd3')
    },
    does: ['dtr.repair@d2', 'dtr.whole@d2'],
  },
  {
    what: 'two of three managers gone',
    from: 'dtr-ha',
    recipe: 'ucp-quorum-loss',
    lost: ['m1', 'm2'],
    change: simulation => {
      setHostDown(simulation, 'm1')
      setHostDown(simulation, 'm2')
    },
    does: [
      'docker.refound@m3',
      'ucp.etcd@m3',
      'ucp.authStore@m3',
      'ucp.forget@m3',
      'ucp.nodesBack@m3',
      'dtr.login@d1',
    ],
  },
  {
    what: 'two of three managers on new machines',
    from: 'dtr-ha',
    recipe: 'ucp-quorum-loss',
    change: (simulation, bare) => {
      rebuilt(simulation, bare, 'm1')
      rebuilt(simulation, bare, 'm2')
    },
    does: [
      'docker.install@m1',
      'docker.install@m2',
      'docker.refound@m3',
      'ucp.etcd@m3',
      'ucp.authStore@m3',
      'ucp.nodesBack@m3',
      'ucp.rejoin@m1',
      'ucp.rejoin@m2',
      'dtr.login@d1',
    ],
  },
  {
    what: 'a site with two managers and two replicas',
    from: 'dtr-ha',
    recipe: 'dc-loss',
    lost: ['m1', 'm2', 'd1', 'd2', 'w1'],
    change: simulation => {
      for (const host of ['m1', 'm2', 'd1', 'd2', 'w1']) setHostDown(simulation, host)
    },
    does: [
      'docker.refound@m3',
      'ucp.etcd@m3',
      'ucp.authStore@m3',
      'ucp.forget@m3',
      'ucp.nodesBack@m3',
      'dtr.repair@d3',
      'dtr.login@d3',
      'dtr.whole@d3',
      'ucp.forget@m3',
    ],
  },
  {
    what: 'a site that comes back with its engines off',
    from: 'dtr-ha',
    after: 'a site with two managers and two replicas',
    recipe: 'site-rejoin',
    change: simulation => returnWithEnginesOff(simulation, ['m1', 'm2', 'd1', 'd2', 'w1']),
    does: [],
  },
  {
    what: 'storage that went away and is back, two replicas still on the old mount',
    from: 'dtr-ha',
    recipe: 'storage-loss',
    change: simulation => {
      for (const host of ['d1', 'd3']) {
        const own = getSimulatedDtr(simulation)?.members[findReplicaId(simulation, host)]
        if (own) own.staleMount = true
      }
    },
    does: ['dtr.restart@d1', 'dtr.restart@d3', 'dtr.whole@d2'],
  },
  {
    what: 'a member of the open registry that stopped',
    from: 'registry-ha',
    recipe: 'registry-member-loss',
    change: simulation => {
      const unit = getOsState(simulation, 'r2').services['docker-registry']
      if (unit) unit.active = false
    },
    does: ['registry.member@r2'],
  },
  {
    what: 'a member of the open registry on a new machine',
    from: 'registry-ha',
    recipe: 'registry-member-loss',
    change: (simulation, bare) => {
      rebuilt(simulation, bare, 'r3')
    },
    does: ['storage.client@r3', 'registry.mount@r3', 'registry.install@r3', 'registry.member@r3'],
  },
  {
    what: 'a member of the open registry that has lost its mount',
    from: 'registry-ha',
    recipe: 'share-loss',
    change: simulation => {
      unmountShare(simulation, 'r2')
    },
    does: ['storage.withdraw@r2', 'storage.mount@r2', 'storage.rescue@r2', 'storage.return@r2'],
  },
  {
    what: 'a balancer of the open registry on a new machine',
    from: 'registry-ha',
    recipe: 'lb-loss',
    change: (simulation, bare) => {
      rebuilt(simulation, bare, 'lb2')
    },
    does: ['loadBalancer.install@lb2', 'loadBalancer.configure@lb2', 'loadBalancer.address@lb2'],
  },
]
