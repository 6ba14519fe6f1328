import type { Context } from '../../../compile/product.ts'
import { stepDefaults, NO_UNDO } from '../../../os/steps.ts'
import { chainSteps } from '../../../plan/dependencies.ts'
import type { Change, Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { RegistrySpec } from '../../../playbook/topology.ts'
import type { BalancerOps } from '../../../products/balancer/rolling.ts'
import { buildRegistryConfigFile } from '../../../products/registry/config.ts'
import { buildRestartFinishedCheck } from '../../../products/registry/desiredState.ts'
import { registryMemberQuery } from '../../../products/registry/facts.ts'
import { hasPlaybookRegistryQuery } from '../../../products/registry/formerMembers.ts'
import {
  collectInContainerScript,
  collectScript,
  DELETE_UNTAGGED,
  listMembersNotSetUp,
} from '../../../products/registry/garbage.ts'
import { loadedCopyPath, registryPaths } from '../../../products/registry/paths.ts'
import {
  planBalancerOpsForMemberRestart,
  buildOtherMemberServingChecks,
  listRegistryHostsInRestartOrder,
  type MemberState,
} from '../../../products/registry/rollout.ts'
import { registryScriptOp } from '../../../products/registry/scripts.ts'
import { buildDockerRunArgs } from '../../../products/registry/unit.ts'
import { buildFileContentCheck } from '../../../steps/kinds/paths.ts'
import {
  BACK_IN_SERVICE_SECONDS,
  buildMemberStep,
  withHostDrained,
  buildRestartAndWaitOps,
} from './member.ts'

const section = 'Garbage collection'
/** Timeout for garbage collection, which takes hours in a large object store. */
const LIMIT_SECONDS = 12 * 3600

/**
 * Plans the registry's garbage collection. All registry hosts are read-only while it runs, because the collector would delete the
 * layers of an image that is still being pushed.
 * @param untagged whether manifests that no tag leads to are deleted too
 */
export function planGarbageCollection(context: Context, untagged: boolean): readonly Step[] {
  const { registry } = context.topology
  const [first] = registry?.hosts ?? []
  if (!registry || first === undefined) return []
  const members = listMembersInClosingOrder(context, registry)
  // Garbage collection cannot finish if a host has no registry, so check all hosts before restarting any.
  const areInstalled = registry.hosts.map(host => ({ ...registryMemberQuery(registry, host), is: {} }))
  // Refuse hosts that have the registry package but were never set up by runbook.
  // A restart would start the package's own systemd unit, which serves clients without the registry's shared secret.
  const areSetUp = listMembersNotSetUp(context.topology, context.facts).map(host => ({
    ...hasPlaybookRegistryQuery(context.topology, host),
    is: true,
  }))
  return chainSteps(context.after, [
    ...members.map(({ host }) => {
      const step = refusePushesStep(context, registry, host)
      return { ...step, requires: [...areInstalled, ...areSetUp, ...step.requires] }
    }),
    collectGarbageStep(context, registry, first, untagged),
    ...buildReenablePushesSteps(context, registry, []),
  ])
}

/**
 * Returns all registry hosts in the order in which they restart into read-only mode.
 * Hosts that are down come first, so that they can serve clients while the remaining hosts restart.
 */
export function listMembersInClosingOrder(
  { topology, facts }: Context,
  spec: RegistrySpec,
): readonly MemberState[] {
  const rank = ({ state }: MemberState): number => Number(state !== 'out')
  return listRegistryHostsInRestartOrder(topology, spec, facts).toSorted((a, b) => rank(a) - rank(b))
}

export function buildReenablePushesSteps(
  context: Context,
  spec: RegistrySpec,
  after: readonly StepId[],
): readonly Step[] {
  const steps = spec.hosts.map((host, i) => ({
    ...buildMemberStep(context, spec, { host, previous: spec.hosts[i - 1], order: [] }),
    title: `Allow pushes again on ${host}`,
    section,
    undo: NO_UNDO,
  }))
  return chainSteps(after, steps)
}

export function buildReadOnlyModeCheck(spec: RegistrySpec, host: HostName, readOnly: boolean): Check {
  return { ...registryMemberQuery(spec, host), is: { loaded: true, readOnly, serves: true } }
}

/**
 * Builds the restart that switches read-only mode on or off on one registry host.
 * @param configure the operations and checks that write the new mode into the host's configuration file
 */
export function buildModeRestart(
  spec: RegistrySpec,
  host: HostName,
  isReadOnly: boolean,
  balancers: BalancerOps,
  configure: Pick<Change, 'run' | 'goal'>,
): Change {
  const readyCheck = buildReadOnlyModeCheck(spec, host, isReadOnly)
  return {
    run: withHostDrained(balancers, [...configure.run, ...buildRestartAndWaitOps(readyCheck)]),
    goal: [...configure.goal, readyCheck, buildRestartFinishedCheck(host)],
    withinSeconds: 30,
  }
}

/**
 * Builds the step that restarts the registry on a host in read-only mode.
 * By default, the step rewrites the host's configuration file from the playbook.
 * @param ownRestart builds a restart to use instead of that default
 */
export function refusePushesStep(
  context: Context,
  spec: RegistrySpec,
  host: HostName,
  ownRestart?: (isReadOnly: boolean) => Change,
): Step {
  const { topology, facts } = context
  // This restart does not change the registry's shared secret. So hosts with an outdated secret can stay in the load balancer.
  const order = listMembersInClosingOrder(context, spec).map(member => ({
    ...member,
    hasOldSecret: false,
  }))
  const restart = (isReadOnly: boolean): Change => {
    if (ownRestart) return ownRestart(isReadOnly)
    const { path, mode, content } = buildRegistryConfigFile(topology, spec, isReadOnly)
    return buildModeRestart(
      spec,
      host,
      isReadOnly,
      planBalancerOpsForMemberRestart(topology, spec, facts, order, host),
      {
        run: [{ write: path, content, mode }],
        goal: [buildFileContentCheck({ path, mode }, content, host)],
      },
    )
  }
  const isOut = order.some(member => member.host === host && member.state === 'out')
  const otherMemberChecks = isOut ? [] : buildOtherMemberServingChecks(topology, spec, facts, order, host)
  return {
    ...stepDefaults,
    ...restart(true),
    id: `registry.close@${host}`,
    kind: 'registry.close',
    title: `Make the registry read-only on ${host}`,
    section,
    host,
    needs: [],
    requires: otherMemberChecks.map(check => ({ ...check, withinSeconds: BACK_IN_SERVICE_SECONDS })),
    risk: 'interrupts',
    takes: { p50Seconds: 5, p90Seconds: 70 },
    undo: restart(false),
  }
}

function collectGarbageStep(
  { topology }: Context,
  spec: RegistrySpec,
  host: HostName,
  untagged: boolean,
): Step {
  const options = untagged ? [DELETE_UNTAGGED] : []
  const garbage = untagged ? 'the untagged manifests and unused layers' : 'the unused layers'
  const dockerCommand = [
    'docker',
    ...buildDockerRunArgs(topology, spec),
    'garbage-collect',
    ...options,
    loadedCopyPath(registryPaths.config),
  ]
  const [script, args] =
    spec.image === undefined
      ? [collectScript, [String(spec.uid), ...options]]
      : [collectInContainerScript, dockerCommand]
  const { exec } = registryScriptOp(script, 'collect', args)
  return {
    ...stepDefaults,
    id: `registry.collect@${host}`,
    kind: 'registry.collect',
    title: `Delete ${garbage} of ${topology.name}`,
    section,
    host,
    needs: [],
    // All registry hosts must be read-only, or the garbage collector could delete the layers of a running push.
    requires: spec.hosts.map(member => buildReadOnlyModeCheck(spec, member, true)),
    run: [{ exec: { ...exec, deletes: garbage }, timeoutSeconds: LIMIT_SECONDS }],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 60, p90Seconds: 3600 },
    undo: NO_UNDO,
  }
}
