import { listStepCommands, type Effects, getMember, getPathOfCheck } from './effects.ts'
import { OWED_FACT } from './owed.ts'
import { isInFolder, mentionsPath, findAccessedPaths, VOLATILE_FOLDERS } from './commandPaths.ts'
import type { Check, Json, Step } from './step.ts'

/** The effect of a step on a later check. 'may': unknown beforehand. 'makes' and 'breaks': the check then certainly holds, or fails. */
export type Influence = 'none' | 'may' | 'makes' | 'breaks'

/**
 * Returns the effect of a step on a check of the later playbook step `asking`, on the same host. Steps declare what they touch.
 * The arguments of the check tell what it is about: a command (`argv`), a `path`, the network (`port`, `url`) or a `name`.
 */
export function predictEffectOnCheck(effects: Effects, check: Check, laterStep: Step): Influence {
  // `Step.leaves` predicts owed restarts, and a precondition is no reason to run a step.
  if (check.fact === OWED_FACT || laterStep.requires.some(({ fact }) => fact === check.fact)) return 'none'
  const { touches } = effects
  if (touches === undefined || touches.facts?.includes(check.fact) === true) return 'may'
  const argv = getMember(check.args, 'argv')
  if (Array.isArray(argv))
    return mayChangeCommandResult(effects, argv as readonly string[], laterStep) ? 'may' : 'none'
  const path = getPathOfCheck(check)
  // A mount point is among the paths that its step touches, and is checked as a mount, not as a file.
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
  // Assume that other programs do not change a file that the checked step writes itself. Playbook commands might.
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
  // Any command may remove the path that `creates` names.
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
  // A setting can also change through the files that store it, which its step lists in `touches`.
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

/** True if the check mentions a name that the step touches, or wants something absent that the step may bring along. */
function mayChangeNamedObject({ touches }: Effects, check: Check): boolean {
  if (touches?.addsUnknown && !wantsPresence(check)) return true
  const names = touches?.names
  if (names === undefined) return false
  return [checkSubject(check), getMember(check.is, 'owner'), getMember(check.is, 'group')].some(
    word => typeof word === 'string' && names.some(name => containsWordStartingWith(word, name)),
  )
}

/** Judges a check of `path` by the known state of one path after the step. */
function compareResult(result: Effects['results'][number], path: string, check: Check): Influence {
  const isWanted = wantsPresence(check)
  const asksExistence = check.is === true
  if (result.is === null) {
    if (!isInFolder(path, result.path)) return 'none'
    return isWanted && getMember(check.args, 'state') !== 'absent' ? 'breaks' : 'makes'
  }
  if (path !== result.path) {
    // The content is unknown behind a changed link, and in a folder from an archive or a repository.
    const hidesContent = result.is === 'same' || getMember(result.is, 'target') !== undefined
    if (hidesContent && isInFolder(path, result.path)) return 'may'
    if (!isInFolder(result.path, path)) return 'none'
    return isWanted ? (asksExistence ? 'makes' : 'none') : 'breaks'
  }
  if (!isWanted) return 'breaks'
  if (asksExistence) return 'makes'
  // Two steps that edit lines of one file do not conflict, or the playbook is refused.
  if (getMember(check.args, 'text') !== undefined) return result.is === 'same' ? 'none' : 'may'
  if (result.is === 'same' || check.is === 'same') return 'may'
  const verdicts = Object.entries(check.is as { readonly [name: string]: Json }).map(([name, wanted]) => {
    const value = getMember(result.is, name)
    // `same` refers to a secret text, which cannot be compared here.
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
