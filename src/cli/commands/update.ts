import { readdirSync, statSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findAnyInventory } from '../../workflow/observe/inventories.ts'
import { readText } from '../../playbook/read.ts'
import { renderDiagnostics } from '../../playbook/renderDiagnostics.ts'
import { type GitSource, isSameSource, LOCK_FILE, type Pin } from '../../playbook/stepLock.ts'
import {
  loadPlaybookWithPinnedCommits,
  planOnSimulatedHosts,
  renderPlanChange,
} from '../../workflow/sharedSteps/compare.ts'
import {
  fetchGitRevisionIntoCheckoutFolder,
  refetchGitCheckoutIfModified,
} from '../../workflow/sharedSteps/fetch.ts'
import {
  listGitSources,
  loadPinnedCommitsFromLockFile,
  pinGitSourcesTransitively,
  removeUnpinnedCheckouts,
  restorePinnedCheckouts,
  savePinnedCommitsToLockFile,
} from '../../workflow/sharedSteps/pins.ts'
import { loadPlaybookToApply } from '../../workflow/observe/load.ts'

type Pins = readonly Pin[]

export interface UpdateArgs {
  /** A playbook, or a folder of playbooks. */
  readonly file?: string
  readonly dryRun: boolean
  readonly locked: boolean
}

/** Downloads the step files that playbooks include from git, and records their commits in runbook.lock. */
export async function update({ file = '.', dryRun, locked }: UpdateArgs, io: Io): Promise<number> {
  if (dryRun && locked)
    throw new CommandError('usage', '--dry-run and --locked cannot be combined', 'leave one of them out')
  const target = resolve(io.cwd, file)
  const isFolder = statSync(target, { throwIfNoEntry: false })?.isDirectory() === true
  const folder = isFolder ? target : dirname(target)
  const playbooks = isFolder ? listPlaybooks(folder) : [target]
  if (playbooks.length === 0)
    throw new CommandError('usage', `there is no playbook in ${folder}`, 'name one: runbook update FILE')
  // Load each playbook the normal way first, so that syntax errors are reported as in every other command.
  for (const path of playbooks.filter(one => listGitSources(one, []) === undefined)) {
    const name = relative(io.cwd, path)
    // One invalid playbook should not block the update of a whole folder if its hosts come from another file (`hostsFrom`). That
    // file often does not exist yet.
    if (isFolder && !hasTopLevelKey(path, 'hosts'))
      io.err(
        `warning: ${name} is left out because it has errors; ${formatCommand({ verb: 'validate', file: name })} shows them\n`,
      )
    else await loadPlaybookToApply(name, io)
  }
  if (locked) {
    for (const pin of restorePinnedCheckouts(folder, playbooks, io)) io.out(`${describePin(pin)}\n`)
    return exits.ok
  }
  const oldPins = loadPinnedCommitsFromLockFile(folder)
  const fetched = pinGitSourcesTransitively(playbooks, source =>
    fetchGitRevisionIntoCheckoutFolder(folder, source, source.version, io),
  )
  const allPlaybooks = [...new Set([...playbooks, ...listPlaybooks(folder)])]
  const pins = [...fetched, ...listOldPinsToKeep(oldPins, fetched, allPlaybooks)]
  if (fetched.length === 0) io.out('no steps come from git\n')
  const previous = fetched.flatMap(pin => {
    const old = findOldPinReplacedBy(pin, oldPins, pins)
    io.out(`${describePin(pin)}${formatPinChangeSuffix(pin, old)}\n`)
    return old === undefined ? [] : [{ ...old, version: pin.version }]
  })
  const changed = fetched.filter(
    pin => !oldPins.some(old => isSameSource(old, pin) && old.commit === pin.commit),
  )
  const affected = allPlaybooks.filter(path =>
    listGitSources(path, pins)?.some(source => changed.some(pin => isSameSource(pin, source))),
  )
  if (affected.length > 0) for (const pin of oldPins) checkOutPinnedCommitOrWarn(folder, pin, io)
  let code: number = exits.ok
  for (const path of affected)
    if (!(await showPlanChange(path, [...previous, ...oldPins], pins, io))) code = exits.invalid
  if (!dryRun && pins.length + oldPins.length > 0) savePinnedCommitsToLockFile(folder, pins)
  removeUnpinnedCheckouts(folder, dryRun ? oldPins : pins)
  const [first] = affected
  if (first !== undefined)
    io.err(
      dryRun
        ? `${LOCK_FILE} was not changed\nnext: ${formatCommand({ verb: 'update', file })}\n`
        : `${LOCK_FILE} was written: commit it\nnext: ${formatCommand({ verb: 'plan', file: relative(io.cwd, first) })}\n`,
    )
  return code
}

