import type { Change, Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { RegistrySpec } from '../../../playbook/topology.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Context, Play } from '../../product.ts'
import { buildFileContentCheck } from '../../../steps/kinds/paths.ts'
import { buildRegistryConfigFile } from '../config.ts'
import { askMember } from '../facts.ts'
import { loadedCopyPath, registryPaths } from '../paths.ts'
import { balancerOpsFor, buildOtherMemberServingChecks, listMembersInRolloutOrder } from '../rollout.ts'
import { collectInContainerScript, collectScript } from '../scripts.ts'
import { buildDockerRunArgs } from '../unit.ts'
import { buildRestartFinishedCheck } from '../desiredState.ts'
import {
  COVERED_WITHIN_SECONDS,
  buildMemberStep,
  withMemberDrained,
  buildRestartAndWaitOps,
} from './member.ts'

const section = 'Garbage collection'
/** Timeout for garbage collection, which takes hours in a large object store. */
const LIMIT_SECONDS = 12 * 3600
/** An empty undo, for steps that a rollback can skip: deleting garbage and re-enabling pushes. */
const NO_UNDO: Change = { run: [], goal: [], withinSeconds: 0 }

/** Makes all members read-only, collects garbage, and re-enables pushes. The collector would otherwise delete the layers of running pushes. */
export const planGarbageCollection: Play = context => {
  const { registry } = context.topology
  const [first] = registry?.hosts ?? []
  if (!registry || first === undefined) return []
  const steps: Step[] = []
  const needs = (): readonly StepId[] => steps.slice(-1).map(step => step.id)
  for (const { host } of listMembersInRolloutOrder(context.topology, registry, context.facts))
    steps.push(refusePushesStep(context, registry, host, steps.length === 0 ? context.after : needs()))
  steps.push(collectGarbageStep(context, registry, first, needs()))
  return [...steps, ...allowPushesSteps(context, registry, needs())]
}

/** Returns steps that make the members writable again, one at a time. */
export function allowPushesSteps(
  context: Context,
  spec: RegistrySpec,
  after: readonly StepId[],
): readonly Step[] {
  let needs = after
  return spec.hosts.map((host, i) => {
    const step: Step = {
      ...buildMemberStep(context, spec, { host, previous: spec.hosts[i - 1], order: [], needs }),
      title: `Have ${host} take pushes again`,
      section,
      undo: NO_UNDO,
    }
    needs = [step.id]
    return step
  })
}

/** Builds a check that the member is running in read-only mode. */
export function readOnlyCheck(spec: RegistrySpec, host: HostName): Check {
  return { ...askMember(spec, host), is: { loaded: true, readOnly: true, serves: true } }
}

/** Builds the step that restarts a member in read-only mode. */
export function refusePushesStep(
  context: Context,
  spec: RegistrySpec,
  host: HostName,
  needs: readonly StepId[],
): Step {
  const { topology, facts } = context
  const order = listMembersInRolloutOrder(topology, spec, facts)
  const restart = (isReadOnly: boolean): Change => {
    const { path, mode, content } = buildRegistryConfigFile(topology, spec, isReadOnly)
    const balancers = balancerOpsFor(topology, spec, facts, order, host)
    const readyCheck = { ...askMember(spec, host), is: { loaded: true, readOnly: isReadOnly, serves: true } }
    return {
      run: withMemberDrained(balancers, [
        { write: path, content, mode },
        ...buildRestartAndWaitOps(readyCheck),
      ]),
      goal: [
        buildFileContentCheck({ path, mode }, content, host),
        readyCheck,
        buildRestartFinishedCheck(host),
      ],
      withinSeconds: 30,
    }
  }
  const isOut = order.some(member => member.host === host && member.state === 'out')
  const otherMemberChecks = isOut ? [] : buildOtherMemberServingChecks(topology, spec, facts, order, host)
  return {
    ...stepDefaults,
    ...restart(true),
    id: `registry.close@${host}`,
    kind: 'registry.close',
    title: `Have ${host} refuse pushes`,
    section,
    host,
    needs,
    requires: otherMemberChecks.map(check => ({ ...check, withinSeconds: COVERED_WITHIN_SECONDS })),
    risk: 'interrupts',
    takes: { p50Seconds: 5, p90Seconds: 70 },
    undo: restart(false),
  }
}

function collectGarbageStep(
  { topology }: Context,
  spec: RegistrySpec,
  host: HostName,
  needs: readonly StepId[],
): Step {
  const name = 'runbook-registry-collect'
  return {
    ...stepDefaults,
    id: `registry.collect@${host}`,
    kind: 'registry.collect',
    title: `Delete the layers that no image of ${topology.name} names`,
    section,
    host,
    needs,
    // A push to a writable member could lose its layers to the collector.
    requires: spec.hosts.map(member => readOnlyCheck(spec, member)),
    run: [
      {
        exec: {
          argv:
            spec.image === undefined
              ? ['sh', '-c', collectScript, name, String(spec.uid)]
              : [
                  ...[
                    'sh',
                    '-c',
                    collectInContainerScript,
                    name,
                    'docker',
                    ...buildDockerRunArgs(topology, spec),
                  ],
                  ...['garbage-collect', loadedCopyPath(registryPaths.config)],
                ],
        },
        timeoutSeconds: LIMIT_SECONDS,
      },
    ],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 60, p90Seconds: 3600 },
    undo: NO_UNDO,
  }
}
