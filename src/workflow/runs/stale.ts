import { existsSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { formatInventoryFlag, rememberInventory } from '../../adapters/terminal/inventoryFlag.ts'
import { rememberSetValues } from '../../adapters/terminal/setValues.ts'
import { comparePlans, arePlansEqual } from '../../plan/difference.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { renderPlanDiffText } from '../../views/difference.ts'
import { plainStyle, type Style } from '../../views/layout.ts'
import { loadSavedPlan, readFileTextIfSavedPlan } from '../plans/planFile.ts'
import { formatChangedFacts } from './changedFacts.ts'

export interface ApplyInput {
  readonly playbook: string
  readonly saved?: SavedPlan
}

export function resolveApplyInput(
  args: { readonly file: string; readonly plan?: string },
  io: Io,
): ApplyInput {
  if (readFileTextIfSavedPlan(resolve(io.cwd, args.file)) === undefined)
    return { playbook: args.file, ...(args.plan !== undefined && { saved: loadSavedPlan(args.plan, io) }) }
  const saved = loadSavedPlan(args.file, io)
  if (args.plan !== undefined)
    throw new CommandError(
      'usage',
      'two saved plans were given, as the file and with --plan; give only one',
      formatCommand({ verb: 'apply', file: args.file }),
    )
  // Look for the playbook relative to the working directory first, then relative to the saved plan's folder.
  const besidePlan = join(dirname(args.file), saved.playbook)
  const playbook = [saved.playbook, besidePlan].find(path => existsSync(resolve(io.cwd, path)))
  if (playbook !== undefined) return { playbook, saved }
  throw new CommandError(
    'usage',
    `the playbook of the saved plan, ${saved.playbook}, is not there`,
    `name the playbook: runbook apply PLAYBOOK --plan ${args.file}`,
  )
}

/**
 * Remembers the `--set` values and the inventory file of a saved plan, so that they are used whenever this process loads the
 * playbook or suggests a command.
 * @param named the file given on the command line. If `-i` was given with it, that must be the plan's own inventory.
 */
export function rememberFlagsOfPlan(saved: SavedPlan | undefined, file: string, io: Io, named = file): void {
  if (saved === undefined) return
  const path = resolve(io.cwd, file)
  const [asked, planned] = [formatInventoryFlag(resolve(io.cwd, named)), saved.plan.inventory]
  if (asked !== undefined && (planned === undefined || asked !== resolve(dirname(path), planned)))
    throw new CommandError(
      'stale',
      `the saved plan was made ${planned === undefined ? 'without an inventory' : `for ${planned}`}, and not for ${relative(io.cwd, asked)}`,
      'nothing was changed; make a plan for this inventory, or leave out -i',
    )
  rememberSetValues(path, file, saved.set)
  rememberInventory(path, file, planned)
}

/** Throws if a freshly made plan differs from the saved plan, and lists the differences. This also rejects edited plan files. */
export function requireSamePlan(saved: SavedPlan, current: SavedPlan): void {
  if (saved.digest === current.digest) return
  const changes = describePlanChanges(saved, current, plainStyle).trimEnd()
  if (saved.level === 'offline')
    throw new CommandError(
      'stale',
      `the saved plan was made offline, from assumptions about the hosts, and can only be reviewed\n${changes}`,
      `nothing was changed; make a plan that can be applied with: ${formatCommand({ verb: 'plan', file: saved.playbook })} -o plan.json`,
    )
  throw new CommandError(
    'stale',
    `the saved plan is stale\n${changes}`,
    'nothing was changed; make a new plan and have it reviewed, or review the changes with --replan',
  )
}

function formatSelection({ plan: { only } }: SavedPlan): string {
  return only === undefined ? 'everything' : sanitizeOutput(only.chosen.join(', '))
}

function describeBuild({ tool, build }: SavedPlan): string {
  return sanitizeOutput(build ?? `${tool} (an earlier build that did not store its commit)`)
}

/** Describes how the hosts, the playbook and the steps have changed since the plan was saved. */
export function describePlanChanges(saved: SavedPlan, current: SavedPlan, style: Style): string {
  const changedHosts = Object.keys({ ...saved.perHost, ...current.perHost })
    .filter(host => saved.perHost[host] !== current.perHost[host])
    .sort()
  const stepChanges = comparePlans(saved.plan, current.plan)
  const [oldSelection, newSelection] = [formatSelection(saved), formatSelection(current)]
  const [oldBuild, newBuild] = [describeBuild(saved), describeBuild(current)]
  const getFacts = ({ facts }: SavedPlan) => new Map(Object.entries(facts))
  const lines: string[] = []
  if (saved.plan.from.playbook !== current.plan.from.playbook)
    lines.push('the playbook was changed since then')
  if (oldSelection !== newSelection) lines.push(`--only changed from ${oldSelection} to ${newSelection}`)
  if (changedHosts.length > 0) lines.push(`hosts that changed: ${changedHosts.join(', ')}`)
  lines.push(...formatChangedFacts(getFacts(saved), getFacts(current)))
  if (!arePlansEqual(stepChanges)) lines.push(renderPlanDiffText(stepChanges, style).trimEnd())
  if (oldBuild !== newBuild)
    lines.push(`the plan was made by runbook ${oldBuild}, but this is runbook ${newBuild}`)
  return [...lines, ''].join('\n')
}
