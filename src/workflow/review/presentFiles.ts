import { member, shown } from '../../catalog/os/text.ts'
import { canonical } from '../../plan/canonical.ts'
import { factKey } from '../../plan/fact.ts'
import { preview } from '../../plan/preview.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { showValue } from '../../plan/show.ts'
import type { FactRef, StepId, Value } from '../../plan/step.ts'
import { observe } from '../../run/observe.ts'
import type { Sessions, World } from '../../run/world.ts'
import { editDiff, editedFile, hasSecret, isPrivate } from '../../views/fileChange.ts'
import { maskedBefore } from '../../views/masked.ts'
import type { Survey } from '../reach/survey.ts'

/** A file that a step will write. */
interface Written {
  readonly ref: FactRef
  readonly name: string
  readonly isThere: boolean
  readonly isPrivate: boolean
  readonly after: string
  /** Set if the step copies a local file. The plan does not contain that text, so the diff is saved. */
  readonly copy?: { readonly step: StepId; readonly path: string }
}

/**
 * Reads the current content of the files that the plan will write, to show diffs. Skips files with secrets, because the
 * old content may hold a previous secret that cannot be masked.
 */
export async function presentFiles(
  survey: Survey,
  world: World,
  sessions: Sessions,
): Promise<SavedPlan['present']> {
  const outlooks = new Map(preview(survey.plan, survey.facts).map(outlook => [outlook.step, outlook.will]))
  const files = survey.plan.steps
    .filter(step => outlooks.get(step.id) !== 'hold')
    .flatMap(step =>
      step.run.flatMap((op): Written[] => {
        if (!('write' in op) || hasSecret(op.content)) return []
        const host = op.on ?? step.host
        const path = op.replaces ?? op.write
        const args = { path }
        const known = step.goal
          .filter(check => check.host === host && canonical(check.args ?? null) === canonical(args))
          .map(check => survey.facts.get(factKey(check)))
        const modes = [op.mode, ...known.map(fact => shown(member(fact, 'mode') ?? '0644'))]
        const copied =
          step.kind === 'step.file' && !modes.some(isPrivate) ? readCopied(op.content, world) : undefined
        return [
          {
            ref: { fact: 'os.filetext', host, args },
            name: `${host}:${path}`,
            isThere: !known.includes(null),
            isPrivate: modes.some(isPrivate),
            after: copied ?? showValue(op.content),
            ...(copied !== undefined && { copy: { step: step.id, path } }),
          },
        ]
      }),
    )
  const edits = survey.plan.steps.flatMap(step => {
    const check = outlooks.get(step.id) === 'hold' ? undefined : editedFile(step)
    if (check === undefined) return []
    const { host, args = null } = check
    const path = shown(member(args, 'path'))
    return [
      {
        step: step.id,
        path,
        before: { fact: 'os.filetext', host, args: { path } },
        after: { fact: 'step.edited', host, args },
      },
    ]
  })
  const { facts } = await observe(
    [
      ...files.flatMap(({ ref, isThere }) => (isThere ? [ref] : [])),
      ...edits.flatMap(({ before, after }) => [before, after]),
    ],
    world,
    sessions,
  )
  const diffs = edits.flatMap(({ step, path, before, after }): [string, string][] => {
    const old = facts.get(factKey(before))
    const edited = facts.get(factKey(after))
    const [oldText, text] = [old === null ? null : member(old, 'text'), member(edited, 'text')]
    if ((oldText !== null && typeof oldText !== 'string') || typeof text !== 'string') return []
    const redact = (words: string): string => world.redact.text(words)
    const isOwnerOnly = isPrivate(shown(member(edited, 'mode')))
    return [[step, editDiff(path, oldText === null ? null : redact(oldText), redact(text), isOwnerOnly)]]
  })
  return Object.fromEntries([
    ...diffs,
    ...files.flatMap(
      ({ ref, name, isThere, isPrivate: isOwnerOnly, after, copy }): [string, string | null][] => {
        const answer = isThere ? facts.get(factKey(ref)) : null
        const text = answer === null ? null : member(answer, 'text')
        if (text !== null && typeof text !== 'string') return []
        const before = text === null ? null : world.redact.text(text)
        if (copy !== undefined)
          return [[copy.step, editDiff(copy.path, before, world.redact.text(after), false)]]
        return [[name, before === null ? null : maskedBefore(before, after, isOwnerOnly)]]
      },
    ),
  ])
}

const MAX_DIFF_CHARACTERS = 64 * 1024

/** Returns the text of a local file, unless it is binary or too long for a diff. */
function readCopied(content: Value, world: World): string | undefined {
  if (typeof content !== 'object' || !('file' in content)) return undefined
  const text = world.file(content.file, content.sha256)
  return text.length <= MAX_DIFF_CHARACTERS && !text.includes('\0') ? text : undefined
}