function listPlaybooks(folder: string): readonly string[] {
  const dataFiles = readdirSync(folder).filter(name => /\.(ya?ml|json)$/.test(name))
  const paths = dataFiles.sort().map(name => join(folder, name))
  const keys = ['(runbook|extends)', 'name', 'hosts(From)?']
  return paths.filter(
    path => keys.every(key => hasTopLevelKey(path, key)) || findAnyInventory(path) !== undefined,
  )
}

function hasTopLevelKey(path: string, key: string): boolean {
  const text = readText(path)
  return typeof text === 'string' && new RegExp(`^(${key}|\\s*"${key}"):`, 'm').test(text)
}

/**
 * Returns the old runbook.lock entries that may still be needed. If we have not fetched every git source of every playbook in the
 * folder, we cannot tell which entries are unused, and keep them all.
 */
function listOldPinsToKeep(oldPins: Pins, fetchedPins: Pins, playbooks: readonly string[]): Pins {
  const isFetched = (source: GitSource): boolean => fetchedPins.some(pin => isSameSource(pin, source))
  const unfetchedPins = oldPins.filter(old => !isFetched(old))
  const mayNeedOldPin = (playbook: string): boolean => {
    const sources = listGitSources(playbook, [...fetchedPins, ...unfetchedPins])
    const isUnreadable = sources === undefined
    return isUnreadable || !sources.every(isFetched)
  }
  return playbooks.filter(mayNeedOldPin).length > 0 ? unfetchedPins : []
}

function findOldPinReplacedBy(pin: Pin, oldPins: Pins, pins: Pins): Pin | undefined {
  const ofRepository = oldPins.filter(({ git }) => git === pin.git)
  const ofSameTagOrBranch = ofRepository.find(old => isSameSource(old, pin))
  const noLongerUsed = ofRepository.find(old => !pins.some(current => isSameSource(current, old)))
  const anyToCompareWith = ofRepository.at(-1)
  return ofSameTagOrBranch ?? noLongerUsed ?? anyToCompareWith
}

function describePin({ git, version, commit }: Pin): string {
  return `${git} ${version}: ${commit.slice(0, 12)}`
}

function formatPinChangeSuffix(pin: Pin, old: Pin | undefined): string {
  if (old === undefined) return ', new'
  if (old.version !== pin.version) return `, was ${old.version} at ${old.commit.slice(0, 12)}`
  return old.commit === pin.commit
    ? ', unchanged'
    : `, MOVED in the repository, previously at ${old.commit.slice(0, 12)}`
}

/** Downloads the commit recorded in runbook.lock, to compare the old and new plans. A failure is only a warning. */
function checkOutPinnedCommitOrWarn(folder: string, pin: Pin, io: Io): void {
  try {
    refetchGitCheckoutIfModified(folder, pin, io)
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    io.err(`${error.message}\n`)
  }
}

/** Shows how the playbook's plan changes with the updated step files. Returns false if the playbook now has errors. */
async function showPlanChange(path: string, oldPins: Pins, pins: Pins, io: Io): Promise<boolean> {
  io.out(`\n${io.outStyle.bold(relative(io.cwd, path))}\n`)
  const loaded = await loadPlaybookWithPinnedCommits(path, pins, io.set ?? [])
  const after = await planOnSimulatedHosts(loaded)
  if (after === undefined) {
    const diagnostics = loaded.diagnostics.map(diagnostic => ({
      ...diagnostic,
      file: relative(io.cwd, diagnostic.file),
    }))
    io.err(`${renderDiagnostics(diagnostics, io.coloured.err)}\n`)
    return false
  }
  const before = await planOnSimulatedHosts(await loadPlaybookWithPinnedCommits(path, oldPins, io.set ?? []))
  if (before === undefined) io.out('there is no earlier plan to compare with\n')
  else io.out(renderPlanChange(before, after, io.outStyle))
  return true
}
