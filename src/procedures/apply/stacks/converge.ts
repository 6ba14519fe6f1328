import type { StepPlanner } from '../../../compile/product.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { mapValues } from '../../../plan/collections.ts'
import { chainSteps } from '../../../plan/dependencies.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { Change, Op, Step } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { getStackFolder } from '../../../products/stacks/declared.ts'
import { buildDeployOps, stackScriptOp } from '../../../products/stacks/deployOps.ts'
import {
  dropNoteScript,
  noteScript,
  removeScript,
  removeStacksScript,
  reportScript,
  undoScript,
} from '../../../products/stacks/scripts.ts'
import { formerStacksQuery } from '../../../products/stacks/liveStack.ts'
import { tasksQuery, buildReadyCheck } from '../../../products/stacks/tasks.ts'
import { nameUndoRecord, undoableFact } from '../../../steps/kinds/undoRecord.ts'
import { describeDeployment, describeService } from './notes.ts'
import { pickStackManager, type StackSurvey, surveyStacks } from './survey.ts'

const defaults = { ...stepDefaults, section: 'Stacks', needs: [], withinSeconds: 30 } as const
const MAX_NAMES_IN_TITLE = 3

/** Plans the stacks in the playbook's order, since one may use the network of another. Those that leave free their ports first. */
export const convergeStacks: StepPlanner = ({ topology, facts, after }) =>
  chainSteps(after, [
    ...(topology.prune ? buildRemoveStacksStep(topology, facts) : []),
    ...surveyStacks(topology, facts).flatMap(stack => [
      buildDeployStep(topology, stack),
      ...(topology.prune ? buildPruneStep(stack) : []),
    ]),
  ])

function buildDeployStep(topology: Topology, stack: StackSurvey): Step {
  const { spec, manager, declared, queries, live, images, services } = stack
  const isPruning = topology.prune === true
  const wanted = Object.fromEntries(
    services.map(({ name, wanted: { fingerprint, digest } }) => [
      name,
      { fingerprint, ...(digest && { digest }) },
    ]),
  )
  const before = mapValues(live?.services ?? {}, ({ fingerprint, digest }) => fingerprint + digest)
  const undoRecord = nameUndoRecord('stack', spec.name, [before, wanted])
  const imagesFound = queries.images ? [{ ...queries.images, is: { found: true } }] : []
  const removed = isPruning ? (live?.extra ?? []) : []
  const changed = services.filter(service => live !== undefined && describeService(service).length > 0)
  const away = [...services.filter(({ difference }) => difference?.away).map(({ name }) => name), ...removed]
  const awayInUndo = services.filter(({ isAwayInUndo }) => isAwayInUndo).map(({ name }) => name)
  const notes = describeDeployment(stack, isPruning)
  const pins = services.flatMap(({ imageAt, image, wanted: { digest } }) =>
    digest === '' ? [] : { ...imageAt, image: `${image}@${digest}` },
  )
  return {
    ...defaults,
    id: `stack.deploy@${manager}:${spec.name}`,
    kind: 'stack.deploy',
    title: `Deploy stack ${spec.name}${listInTitle([...changed.map(({ name }) => name), ...removed])}`,
    ...(notes.length > 0 && { notes }),
    host: manager,
    requires: [{ ...queries.tasks, is: {} }, ...imagesFound],
    run: [
      stackScriptOp(noteScript, 'note', [undoRecord, spec.name, { run: 'id' }]),
      ...buildDeployOps(topology.name, spec, declared, { pins, isPruning, unused: live?.unused ?? [] }),
      ...buildWaitOps(stack, queries.tasks),
    ],
    goal: [
      ...(images?.found ? [] : imagesFound),
      { ...queries.services, is: { services: wanted, missing: [], ...(isPruning && { extra: [] }) } },
      buildReadyCheck(queries.tasks),
    ],
    undo: buildUndo(stack, undoRecord),
    ...(away.length > 0 && { risk: 'interrupts', interrupts: [away.join(', ')] }),
    ...(awayInUndo.length > 0 && { undoInterrupts: [awayInUndo.join(', ')] }),
    takes: { p50Seconds: 15, p90Seconds: 180 },
  }
}

function listInTitle(names: readonly string[]): string {
  const more = names.length > MAX_NAMES_IN_TITLE ? ` and ${names.length - MAX_NAMES_IN_TITLE} more` : ''
  return names.length === 0 ? '' : `: ${names.slice(0, MAX_NAMES_IN_TITLE).join(', ')}${more}`
}

/** Waits until the tasks run or a service has failed, and then fails with that task's error and last lines. */
function buildWaitOps({ spec }: StackSurvey, query: ReturnType<typeof tasksQuery>): readonly Op[] {
  return [
    { await: [{ ...query, is: { settled: true } }], withinSeconds: spec.timeoutSeconds },
    stackScriptOp(reportScript, 'report', [], { stdin: { join: [{ fact: query, pick: 'failure' }, '\n'] } }),
  ]
}

function buildUndo(stack: StackSurvey, undoRecord: string): Change {
  const { spec, manager } = stack
  return {
    run: [
      stackScriptOp(undoScript, 'undo', [undoRecord, spec.name, getStackFolder(spec.name)]),
      ...buildWaitOps(stack, tasksQuery(spec.name, manager)),
      stackScriptOp(dropNoteScript, 'drop-note', [undoRecord]),
    ],
    goal: [{ fact: undoableFact.name, host: manager, args: { note: undoRecord }, is: false }],
    withinSeconds: 5,
  }
}

function buildPruneStep({ spec, manager, queries, live }: StackSurvey): readonly Step[] {
  if (!live || live.old.length === 0) return []
  return [
    {
      ...defaults,
      id: `stack.prune@${manager}:${spec.name}`,
      kind: 'stack.prune',
      title: `Remove ${live.old.join(', ')}`,
      host: manager,
      run: [stackScriptOp(removeScript, 'remove', live.old)],
      goal: [{ ...queries.services, is: { old: [] } }],
      takes: { p50Seconds: 1, p90Seconds: 5 },
    },
  ]
}

function buildRemoveStacksStep(topology: Topology, facts: Facts): readonly Step[] {
  const query = formerStacksQuery(topology, pickStackManager(topology, facts))
  const former = lookUpAnswer(query, facts) ?? []
  if (former.length === 0) return []
  return [
    {
      ...defaults,
      id: `stack.remove@${query.host}`,
      kind: 'stack.remove',
      title: `Remove stack ${former.join(', ')}; volumes stay`,
      host: query.host,
      run: [stackScriptOp(removeStacksScript, 'remove-stacks', former)],
      goal: [{ ...query, is: [] }],
      risk: 'interrupts',
      takes: { p50Seconds: 2, p90Seconds: 15 },
    },
  ]
}
