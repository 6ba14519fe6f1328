import { listStepCommands, type Effects, getMember, getPathOfCheck } from './effects.ts'
import { OWED_FACT } from './owed.ts'
import { isInFolder, mentionsPath, findAccessedPaths, VOLATILE_FOLDERS } from './commandPaths.ts'
import type { Check, Json, Step } from './step.ts'

/**
 * How a step affects a later check. 'may': the effect is unknown. 'makes': the check will pass. 'breaks': the
 * check will fail.
 */
export type Influence = 'none' | 'may' | 'makes' | 'breaks'

/**
 * Predicts how a step affects a check of a later user-defined step on the same host.
 * Compares what the step declares that it changes with the check's subject: a command (`argv`), a `path`, the
 * network (`port`, `url`) or a `name`.
 */
export function predictEffectOnCheck(effects: Effects, check: Check, laterStep: Step): Influence {
  // Ignore pending `onChange` triggers, which are predicted separately, and preconditions, which never cause a
  // step to run.
  if (check.fact === OWED_FACT || laterStep.requires.some(({ fact }) => fact === check.fact)) return 'none'
  const { touches } = effects
  if (touches === undefined || touches.facts?.includes(check.fact) === true) return 'may'
  const argv = getMember(check.args, 'argv')
  if (Array.isArray(argv))
    return mayChangeCommandResult(effects, argv as readonly string[], laterStep) ? 'may' : 'none'
  const path = getPathOfCheck(check)
  // A mount step lists its mount point among its changed paths, but checks it as a mount.
  // Do not treat that as a file check.
  const checksForeignFile = path !== undefined && laterStep.touches?.paths?.includes(path) !== true
  for (const result of checksForeignFile ? effects.results : []) {
    const verdict = compareResult(result, path ?? '', check)
    if (verdict !== 'none') return verdict
  }
  const mayChange = checksForeignFile
    ? mayChangeFile(effects, path, check)
    : mayChangeSetting(effects, check, laterStep)
  return mayChange || mayChangeNamedObject(effects, check) ? 'may' : 'none'
}

/** True if the step may change the outcome of a read-only command. A command with unknown inputs depends on everything. */
function mayChangeCommandResult(
  { touches, results, paths }: Effects,
  argv: readonly string[],
  laterStep: Step,
): boolean {
  const accessed = findAccessedPaths(argv)
  if (accessed === undefined || accessed.writes.length > 0) return true
  const changedPaths = [...paths, ...results.map(({ path }) => path)]
  if (accessed.reads.some(path => changedPaths.some(other => pathsOverlap(path, other)))) return true
  if (touches?.programs === undefined) return false
  // Assume that programs started by other steps do not change a file that the checked step writes itself.
  // User commands still might.
  const ownFiles = touches.commands
    ? []
    : listStepCommands(laterStep).flatMap(command => findAccessedPaths(command.argv)?.writes ?? [])
  const untouchedPaths = [...touches.programs.spare, ...ownFiles]
  return accessed.reads.some(
    path => isVolatile(path) || !untouchedPaths.some(folder => isInFolder(path, folder)),
  )
}

function mayChangeFile({ touches, paths, text }: Effects, path: string, check: Check): boolean {
  const mustExist = wantsPresence(check)
  if (paths.some(other => isInFolder(path, other) || (!mustExist && isInFolder(other, path)))) return true
  if (touches?.programs !== undefined && isVolatile(path)) return true
  // Any command might delete the path in a step's `creates`, even without mentioning it.
  return text !== '' && (check.is === true || mentionsPath(text, path, mustExist))
}

/** True if the step may change a service, a package, an account, a mount, a system setting or what answers on the network. */
function mayChangeSetting(
  { step, touches, results, writes, text }: Effects,
  check: Check,
  laterStep: Step,
): boolean {
  if (getMember(check.args, 'port') !== undefined || getMember(check.args, 'url') !== undefined)
    return touches?.programs !== undefined
  const subject = checkSubject(check)
  if (
    subject !== undefined &&
    step.goal.some(goalCheck => goalCheck.fact === check.fact && checkSubject(goalCheck) === subject)
  )
    return true
  if (subject !== undefined && containsWordStartingWith(text, subject)) return true
  // A setting can also change through the files that store it.
  // The step that manages the setting lists those files in `touches`.
  return (laterStep.touches?.paths ?? []).some(
    store =>
      results.some(
        ({ path, is }) =>
          isInFolder(path, store) || ((is === null || is === 'same') && isInFolder(store, path)),
      ) ||
      writes.some(path => pathsOverlap(path, store)) ||
      (text !== '' && mentionsPath(text, store, false)),
  )
}

/**
 * True if the step may affect a check about a package or account: the step changes that name, or may add
 * something that the check wants absent.
 */
function mayChangeNamedObject({ touches }: Effects, check: Check): boolean {
  if (touches?.addsUnknown && !wantsPresence(check)) return true
  const names = touches?.names
  if (names === undefined) return false
  return [checkSubject(check), getMember(check.is, 'owner'), getMember(check.is, 'group')].some(
    word => typeof word === 'string' && names.some(name => containsWordStartingWith(word, name)),
  )
}

/** Predicts a check on `path`, given the known state of one path that the step changes. */
function compareResult(result: Effects['results'][number], path: string, check: Check): Influence {
  const isWanted = wantsPresence(check)
  const asksExistence = check.is === true
  if (result.is === null) {
    if (!isInFolder(path, result.path)) return 'none'
    return isWanted && getMember(check.args, 'state') !== 'absent' ? 'breaks' : 'makes'
  }
  if (path !== result.path) {
    // Files below a changed symlink, an extracted archive or a git checkout have unknown content.
    const hidesContent = result.is === 'same' || getMember(result.is, 'target') !== undefined
    if (hidesContent && isInFolder(path, result.path)) return 'may'
    if (!isInFolder(result.path, path)) return 'none'
    return isWanted ? (asksExistence ? 'makes' : 'none') : 'breaks'
  }
  if (!isWanted) return 'breaks'
  if (asksExistence) return 'makes'
  // Assume that line edits of one file do not affect each other, because validation rejects conflicting edits.
  if (getMember(check.args, 'text') !== undefined) return result.is === 'same' ? 'none' : 'may'
  if (result.is === 'same' || check.is === 'same') return 'may'
  const verdicts = Object.entries(check.is as { readonly [name: string]: Json }).map(([name, wanted]) => {
    const value = getMember(result.is, name)
    // The field `same` stands for content with a secret, which cannot be compared here.
    return value === undefined || name === 'same' ? 'may' : value === wanted ? 'makes' : 'breaks'
  })
  return verdicts.includes('breaks') ? 'breaks' : verdicts.includes('may') ? 'may' : 'makes'
}

function wantsPresence({ is }: Check): boolean {
  return is !== null && is !== false
}

function checkSubject(check: Check): string | undefined {
  const name = getMember(check.args, 'name')
  return getPathOfCheck(check) ?? (typeof name === 'string' ? name.replace(/\.service$/, '') : undefined)
}

/** True if a word of the text is the name or begins with it (chrony, chronyd). */
function containsWordStartingWith(text: string, name: string): boolean {
  for (let at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1))
    if (!/[A-Za-z0-9]/.test(text[at - 1] ?? '')) return true
  return false
}

function pathsOverlap(path: string, other: string): boolean {
  return isInFolder(path, other) || isInFolder(other, path)
}

function isVolatile(path: string): boolean {
  return VOLATILE_FOLDERS.some(folder => isInFolder(path, folder))
}
