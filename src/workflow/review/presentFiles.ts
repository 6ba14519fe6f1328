import { getProperty, formatJsonValue } from '../../catalog/os/text.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { factKey } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/preview.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { showValue } from '../../plan/show.ts'
import type { FactRef, StepId, Value } from '../../plan/step.ts'
import { getNoteKey } from '../../plan/stepNote.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import type { Sessions, World } from '../../run/world.ts'
import { findNoteQuery } from '../../steps/kinds/planNotes.ts'
import { diffEditedFile, findLineEditCheck, hasSecret, isOwnerOnlyMode } from '../../views/fileChange.ts'
import { maskOldText } from '../../views/masked.ts'
import type { Survey } from '../reach/survey.ts'

/** A file that a step will write. */
interface PlannedFile {
  readonly ref: FactRef
  readonly name: string
  readonly isThere: boolean
  readonly isPrivate: boolean
  readonly after: string
  /** Set if the step copies a local file. The plan does not contain the file's text, so the diff is saved with the plan. */
  readonly copy?: { readonly step: StepId; readonly path: string }
}

/**
 * Reads the current content of the files that the plan will write, to show diffs. Skips files with secrets, because the
 * old content may hold a previous secret that cannot be masked.
 */
export async function readCurrentFiles(
  survey: Survey,
  world: World,
  sessions: Sessions,
): Promise<SavedPlan['present']> {
  const outlooks = new Map(
    forecastPlan(survey.plan, survey.facts).map(outlook => [outlook.step, outlook.will]),
  )
  const files = survey.plan.steps
    .filter(step => outlooks.get(step.id) !== 'hold')
    .flatMap(step =>
      step.run.flatMap((op): PlannedFile[] => {
        if (!('write' in op) || hasSecret(op.content)) return []
        const host = op.on ?? step.host
        const path = op.replaces ?? op.write
        const args = { path }
        const known = step.goal
          .filter(check => check.host === host && canonicalJson(check.args ?? null) === canonicalJson(args))
          .map(check => survey.facts.get(factKey(check)))
        const modes = [op.mode, ...known.map(fact => formatJsonValue(getProperty(fact, 'mode') ?? '0644'))]
        const copied =
          step.kind === 'step.file' && !modes.some(isOwnerOnlyMode)
            ? readDiffableFile(op.content, world)
            : undefined
        return [
          {
            ref: { fact: 'os.filetext', host, args },
            name: `${host}:${path}`,
            isThere: !known.includes(null),
            isPrivate: modes.some(isOwnerOnlyMode),
            after: copied ?? showValue(op.content),
            ...(copied !== undefined && { copy: { step: step.id, path } }),
          },
        ]
      }),
    )
  const edits = survey.plan.steps.flatMap(step => {
    const check = outlooks.get(step.id) === 'hold' ? undefined : findLineEditCheck(step)
    if (check === undefined) return []
    const { host, args = null } = check
    const path = formatJsonValue(getProperty(args, 'path'))
    return [
      {
        step: step.id,
        path,
        before: { fact: 'os.filetext', host, args: { path } },
        after: { fact: 'step.edited', host, args },
      },
    ]
  })
  const noteQueries = survey.plan.steps.flatMap(step => {
    const query = outlooks.get(step.id) === 'hold' ? undefined : findNoteQuery(step)
    return query === undefined ? [] : [{ ...query, key: getNoteKey(step) }]
  })
  const { facts } = await readFactsFromHosts(
    [
      ...files.flatMap(({ ref, isThere }) => (isThere ? [ref] : [])),
      ...edits.flatMap(({ before, after }) => [before, after]),
      ...noteQueries.map(({ ref }) => ref),
    ],
    world,
    sessions,
  )
  const diffs = edits.flatMap(({ step, path, before, after }): [string, string][] => {
    const old = facts.get(factKey(before))
    const edited = facts.get(factKey(after))
    const [oldText, text] = [old === null ? null : getProperty(old, 'text'), getProperty(edited, 'text')]
    if ((oldText !== null && typeof oldText !== 'string') || typeof text !== 'string') return []
    const redact = (words: string): string => world.redact.text(words)
    const isOwnerOnly = isOwnerOnlyMode(formatJsonValue(getProperty(edited, 'mode')))
    return [
      [step, diffEditedFile(path, oldText === null ? null : redact(oldText), redact(text), isOwnerOnly)],
    ]
  })
  const notes = noteQueries.flatMap(({ key, ref, describe }): [string, string][] => {
    const answer = facts.get(factKey(ref))
    const note = answer === undefined ? '' : describe(answer)
    return note === '' ? [] : [[key, note]]
  })
  return Object.fromEntries([
    ...notes,
    ...diffs,
    ...files.flatMap(
      ({ ref, name, isThere, isPrivate: isOwnerOnly, after, copy }): [string, string | null][] => {
        const answer = isThere ? facts.get(factKey(ref)) : null
        const text = answer === null ? null : getProperty(answer, 'text')
        if (text !== null && typeof text !== 'string') return []
        const before = text === null ? null : world.redact.text(text)
        if (copy !== undefined)
          return [[copy.step, diffEditedFile(copy.path, before, world.redact.text(after), false)]]
        return [[name, before === null ? null : maskOldText(before, after, isOwnerOnly)]]
      },
    ),
  ])
}

const MAX_DIFF_CHARACTERS = 64 * 1024

/** Returns the text of a local file, unless it is binary or too long for a diff. */
function readDiffableFile(content: Value, world: World): string | undefined {
  if (typeof content !== 'object' || !('file' in content)) return undefined
  const text = world.file(content.file, content.sha256)
  return text.length <= MAX_DIFF_CHARACTERS && !text.includes('\0') ? text : undefined
}
