import type { Context, StepPlanner } from '../../../compile/product.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { chainSteps } from '../../../plan/dependencies.ts'
import { factQuery, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName, Step } from '../../../plan/step.ts'
import type { RegistrySpec } from '../../../playbook/topology.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import { pulledImageFact } from '../../../products/registry/facts.ts'
import { planNfsMount, findOutdatedNfsExport, staleMountQuery } from '../../../products/registry/mount.ts'
import { REGISTRY_UNIT } from '../../../products/registry/paths.ts'
import { listRegistryHostsInRestartOrder } from '../../../products/registry/rollout.ts'
import { detachScript, pullScript, registryScriptOp } from '../../../products/registry/scripts.ts'
import { buildInstallOp, buildMemberStep } from './member.ts'
import { buildCopyIsStillCurrentChecks, findPendingStorageMove, planImageMove } from './move.ts'
import { forgetGivenUpMembers, pruneMembers } from './remove.ts'
import { buildImagesAreCopiedChecks } from './storageGuard.ts'

const section = 'Registry'

/** Plans the registry's setup. Hosts are prepared in parallel, then restarted one at a time, so a bad config breaks just one. */
export const convergeRegistry: StepPlanner = context => {
  const { topology, facts } = context
  const { registry } = topology
  if (!registry) return []
  const prepared = [
    ...registry.hosts.flatMap(host => buildNfsMountSteps(context, host)),
    ...registry.hosts.map(
      host => buildPullImageStep(context, registry, host) ?? buildInstallPackageStep(context, registry, host),
    ),
  ]
  const order = listRegistryHostsInRestartOrder(topology, registry, facts)
  const preparedIds = prepared.map(step => step.id)
  const move = findPendingStorageMove(topology, registry, facts, order)
  const moving = move ? planImageMove(context, registry, order, move, preparedIds) : []
  const firstToRestart = order.find(({ state }) => state !== 'done')?.host
  const restarts = order.map(({ host }, i) => {
    const step = buildMemberStep(context, registry, { host, previous: order[i - 1]?.host, order })
    if (host !== firstToRestart) return step
    // After a storage move, drop the precondition that the other hosts are in the load balancer.
    // This step takes them out, so the precondition would block a retry. The copy steps have already checked those hosts.
    if (move) return { ...step, requires: buildCopyIsStillCurrentChecks(registry, move, host) }
    const switchChecks = buildImagesAreCopiedChecks(topology, registry, facts, order)
    return { ...step, requires: [...step.requires, ...switchChecks] }
  })
  const lastRestartId = restarts.slice(-1).map(step => step.id)
  return [
    ...prepared,
    ...moving,
    ...chainSteps([...preparedIds, ...moving.map(step => step.id)], restarts),
    ...forgetGivenUpMembers({ ...context, after: lastRestartId }),
    ...pruneMembers({ ...context, after: lastRestartId }),
  ]
}

/** Plans mounting the NFS export on a registry host. A mount that exists but must change is redone during the host's restart. */
function buildNfsMountSteps({ topology, facts, after }: Context, host: HostName): readonly Step[] {
  const mount = planNfsMount(topology, host)
  if (mount === undefined || findOutdatedNfsExport(topology, facts, host) !== undefined) return []
  return [
    {
      ...stepDefaults,
      ...mount.change,
      id: `registry.mount@${host}`,
      kind: 'registry.mount',
      title: `Mount ${mount.source} on ${host}`,
      section,
      host,
      needs: after,
      ...(lookUpAnswer(staleMountQuery(host), facts) && {
        title: `Replace the stale mount of ${mount.source} on ${host}`,
        run: [registryScriptOp(detachScript, 'unmount', [], { timeoutSeconds: 150 }), ...mount.change.run],
        goal: [...mount.change.goal, { ...staleMountQuery(host), is: false }],
      }),
    },
  ]
}

function buildInstallPackageStep({ after }: Context, { version }: RegistrySpec, host: HostName): Step {
  return {
    ...stepDefaults,
    id: `registry.install@${host}`,
    kind: 'registry.install',
    title: `Install the registry on ${host}`,
    section,
    host,
    needs: after,
    run: [buildInstallOp(version)],
    goal: [REGISTRY_UNIT, 'curl'].map(name => ({ fact: 'os.package', host, args: { name }, is: {} })),
    withinSeconds: 10,
    takes: { p50Seconds: 15, p90Seconds: 120 },
  }
}

/** Builds the step that pulls the registry's container image ahead of the restart; undefined if it is installed as a package. */
function buildPullImageStep(
  { topology, after }: Context,
  spec: RegistrySpec,
  host: HostName,
): Step | undefined {
  const { image, version, users } = spec
  if (image === undefined) return undefined
  return {
    ...stepDefaults,
    id: `registry.install@${host}`,
    kind: 'registry.install',
    title: `Pull the registry's image on ${host}`,
    section,
    host,
    needs: after,
    requires: [{ ...engineQuery(topology, host), is: { running: true } }],
    run: [
      registryScriptOp(pullScript, 'pull', [image, version, users ? 'yes' : 'no'], { timeoutSeconds: 1200 }),
    ],
    goal: [{ ...factQuery(pulledImageFact, host, { image, version }), is: { asWanted: true } }],
    withinSeconds: 10,
    takes: { p50Seconds: 10, p90Seconds: 120 },
  }
}
