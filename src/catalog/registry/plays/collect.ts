import type { Change, Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { RegistrySpec } from '../../../playbook/topology.ts'
import { plain } from '../../os/steps.ts'
import type { Context, Play } from '../../product.ts'
import { fileSays } from '../../steps/paths.ts'
import { configFile } from '../config.ts'
import { askMember } from '../facts.ts'
import { copyOf, paths } from '../paths.ts'
import { balancerOpsFor, isCovered, rolloutOrder } from '../rollout.ts'
import { collectInContainerScript, collectScript } from '../scripts.ts'
import { runWords } from '../unit.ts'
import { isRestartFinished } from '../wanted.ts'
import { COVERED_WITHIN_SECONDS, memberStep, outOfService, restartUntil } from './member.ts'

const section = 'Garbage collection'
/** Object stores with many images take hours. */
const LIMIT_SECONDS = 12 * 3600
/** What was deleted is nobody's, and a member that takes pushes stays as it is: a way back goes past both. */
const NOTHING: Change = { run: [], goal: [], withinSeconds: 0 }

/**
 * Layers that no image names are deleted while nobody can push: the collector takes those of a push under way for garbage. Every member
 * refuses pushes before it begins, and takes them again afterwards. Pulls go on.
 */
export const collect: Play = context => {
  const { registry } = context.topology
  const [first] = registry?.hosts ?? []
  if (!registry || first === undefined) return []
  const steps: Step[] = []
  const needs = (): readonly StepId[] => steps.slice(-1).map(step => step.id)
  for (const { host } of rolloutOrder(context.topology, registry, context.facts))
    steps.push(close(context, registry, host, steps.length === 0 ? context.after : needs()))
  steps.push(sweep(context, registry, first, needs()))
  return [...steps, ...open(context, registry, needs())]
}

/** Has every member take pushes again, one after another. */
export function open(context: Context, spec: RegistrySpec, after: readonly StepId[]): readonly Step[] {
  let needs = after
  return spec.hosts.map((host, i) => {
    const step: Step = {
      ...memberStep(context, spec, { host, previous: spec.hosts[i - 1], order: [], needs }),
      title: `Have ${host} take pushes again`,
      section,
      undo: NOTHING,
    }
    needs = [step.id]
    return step
  })
}

/** It runs, and refuses pushes. */
export function isClosed(spec: RegistrySpec, host: HostName): Check {
  return { ...askMember(spec, host), is: { loaded: true, readOnly: true, serves: true } }
}

/** Has a member refuse pushes, while pulls go on. */
export function close(context: Context, spec: RegistrySpec, host: HostName, needs: readonly StepId[]): Step {
  const { topology, facts } = context
  const order = rolloutOrder(topology, spec, facts)
  const restart = (isReadOnly: boolean): Change => {
    const { path, mode, content } = configFile(topology, spec, isReadOnly)
    const balancers = balancerOpsFor(topology, spec, facts, order, host)
    const answers = { ...askMember(spec, host), is: { loaded: true, readOnly: isReadOnly, serves: true } }
    return {
      run: outOfService(balancers, [{ write: path, content, mode }, ...restartUntil(answers)]),
      goal: [fileSays({ path, mode }, content, host), answers, isRestartFinished(host)],
      withinSeconds: 30,
    }
  }
  const isOut = order.some(member => member.host === host && member.state === 'out')
  const cover = isOut ? [] : isCovered(topology, spec, facts, order, host)
  return {
    ...plain,
    ...restart(true),
    id: `registry.close@${host}`,
    kind: 'registry.close',
    title: `Have ${host} refuse pushes`,
    section,
    host,
    needs,
    requires: cover.map(check => ({ ...check, withinSeconds: COVERED_WITHIN_SECONDS })),
    risk: 'interrupts',
    takes: { p50Seconds: 5, p90Seconds: 70 },
    undo: restart(false),
  }
}

function sweep({ topology }: Context, spec: RegistrySpec, host: HostName, needs: readonly StepId[]): Step {
  const name = 'runbook-registry-collect'
  return {
    ...plain,
    id: `registry.collect@${host}`,
    kind: 'registry.collect',
    title: `Delete the layers that no image of ${topology.name} names`,
    section,
    host,
    needs,
    // One that takes pushes would lose them.
    requires: spec.hosts.map(one => isClosed(spec, one)),
    run: [
      {
        exec: {
          argv:
            spec.image === undefined
              ? ['sh', '-c', collectScript, name, String(spec.uid)]
              : [
                  ...['sh', '-c', collectInContainerScript, name, 'docker', ...runWords(topology, spec)],
                  ...['garbage-collect', copyOf(paths.config)],
                ],
        },
        timeoutSeconds: LIMIT_SECONDS,
      },
    ],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 60, p90Seconds: 3600 },
    undo: NOTHING,
  }
}
