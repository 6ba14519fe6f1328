import type { Context } from '../../compile/product.ts'
import { listShareFaults, listShareQueries, type ShareFault, shareQuery } from '../../diagnosis/lostShare.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { skipStepIf, stepDefaults } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import type { Change, Check, HostName, Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  buildConfigRestoredAfterDrainChecks,
  buildInServiceChecks,
  enableHostOps,
  putBackIntoBalancers,
  takeOutOfBalancers,
} from '../../products/balancer/drain.ts'
import { buildBalancerHealthChecks } from '../../products/balancer/health.ts'
import {
  buildPingHealthyCheck,
  dtrPingQuery,
  dtrReplicaQuery,
  getReplicaRunState,
} from '../../products/dtr/queries.ts'
import { startScript } from '../../products/dtr/scripts.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { planNfsMount } from '../../products/registry/mount.ts'
import { REGISTRY_UNIT } from '../../products/registry/paths.ts'
import { runningQuery } from '../../products/registry/running.ts'
import { mountShareScript, rescueScript, stopReplicaScript } from '../../products/storage/share.ts'
import { buildRestartAndWaitOps } from '../apply/registry/member.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'

const COPY_SECONDS = 12 * 3600

const shareStep = {
  ...stepDefaults,
  section: 'Shared storage',
  needs: [],
  withinSeconds: 30,
  takes: { p50Seconds: 5, p90Seconds: 60 },
} as const

/** The commands and checks for stopping and starting one DTR replica or one host of the open-source registry. */
interface MemberControl {
  readonly pools: readonly ('dtr' | 'registry')[]
  readonly stop: Op
  readonly stopped: readonly Check[]
  readonly start: readonly Op[]
  readonly serves: Check
}

/**
 * Returns how to stop and start the registry on a host. Returns undefined for a DTR replica whose Docker Engine does not answer:
 * that replica serves no clients anyway, and a later plan of the repair starts its engine.
 */
function findMemberControl({ topology, facts }: Context, host: HostName): MemberControl | undefined {
  const replica = topology.dtr?.replicas.find(one => one.host === host)
  if (replica) {
    if (['absent', 'unknown'].includes(getReplicaRunState(replica, facts))) return undefined
    const serves = buildPingHealthyCheck(replica)
    return {
      pools: ['dtr'],
      stop: scriptOp(stopReplicaScript, 'runbook-share-stop-replica', [replica.id], 120),
      stopped: [{ ...dtrPingQuery(replica), is: null }],
      start: [
        scriptOp(startScript, 'runbook-dtr-start', [replica.id], 300),
        { await: [serves], withinSeconds: 600 },
      ],
      serves,
    }
  }
  if (!topology.registry) return undefined
  const member = registryMemberQuery(topology.registry, host)
  const serves = { ...member, is: { serves: true } }
  return {
    pools: ['registry'],
    stop: scriptOp('systemctl stop "$1"', 'runbook-share-stop-unit', [`${REGISTRY_UNIT}.service`], 150),
    stopped: [{ ...member, is: { code: 0, serves: false } }],
    start: buildRestartAndWaitOps(serves),
    serves,
  }
}

function buildHasShareCheck(
  topology: Topology,
  { host, folder, markers }: ShareFault,
  more: { readonly [key: string]: boolean } = {},
): Check {
  const sees = Object.fromEntries(markers.map(name => [name, true]))
  return { ...shareQuery(topology, folder, host), is: { sees, ...more } }
}

function buildWithdrawStep({ topology, facts }: Context, fault: ShareFault, member: MemberControl): Step {
  const { host } = fault
  return {
    ...shareStep,
    id: `storage.withdraw@${host}`,
    kind: 'storage.withdraw',
    title: `Take ${host} out of service; it does not use the shared storage`,
    host,
    run: [...takeOutOfBalancers(topology, facts, host, member.pools), member.stop],
    goal: member.stopped,
    ...skipStepIf(buildHasShareCheck(topology, fault, { isContainerUnshared: false })),
    lane: 'balancers',
  }
}

function buildMountStep(topology: Topology, { host, folder }: ShareFault): Step {
  const mountAsDeclared: Omit<Change, 'withinSeconds'> = {
    run: [scriptOp(mountShareScript, 'runbook-share-mount', [folder], 180)],
    goal: [{ ...shareQuery(topology, folder, host), is: { lacksMount: false } }],
  }
  return {
    ...shareStep,
    ...(planNfsMount(topology, host)?.change ?? mountAsDeclared),
    id: `storage.mount@${host}`,
    kind: 'storage.mount',
    title: `Mount the shared storage at ${folder} on ${host}`,
    host,
  }
}

