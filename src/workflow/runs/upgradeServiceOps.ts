/**
 * Version 0.3.0 changed a service's spec in the host's script. Today's scripts only send the requests that a fact has made.
 * This file gives a stored op today's script for the same change. The op keeps its position, and so its job's name: a resume
 * attaches to a command that the old version has started.
 */
import { getProperty } from '../../os/text.ts'
import type { Command, FactRef, Op, Step, Value } from '../../plan/step.ts'
import { buildStackUpdateOp } from '../../products/stacks/changes.ts'
import { noteScript, returnScript, reviveScript } from '../../products/stacks/scripts.ts'
import { tasksQuery } from '../../products/stacks/tasks.ts'
import { buildCleanUpAfterUndoOp, buildRestoreSavedSpecsOp } from '../../products/stacks/undoOps.ts'
import type { ServiceChange } from '../../products/volumes/changes.ts'
import { buildServiceChangeOp } from '../../products/volumes/ops.ts'
import { changeScript, rehomeScript } from '../../products/volumes/scripts.ts'

type Picked = { readonly fact: FactRef }

interface OldVariables {
  readonly SCALED?: string
  readonly REMOVED?: string
  readonly UNREADY?: Value
  readonly CROWDED?: Picked
  readonly REVERTS?: Picked
  readonly REVIVALS?: Picked | string
}

const splitNames = (names = ''): readonly string[] => names.split(' ').filter(Boolean)

/** Returns the stack of a service; undefined if its name fits none or several. */
type FindStack = (service: string) => string | undefined

/** Returns a function that upgrades a list of ops on a host. The old ops name no stacks, so those come from the steps' goals. */
export function createServiceOpsUpgrader(steps: readonly Step[]) {
  const findStack: FindStack = service => {
    const named = steps
      .flatMap(({ goal }) => goal)
      .flatMap(({ args }) => getProperty(args, 'stacks') ?? getProperty(args, 'stack'))
    const [stack, other] = new Set(
      named.filter(one => typeof one === 'string').filter(one => service.startsWith(`${one}_`)),
    )
    return other === undefined ? stack : undefined
  }
  return (ops: readonly Op[], host: string): readonly Op[] =>
    withCurrentStackUndo(ops, host).map(op => {
      if (!('exec' in op)) return op
      const script = op.exec.argv[2]
      if (typeof script !== 'string' || !script.includes('read_service()')) return op
      return (
        upgradeStackOp(op.exec, host, findStack) ?? upgradeVolumeOp(op.exec, op.on ?? host, findStack) ?? op
      )
    })
}

/**
 * Replaces the first and the last op of a release's undo. The old undo sent the saved specs as they were. That takes
 * a later pin away, so that a service may start on a node without its data.
 */
function withCurrentStackUndo(ops: readonly Op[], manager: string): readonly Op[] {
  const [first] = ops
  if (!first || !('exec' in first)) return ops
  const { argv, env = {}, stdin } = first.exec
  const [scriptName, undoRecord = '', stack = ''] = argv.slice(3) as readonly string[]
  if (scriptName !== 'runbook-stack-undo' || stdin !== undefined) return ops
  const { SCALED, CROWDED } = env as OldVariables
  const tasks = CROWDED?.fact ?? tasksQuery(stack, manager)
  return [
    buildRestoreSavedSpecsOp(tasks, undoRecord, stack, splitNames(SCALED)),
    ...ops.slice(1, -1),
    buildCleanUpAfterUndoOp(tasks, undoRecord),
  ]
}

/**
 * Returns undefined for an op that keeps its script, which works by itself. Today's `revert` and `unjam` need one more op after
 * them, and a backup's `revive` needs one op for each stack. The journal has no position for those.
 */
function upgradeStackOp({ argv, env = {} }: Command, manager: string, findStack: FindStack): Op | undefined {
  const [scriptName, ...args] = argv.slice(3)
  const { UNREADY = '', REVERTS, REVIVALS, REMOVED, SCALED } = env as OldVariables
  if (scriptName === 'runbook-stack-note' && REVERTS)
    return buildStackUpdateOp(
      REVERTS.fact,
      { change: 'note' },
      { script: noteScript, args, env: { UNREADY } },
    )
  if (typeof REVIVALS === 'object')
    return buildStackUpdateOp(REVIVALS.fact, { change: 'revive' }, { script: reviveScript })
  if (REVIVALS !== undefined) {
    const names = splitNames(REVIVALS)
    const [stack, ...others] = new Set(names.map(findStack))
    if (stack === undefined || others.length > 0) return undefined
    return buildStackUpdateOp(
      tasksQuery(stack, manager),
      { change: 'revive', names },
      { script: reviveScript },
    )
  }
  if (scriptName !== 'runbook-stack-return') return undefined
  const [stack = '', folder = '', release = '', ...names] = args as readonly string[]
  const [removed, scaled] = [splitNames(REMOVED), splitNames(SCALED)]
  const change = { change: 'return', release, names, removed, scaled } as const
  return buildStackUpdateOp(tasksQuery(stack, manager), change, {
    script: returnScript,
    args: [stack, folder],
  })
}

/** Returns undefined if the op keeps its script: it starts a loader, or a service's name fits several stacks. */
function upgradeVolumeOp(
  { argv, stdin = '' }: Command,
  manager: string,
  findStack: FindStack,
): Op | undefined {
  const [scriptName = '', ...args] = argv.slice(3) as readonly string[]
  const name = scriptName.replace('runbook-volume-', '')
  const changes: ServiceChange[] = []
  const isStart = name === 'start' || name === 'release'
  if (!isStart && name !== 'hold' && name !== 'rehome') return undefined
  // A stop has three arguments for each service: its name, its host, and its new constraints as JSON or ''.
  for (let i = 0; i < args.length; i += isStart ? 1 : 3) {
    const [service = '', host = '', constraints] = args.slice(i)
    const stack = findStack(service)
    if (stack === undefined) return undefined
    const placement = !isStart && constraints && { constraints: JSON.parse(constraints) as string[] }
    changes.push({ stack, service, ...(isStart ? { change: name } : { change: 'hold', host, ...placement }) })
  }
  const call = name === 'rehome' ? { script: rehomeScript, env: { RECORD: stdin } } : { script: changeScript }
  return buildServiceChangeOp(manager, changes, { name, ...call })
}
