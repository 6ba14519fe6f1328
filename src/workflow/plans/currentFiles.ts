import { getProperty, formatJsonValue } from '../../os/text.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { factKey } from '../../plan/fact.ts'
import { listStepsThatMayRun } from '../../plan/forecast.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { FactRef, Step, StepId, Value } from '../../plan/step.ts'
import { getRemarkKey } from '../../plan/stepRemark.ts'
import { bindValue } from '../../run/bind.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'
import { getOwnTextOfEdit } from '../../steps/kinds/editFile.ts'
import { findRemarkQuery } from '../../steps/kinds/planRemarks.ts'
import {
  diffFileWithSecretsMasked,
  diffOwnLinesOnly,
  findLineEditCheck,
  hasSecret,
  isGeneratedWithSecret,
  isWorldReadableMode,
} from '../../views/fileChange.ts'
import { maskOldText } from '../../views/masked.ts'
import { hideLinesOfHost, type Piece, showFileContent } from '../../views/secretFile.ts'
import type { Observation } from '../observe/observation.ts'

interface PlannedFile {
  readonly ref: FactRef
  readonly name: string
  readonly exists: boolean
  readonly isPrivate: boolean
  readonly after: string
  /** Set if the new content has a secret. */
  readonly secretContent?: Value
  /** Set if the step uploads a local file. The saved plan then stores only that file's diff, not its whole text. */
  readonly copy?: { readonly step: StepId; readonly path: string }
}

/**
 * Returns the file contents to show in a plan's diffs, depending on who will read them.
 * - 'anybody' sees only lines from the playbook, since readers of a comment, log or saved plan may have no account on the host.
 * - 'operator', the user at the terminal, can also see the existing lines of world-readable files.
 */
export type ShowFiles = (reader: 'anybody' | 'operator') => SavedPlan['present']

/**
 * Reads the files that the plan will overwrite on the hosts, to show diffs. For a file with secrets, lines that exist only on the
 * host are never shown: they may hold an old secret, which runbook does not know and so cannot mask.
 */
