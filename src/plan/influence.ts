import { listStepCommands, type Effects, getMember, getCheckedPath } from './effects.ts'
import { PENDING_MARKERS_FACT } from './markers.ts'
import {
  isInFolder,
  commandMayTouchPath,
  findAccessedPaths,
  mayChangeReachPath,
  VOLATILE_FOLDERS,
} from './commandPaths.ts'
import type { Check, Json, Step } from './step.ts'

/** The predicted effect of a step on a later check: none, unknown ('may'), it passes ('makes') or it fails ('breaks'). */
export type Influence = 'none' | 'may' | 'makes' | 'breaks'

/**
 * Returns a function that predicts how an earlier step on the same host affects `check`. The check is analysed once up front,
 * because the function is called for every earlier step.
 */
export function createEffectForecaster(check: Check, laterStep: Step): (effects: Effects) => Influence {
  // Two kinds of check need no prediction here. Pending `onChange` steps are predicted elsewhere. A precondition can stop a step,
  // but never makes a step necessary.
  if (check.fact === PENDING_MARKERS_FACT || laterStep.requires.some(({ fact }) => fact === check.fact))
    return () => 'none'
  const argv = getMember(check.args, 'argv')
  const path = findCheckedFile(check, laterStep)
  const isFileCheck = path !== undefined
  return effects => {
    const { touches } = effects
    if (touches === undefined || touches.facts?.includes(check.fact) === true) return 'may'
    if (Array.isArray(argv))
      return mayChangeCommandResult(effects, argv as readonly string[], laterStep) ? 'may' : 'none'
    for (const result of isFileCheck ? effects.knownPathStates : []) {
      const verdict = compareResult(result, path ?? '', check)
      if (verdict !== 'none') return verdict
    }
    const mayChange = isFileCheck
      ? mayStepChangeCheckedFile(effects, path, check)
      : mayChangeSetting(effects, check, laterStep)
    return mayChange || mayStepChangeCheckedPackageOrAccount(effects, check) ? 'may' : 'none'
  }
}

export function findCheckedFile(check: Check, step: Step): string | undefined {
  const path = getCheckedPath(check)
  if (path === undefined) return undefined
  const isCheckedByCommand = Array.isArray(getMember(check.args, 'argv'))
  const isWholeFolderOrMount = step.touches?.paths?.includes(path)
  return isCheckedByCommand || isWholeFolderOrMount ? undefined : path
}

/** True if the step may change the outcome of a read-only command. A command with unknown inputs depends on everything. */
function mayChangeCommandResult(
  { touches, knownPathStates, changedPaths: paths }: Effects,
  argv: readonly string[],
  laterStep: Step,
): boolean {
  const accessed = findAccessedPaths(argv)
  if (accessed === undefined || accessed.writes.length > 0) return true
  const changedPaths = [...paths, ...knownPathStates.map(({ path }) => path)]
  if (accessed.reads.some(path => changedPaths.some(other => pathsOverlap(path, other)))) return true
  if (touches?.programs === undefined) return false
  // The earlier step starts programs, which could write to almost any file. We assume that they do not touch the later step's own
  // output files.
  const ownFiles = touches.commands
    ? []
    : listStepCommands(laterStep).flatMap(command => findAccessedPaths(command.argv)?.writes ?? [])
  const untouchedPaths = [...touches.programs.spare, ...ownFiles]
  return accessed.reads.some(
    path => isVolatile(path) || !untouchedPaths.some(folder => isInFolder(path, folder)),
  )
}

function mayStepChangeCheckedFile(
  { touches, changedPaths, unanalyzedCommandText }: Effects,
  path: string,
  check: Check,
): boolean {
  const isExpectedToExist = wantsPresence(check)
  if (changedPaths.some(changed => mayChangeReachPath(changed, path, isExpectedToExist))) return true
  const startsOrStopsPrograms = touches?.programs !== undefined
  if (startsOrStopsPrograms && isVolatile(path)) return true
  const runsArbitraryCommand = unanalyzedCommandText !== ''
  if (!runsArbitraryCommand) return false
  // An arbitrary command might delete any file, so it can always break a check that a file exists.
  const wouldDeletionBreakCheck = onlyAsksForExistence(check)
  return wouldDeletionBreakCheck || commandMayTouchPath(unanalyzedCommandText, path, isExpectedToExist)
}