function buildRescueStep(topology: Topology, fault: ShareFault): Step {
  const { host, folder } = fault
  const goal = [buildHasShareCheck(topology, fault, { hidesFiles: false })]
  return {
    ...shareStep,
    id: `storage.rescue@${host}`,
    kind: 'storage.rescue',
    title: `Copy the local images on ${host} to the shared storage`,
    host,
    requires: [buildHasShareCheck(topology, fault)],
    run: [scriptOp(rescueScript, 'runbook-share-rescue', [folder, topology.name, host], COPY_SECONDS)],
    goal,
    // The plan shows this step as conditional, because runbook can tell only after mounting the share whether there are files to
    // copy.
    mayFollow: { checks: goal, hosts: [host], atOnce: true },
  }
}

function buildReturnStep({ topology, facts }: Context, fault: ShareFault, member: MemberControl): Step {
  const { host } = fault
  // If an earlier run took this host out of an external load balancer, the load balancer no longer lists it. So always enable it.
  const putBack =
    topology.loadBalancer?.kind === 'external'
      ? enableHostOps(topology, host)
      : putBackIntoBalancers(topology, facts, host, member.pools)
  return {
    ...shareStep,
    id: `storage.return@${host}`,
    kind: 'storage.return',
    title: `Serve images from the shared storage again on ${host}`,
    host,
    run: [...member.start, ...putBack],
    goal: [
      member.serves,
      buildHasShareCheck(topology, fault, { isContainerUnshared: false }),
      ...buildInServiceChecks(topology, facts, host, member.pools),
      ...buildConfigRestoredAfterDrainChecks(topology, facts),
    ],
    withinSeconds: 120,
    takes: { p50Seconds: 30, p90Seconds: 300 },
  }
}

function planWayBack(context: Context, fault: ShareFault): readonly Step[] {
  const { topology, after } = context
  const member = findMemberControl(context, fault.host)
  const steps: Step[] = []
  if (member && fault.is !== 'hidesFiles') steps.push(buildWithdrawStep(context, fault, member))
  if (fault.needsPerson) return chainSteps(after, steps)
  if (fault.is === 'unmounted') steps.push(buildMountStep(topology, fault))
  steps.push(buildRescueStep(topology, fault))
  if (member) steps.push(buildReturnStep(context, fault, member))
  return chainSteps(after, steps)
}

function listQueries(topology: Topology) {
  const { dtr, registry } = topology
  return [
    ...listShareQueries(topology),
    ...(dtr?.replicas.map(dtrReplicaQuery) ?? []),
    ...(registry?.hosts.flatMap(host => [
      registryMemberQuery(registry, host),
      runningQuery(registry, host),
    ]) ?? []),
    ...buildBalancerHealthChecks(topology),
  ]
}

export const shareLoss: Recipe = defineRecoveryRecipe({
  name: 'share-loss',
  title: 'A registry host uses its own disk instead of the shared storage',
  when: 'The shared folder is not mounted on a registry host, was mounted after the registry had started, or hides files that the registry wrote to the local disk.',
  outline: [
    'take the host out of the load balancers, and stop its registry; the database of a DTR replica keeps running',
    'mount the share, if /etc/fstab or a mount unit declares it. Otherwise the recovery stops here: mount the share yourself, and run this again',
    'copy the files that are hidden under the mount to the share; if a tag was pushed to both, the later push wins',
    'start the registry, and put the host back into the load balancers',
  ],
  source: 'moby/moby issues 17485 and 25584; mount_namespaces(7)',
  applies: ({ topology, facts, lost }) => {
    const hasFault = listShareFaults(topology, facts).some(({ host }) => !lost.includes(host))
    const reason = 'no registry host is known to use its own disk instead of a shared folder'
    return hasFault ? [] : refuseRecovery('share-loss', reason, ['storage'])
  },
  recoveryPerProduct: lostHosts => [
    {
      productName: 'storage',
      listQueries: topology => listQueries(withoutLostHosts(topology, lostHosts)),
      planner: given => {
        const context = { ...given, topology: withoutLostHosts(given.topology, lostHosts) }
        return listShareFaults(context.topology, context.facts).flatMap(fault => planWayBack(context, fault))
      },
    },
  ],
})