export async function readCurrentFiles(
  observation: Observation,
  runtime: Runtime,
  sessions: Sessions,
): Promise<ShowFiles> {
  const { plan } = observation
  const pendingSteps = listStepsThatMayRun(plan, observation.facts)
  const files = pendingSteps.flatMap(step => listPlannedFiles(step, observation, runtime))
  const edits = pendingSteps.flatMap(step => {
    const check = findLineEditCheck(step)
    if (check === undefined) return []
    const { host, args = null } = check
    const path = formatJsonValue(getProperty(args, 'path'))
    const before = { fact: 'os.filetext', host, args: { path } }
    return [{ step: step.id, path, before, after: { fact: 'step.edited', host, args } }]
  })
  const remarkQueries = pendingSteps.flatMap(step => {
    const query = findRemarkQuery(step)
    return query === undefined ? [] : [{ ...query, key: getRemarkKey(step) }]
  })
  const queries = [
    ...files.filter(({ exists }) => exists).map(({ ref }) => ref),
    ...edits.flatMap(({ before, after }) => [before, after]),
    ...remarkQueries.map(({ ref }) => ref),
  ]
  // A restore's plan may refer to a host that is named in the backup but missing from the playbook.
  // Such a plan is refused with an error anyway, so do not query that host.
  const ofKnownHosts = queries.filter(({ host }) => Object.hasOwn(plan.hosts, host))
  const { facts } = await readFactsFromHosts(ofKnownHosts, runtime, sessions)
  /** Returns a file's text with secrets redacted: null if the file does not exist, undefined if it could not be read. */
  const getText = (ref: FactRef): string | null | undefined => {
    const answer = facts.get(factKey(ref))
    const text = answer === null ? null : getProperty(answer, 'text')
    if (typeof text === 'string') return runtime.redact.text(text)
    return text === null ? null : undefined
  }
  const secretFiles = new Map<string, string>()
  for (const { ref, name, secretContent } of files) {
    const hostText = getProperty(facts.get(factKey(ref)), 'text')
    if (secretContent !== undefined && typeof hostText === 'string')
      secretFiles.set(name, hideLinesOfHost(hostText, await listPieces(secretContent, runtime)))
  }
  return reader => {
    const contents: { [key: string]: string | null } = {}
    for (const { key, ref, describe } of remarkQueries) {
      const answer = facts.get(factKey(ref))
      const remark = answer === undefined ? '' : describe(answer)
      if (remark !== '') contents[key] = remark
    }
    for (const { step, path, before, after } of edits) {
      const [oldText, newText] = [getText(before), getText(after)]
      if (oldText === undefined || typeof newText !== 'string') continue
      const mode = formatJsonValue(getProperty(facts.get(factKey(after)), 'mode'))
      contents[step] =
        reader === 'operator' && isWorldReadableMode(mode)
          ? diffFileWithSecretsMasked(path, oldText, newText)
          : diffOwnLinesOnly(path, oldText, newText, getOwnTextOfEdit(after.args))
    }
    for (const { ref, name, exists, isPrivate, after, copy } of files) {
      const before = exists ? getText(ref) : null
      if (before === undefined) continue
      // Check by file name whether the file has secrets, because a different step may write them.
      const withoutHostLines = secretFiles.get(name)
      const hidesOldLines = isPrivate || reader === 'anybody' || withoutHostLines !== undefined
      if (copy)
        contents[copy.step] = diffFileWithSecretsMasked(
          copy.path,
          before,
          runtime.redact.text(after),
          hidesOldLines,
        )
      else if (withoutHostLines !== undefined) contents[name] = maskOldText(withoutHostLines, after)
      else contents[name] = before === null ? null : maskOldText(before, after, hidesOldLines)
    }
    return contents
  }
}

async function listPieces(content: Value, runtime: Runtime): Promise<readonly Piece[]> {
  if (typeof content === 'object' && 'join' in content)
    return (await Promise.all(content.join.map(part => listPieces(part, runtime)))).flat()
  const askNoHost = () => Promise.resolve(undefined)
  const written = await bindValue(content, runtime, askNoHost).catch(() => undefined)
  return [{ shown: showFileContent(content), written }]
}

function listPlannedFiles(step: Step, { facts }: Observation, runtime: Runtime): readonly PlannedFile[] {
  return step.run.flatMap(op => {
    if (!('write' in op) || isGeneratedWithSecret(step, op.content)) return []
    const host = op.on ?? step.host
    const path = op.replaces ?? op.write
    const fileStates = step.goal
      .filter(check => check.host === host && canonicalJson(check.args ?? null) === canonicalJson({ path }))
      .map(check => facts.get(factKey(check)))
    const modes = [op.mode, ...fileStates.map(state => formatJsonValue(getProperty(state, 'mode') ?? '0644'))]
    const isPrivate = !modes.every(isWorldReadableMode)
    const copiedText =
      step.kind === 'step.file' && !isPrivate ? readLocalFileIfSmallText(op.content, runtime) : undefined
    return {
      ref: { fact: 'os.filetext', host, args: { path } },
      name: `${host}:${path}`,
      exists: !fileStates.includes(null),
      isPrivate,
      after: copiedText ?? showFileContent(op.content),
      ...(hasSecret(op.content) && { secretContent: op.content }),
      ...(copiedText !== undefined && { copy: { step: step.id, path } }),
    }
  })
}

const MAX_DIFF_CHARACTERS = 64 * 1024

function readLocalFileIfSmallText(content: Value, runtime: Runtime): string | undefined {
  if (typeof content !== 'object' || !('file' in content)) return undefined
  const text = runtime.file(content.file, content.sha256)
  return text.length <= MAX_DIFF_CHARACTERS && !text.includes('\0') ? text : undefined
}