/** True if the step may affect a check that is not about a file, such as a check of a service, package, account or port. */
function mayChangeSetting(
  { step, touches, knownPathStates, writtenPaths, unanalyzedCommandText }: Effects,
  check: Check,
  laterStep: Step,
): boolean {
  if (getMember(check.args, 'port') !== undefined || getMember(check.args, 'url') !== undefined)
    return touches?.programs !== undefined
  const subject = getCheckedPathOrName(check)
  const isOfSameSubject = (other: Check): boolean =>
    other.fact === check.fact && getCheckedPathOrName(other) === subject
  if (subject !== undefined && step.goal.some(isOfSameSubject)) return true
  if (subject !== undefined && containsWordStartingWith(unanalyzedCommandText, subject)) return true
  // Also report a change if the earlier step writes the file that stores the checked setting, such as the passwd file.
  return (laterStep.touches?.paths ?? []).some(
    settingFile =>
      knownPathStates.some(
        ({ path, is }) =>
          isInFolder(path, settingFile) || ((is === null || is === 'same') && isInFolder(settingFile, path)),
      ) ||
      writtenPaths.some(path => pathsOverlap(path, settingFile)) ||
      (unanalyzedCommandText !== '' && commandMayTouchPath(unanalyzedCommandText, settingFile, false)),
  )
}

function mayStepChangeCheckedPackageOrAccount({ touches }: Effects, check: Check): boolean {
  const { addsUnknown: mayInstallAnything, names: changedNames } = touches ?? {}
  const expectsAbsence = !wantsPresence(check)
  if (mayInstallAnything && expectsAbsence) return true
  if (changedNames === undefined) return false
  const mentionsChanged = (text: string) => changedNames.some(name => containsWordStartingWith(text, name))
  return listNamesInCheck(check).some(mentionsChanged)
}

function listNamesInCheck(check: Check): readonly string[] {
  const accounts = ['owner', 'group'].map(field => getMember(check.is, field))
  return [getCheckedPathOrName(check), ...accounts].filter(name => typeof name === 'string')
}

/** Forecasts whether a check of `path` will pass after an earlier step has created, changed or removed `result.path`. */
function compareResult(result: Effects['knownPathStates'][number], path: string, check: Check): Influence {
  const isWanted = wantsPresence(check)
  const asksExistence = onlyAsksForExistence(check)
  if (result.is === null) {
    if (!isInFolder(path, result.path)) return 'none'
    return isWanted && getMember(check.args, 'state') !== 'absent' ? 'breaks' : 'makes'
  }
  if (path !== result.path) {
    // We cannot predict the files inside a changed symlink, an extracted archive or a git checkout.
    const hidesContent = result.is === 'same' || getMember(result.is, 'target') !== undefined
    if (hidesContent && isInFolder(path, result.path)) return 'may'
    if (!isInFolder(result.path, path)) return 'none'
    return isWanted ? (asksExistence ? 'makes' : 'none') : 'breaks'
  }
  if (!isWanted) return 'breaks'
  if (asksExistence) return 'makes'
  // Assume that two steps that edit the same file do not undo each other's lines. Validation rejects conflicting edits.
  if (getMember(check.args, 'text') !== undefined) return result.is === 'same' ? 'none' : 'may'
  if (result.is === 'same' || check.is === 'same') return 'may'
  const verdicts = Object.entries(check.is as { readonly [name: string]: Json }).map(([name, wanted]) => {
    const value = getMember(result.is, name)
    // The field `same` compares a file with a secret. We cannot predict that result, because planning reads no secrets.
    return value === undefined || name === 'same' ? 'may' : value === wanted ? 'makes' : 'breaks'
  })
  return verdicts.includes('breaks') ? 'breaks' : verdicts.includes('may') ? 'may' : 'makes'
}

function wantsPresence({ is }: Check): boolean {
  return is !== null && is !== false
}

function onlyAsksForExistence({ is: expected }: Check): boolean {
  return expected === true
}

function getCheckedPathOrName(check: Check): string | undefined {
  const name = getMember(check.args, 'name')
  return getCheckedPath(check) ?? (typeof name === 'string' ? name.replace(/\.service$/, '') : undefined)
}

function containsWordStartingWith(text: string, prefix: string): boolean {
  for (let index = text.indexOf(prefix); index >= 0; index = text.indexOf(prefix, index + 1))
    if (!/[A-Za-z0-9]/.test(text[index - 1] ?? '')) return true
  return false
}

function pathsOverlap(path: string, other: string): boolean {
  return isInFolder(path, other) || isInFolder(other, path)
}

function isVolatile(path: string): boolean {
  return VOLATILE_FOLDERS.some(folder => isInFolder(path, folder))
}
