import { basename, dirname } from 'node:path'
import { comparePlans } from '../../plan/difference.ts'
import { showValue } from '../../plan/show.ts'
import type { Plan, Step } from '../../plan/step.ts'
import { type LoadedPlaybook, readPlaybook, readText } from '../../playbook/read.ts'
import type { Pin } from '../../playbook/stepLock.ts'
import { renderPlanDiffText } from '../../views/difference.ts'
import { diffEditedFile } from '../../views/fileChange.ts'
import type { Paint } from '../../views/layout.ts'
import { loadWithAllRules } from '../reach/load.ts'
import { createSimulatedHosts, surveySimulated } from '../review/rehearsal.ts'
import { readWithPins } from './pins.ts'

/** A playbook's plan for freshly installed simulated hosts, with the text of every file that it writes, by `host:path`. */
export interface PinnedPlan {
  readonly plan: Plan
  readonly files: ReadonlyMap<string, string>
}

/**
 * Loads a playbook as if the lock file had these pinned commits.
 * Ignores `--set` values that this playbook does not declare.
 */
export async function loadWithPins(
  path: string,
  pins: readonly Pin[],
  set: readonly string[],
): Promise<LoadedPlaybook> {
  const text = readText(path)
  const read = readWithPins(dirname(path), pins)
  const source = typeof text === 'string' ? text : ''
  const isKnown = (assignment: string): boolean =>
    !readPlaybook(source, path, read, undefined, [assignment]).diagnostics.some(
      ({ code }) => code === 'RB0223',
    )
  return loadWithAllRules(
    rules => readPlaybook(source, path, read, rules, set.filter(isKnown)),
    () => [],
  )
}

/** Returns undefined for a playbook with errors. */
export async function planOnSimulatedHosts({
  file: path,
  topology,
  digest,
}: LoadedPlaybook): Promise<PinnedPlan | undefined> {
  if (topology === undefined || digest === undefined) return undefined
  const folder = dirname(path)
  const playbook = {
    file: basename(path),
    path,
    folder,
    topology,
    digest,
    set: [],
    without: [],
    place: () => [],
  }
  const { plan } = await surveySimulated(playbook, (await createSimulatedHosts(playbook)).estate)
  const read = readWithPins(folder, [])
  const listFiles = ({ host, run }: Step): readonly (readonly [string, string])[] =>
    run.flatMap(op => {
      if (!('write' in op)) return []
      const { content } = op
      const text =
        typeof content === 'object' && 'file' in content
          ? Buffer.from(read(content.file)).toString()
          : showValue(content)
      return [[`${op.on ?? host}:${op.replaces ?? op.write}`, text] as const]
    })
  // Remove commit hashes from folder names before comparing, since a new commit alone changes no step.
  const comparable = JSON.parse(JSON.stringify(plan).replaceAll(/steps\/[0-9a-f]{40}\//g, 'steps/…/')) as Plan
  return {
    plan: { ...comparable, from: { playbook: '', facts: '' } },
    files: new Map(plan.steps.flatMap(listFiles)),
  }
}

/** Shows the steps that differ, the new steps that cannot be undone, and each distinct change to a file's text. */
export function renderPlanChange(before: PinnedPlan, after: PinnedPlan, paint: Paint): string {
  const difference = comparePlans(before.plan, after.plan)
  if (difference.from === difference.to) return 'no step changes\n'
  const touched = new Set([...difference.added, ...difference.changed.map(({ step }) => step)])
  const risks = after.plan.steps
    .filter(({ id, risk }) => touched.has(id) && risk === 'irreversible')
    .map(({ id }) => paint.red(`irreversible: ${id}`))
  const diffs = [...after.files].map(([place, text]) =>
    diffEditedFile(place.slice(place.indexOf(':') + 1), before.files.get(place) ?? null, text, false),
  )
  const details = [...risks, ...new Set(diffs)].filter(text => text !== '')
  return renderPlanDiffText(difference, paint) + details.map(text => `${text}\n`).join('')
}
