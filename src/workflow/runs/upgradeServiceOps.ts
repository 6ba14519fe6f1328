/**
 * Upgrades the scripts that update swarm services in plans from runbook 0.3.0.
 * The old scripts edited the service specs on the host. The current scripts just send precomputed API requests.
 * Each operation keeps its index and job name, so that a resume can attach to a command that the old version started.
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

/** Finds the stack that a service belongs to, by name. Returns undefined unless exactly one stack matches. */
type FindStack = (service: string) => string | undefined

/** Returns a function that upgrades a host's old operations. They lack stack names, so these are taken from the steps' checks. */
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
 * Upgrades the undo of a stack deployment, by replacing its first and last operations.
 * The old undo could drop a constraint that pins a service to a node, so the service could start without its data.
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
 * Converts an old stack operation to the current script. Returns undefined to keep the old script, which still works.
 * `revert`, `unjam` and a backup's `revive` are not converted.
 * They would need extra operations, which shift the journal's indexes.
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

/**
 * Converts an old volume operation to the current script, or returns undefined to keep the old script.
 * It is kept if it starts a temporary service to load data, or if a service's stack is ambiguous.
 */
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
  // Scripts that stop services take three arguments per service: its name, its host, and its new constraints (JSON or '').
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
