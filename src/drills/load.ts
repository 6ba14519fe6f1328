import { dirname, relative, resolve } from 'node:path'
import { CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { getSandbox } from '../adapters/terminal/sandbox.ts'
import { rememberSetValues } from '../adapters/terminal/setValues.ts'
import { formatInventoryFlag, rememberInventoryFlag } from '../adapters/terminal/inventoryFlag.ts'
import { joinUnlessAbsolute } from '../playbook/bases.ts'
import type { DrillFile } from '../playbook/generated/drill.gen.ts'
import { readFileKind } from '../playbook/read.ts'
import { allowInventoryAsPlaybook, listInventoriesFor } from '../workflow/observe/inventories.ts'
import { createFinding } from '../findings/finding.ts'
import {
  type Drill,
  type DrillIdentity,
  type DrillMode,
  drillModes,
  type ProcedureRecord,
  isSimulatedMode,
} from '../plan/drill.ts'
import { type Diagnostic, hasErrors } from '../playbook/diagnostic.ts'
import { formatDiagnosticCounts, renderDiagnostics } from '../playbook/renderDiagnostics.ts'
import { findRecipeByName, recipes } from '../procedures/recover/recipes.ts'
import { requireBackupSpec } from '../workflow/backups/backups.ts'
import { readPlaybookWithoutUnappliedEdits } from '../workflow/observe/appliedPlaybook.ts'
import { checkPlaybook, loadValidPlaybook, type ValidPlaybook } from '../workflow/observe/load.ts'
import { loadDrill } from './file/read.ts'
import { checkProcedures, loadProcedures, type Procedures } from './procedures.ts'
import { resolveDrill } from './file/resolve.ts'
import { SANDBOX_TITLE_PREFIX } from './report/phrases.ts'
import { resolveSpareDrill } from './file/spare.ts'
import { checkPlaybookIsDisposable } from '../procedures/copy/findings.ts'
import { withOriginal } from '../workflow/backups/original.ts'
import { requireNoErrorFindings } from '../workflow/observe/readHosts.ts'

export interface ValidDrill {
  /** The path as given on the command line. */
  readonly file: string
  readonly path: string
  readonly drill: Drill
  readonly identity: DrillIdentity
  readonly playbook: ValidPlaybook
  /**
   * For a drill that restores onto spare hosts: the playbook of these hosts. `playbook` is then the cluster that was backed up.
   */
  readonly spare?: ValidPlaybook
  readonly procedureByPhase?: Procedures
}

/** Names of the built-in recovery actions that a drill file may use in its `recover` and `failback` phases. */
export const recipeNames: readonly string[] = ['repair', 'apply', 'undo', ...recipes.map(({ name }) => name)]

export function doesDrillUseBackups({ phases }: Drill): boolean {
  return phases.some(
    phase =>
      phase.kind === 'backup' ||
      phase.kind === 'restore' ||
      ('recipe' in phase && findRecipeByName(phase.recipe)?.restores === true),
  )
}

/**
 * Lists the inventory files that could be passed with `-i` for this drill. The file that describes the drill's spare hosts is
 * excluded. Paths are relative to `cwd`.
 */
export function listInventoriesOfDrill(file: string, cwd: string): readonly string[] {
  const { cluster, spare } = loadDrill(resolve(cwd, file)).file ?? {}
  if (cluster === undefined) return []
  const isSpare = (name: string) =>
    spare && resolve(cwd, name) === resolve(cwd, dirname(file), spare.playbook)
  return listInventoriesFor(joinUnlessAbsolute(dirname(file), cluster), cwd).filter(name => !isSpare(name))
}

/**
 * Returns the absolute paths of the cluster's playbook and of the spare hosts' playbook. If the drill was given an inventory with
 * `-i`, that inventory is applied to the cluster's playbook.
 */
export function locatePlaybooksOfDrill(path: string, { cluster, spare }: DrillFile) {
  const folder = dirname(path)
  const playbookPath = resolve(folder, cluster)
  const sparePath = spare && resolve(folder, spare.playbook)
  rememberInventoryFlag(playbookPath, formatInventoryFlag(path), folder)
  if (sparePath) allowInventoryAsPlaybook(sparePath, playbookPath, folder)
  return { playbookPath, sparePath }
}

/**
 * Returns the problems of a drill file, or the errors of its playbook. Prints nothing.
 * @param inventory relative to the drill's folder
 */
export async function checkDrill(
  path: string,
  setValues?: readonly string[],
  inventory?: string,
): Promise<readonly Diagnostic[]> {
  const { file, diagnostics, locateFindings } = loadDrill(path)
  if (file === undefined || hasErrors(diagnostics)) return diagnostics
  const locate = (name: string) => joinUnlessAbsolute(dirname(path), name)
  const checkWith = (name: string | undefined) =>
    checkPlaybook(
      locate(file.cluster),
      setValues,
      name && relative(dirname(locate(file.cluster)), locate(name)),
    )
  const checkSpare = (name: string) =>
    readFileKind(locate(name)) === 'inventory' ? checkWith(name) : checkPlaybook(locate(name), setValues)
  const playbook = await checkWith(inventory)
  const spare = file.spare && (await checkSpare(file.spare.playbook))
  const errors = [...playbook.diagnostics, ...(spare?.diagnostics ?? [])].filter(
    ({ severity }) => severity === 'error',
  )
  if (playbook.topology === undefined || (spare && !spare.topology)) return [...diagnostics, ...errors]
  const { drill, findings } = spare?.topology
    ? resolveSpareDrill(file, spare.topology)
    : resolveDrill(file, playbook.topology, recipeNames)
  const lacksBackups = doesDrillUseBackups(drill) && playbook.topology.backup === undefined
  const message = `the drill needs backups, but ${file.cluster} has no 'backup'`
  const more = lacksBackups
    ? [createFinding('RB0123', ['cluster'], message, "add 'backup' to the playbook")]
    : []
  const procedures = await checkProcedures(drill, path, {
    topology: playbook.topology,
    path: playbook.file,
    set: setValues ?? [],
  })
  const invalidByFile = new Map(
    procedures.filter(one => hasErrors(one.checked.diagnostics)).map(one => [one.file, one.checked]),
  )
  return [
    ...diagnostics,
    ...locateFindings([...findings, ...more, ...procedures.flatMap(one => one.findings)]),
    ...invalidByFile.values().flatMap(checked => checked.diagnostics),
  ]
}

/**
 * Reads and validates a drill file and its playbook.
 * @param mode overrides the mode in the file
 * @throws CommandError if there are errors, after printing all problems
 */
export async function loadValidDrill(file: string, io: Io, mode?: string): Promise<ValidDrill> {
  const path = resolve(io.cwd, file)
  const parsed = loadDrill(path)
  const printAndCheck = (diagnostics: typeof parsed.diagnostics): void => {
    if (diagnostics.length === 0) return
    const fileDiagnostics = diagnostics.map(diagnostic => ({ ...diagnostic, file }))
    io.err(`${renderDiagnostics(fileDiagnostics, io.coloured.err)}\n`)
    if (hasErrors(fileDiagnostics))
      throw new CommandError(
        'invalid',
        `${file}: ${formatDiagnosticCounts(fileDiagnostics)}; nothing was done`,
      )
  }
  if (parsed.file === undefined || hasErrors(parsed.diagnostics)) {
    printAndCheck(parsed.diagnostics)
    throw new CommandError('invalid', `${file} is not a valid drill file; nothing was done`)
  }
  const { playbookPath, sparePath } = locatePlaybooksOfDrill(path, parsed.file)
  const validPlaybook = await loadValidPlaybook(playbookPath, io)
  rememberSetValues(path, file, validPlaybook.set)
  const spare = sparePath === undefined ? undefined : await loadValidPlaybook(sparePath, io)
  const { drill, findings } = spare
    ? resolveSpareDrill(parsed.file, spare.topology)
    : resolveDrill(parsed.file, validPlaybook.topology, recipeNames)
  const checked = await checkProcedures(drill, path, validPlaybook)
  const allFindings = [...findings, ...checked.flatMap(one => one.findings)]
  printAndCheck([...parsed.diagnostics, ...parsed.locateFindings(allFindings)])
  const procedureByPhase = await loadProcedures(checked, io)
  if (doesDrillUseBackups(drill)) requireBackupSpec(validPlaybook)
  if (spare) requireNoErrorFindings({ findings: checkPlaybookIsDisposable(spare.topology) })
  if (mode !== undefined && !drillModes.some(validMode => validMode === mode))
    throw new CommandError('usage', `'${mode}' is not a drill mode`, `one of ${drillModes.join(', ')}`)
  return {
    file,
    path,
    drill: {
      ...drill,
      ...(mode !== undefined && { mode: mode as DrillMode }),
      // A sandbox has simulated hosts. Mark the title, so that nobody mistakes the report for a test of real hosts.
      ...(getSandbox() !== undefined && { title: SANDBOX_TITLE_PREFIX + drill.title }),
    },
    identity: { file: parsed.digest ?? '', playbook: validPlaybook.digest },
    playbook: validPlaybook,
    procedureByPhase,
    ...(spare && { spare: withOriginal(spare, validPlaybook, 'whole') }),
  }
}

export function listProcedureRecords({ drill, procedureByPhase }: ValidDrill): readonly ProcedureRecord[] {
  return drill.phases.flatMap(phase => {
    const loaded = procedureByPhase?.get(phase.id)
    if (!loaded || !('recipe' in phase) || !phase.procedure) return []
    return { phase: phase.id, file: phase.procedure.file, set: loaded.set, digest: loaded.digest }
  })
}

/** Makes a drill on real hosts use the playbook as it was last applied, so that its recoveries do not apply pending edits. */
export async function withLastAppliedPlaybook(original: ValidDrill, io: Io): Promise<ValidDrill> {
  const { mode, title } = original.drill
  if (isSimulatedMode(mode) || original.spare) return original
  const lastApplied = await readPlaybookWithoutUnappliedEdits(original.playbook, io)
  const { file: drillFile } = loadDrill(original.path)
  const isPlaybookUnedited = lastApplied.topology === original.playbook.topology
  if (isPlaybookUnedited || !drillFile) return original
  const { drill, findings } = resolveDrill(drillFile, lastApplied.topology, recipeNames)
  const doesDrillNeedTheEdits = findings.some(({ severity }) => severity === 'error')
  if (doesDrillNeedTheEdits) return original
  printNotesOnIgnoredEdits(original.playbook, lastApplied, io)
  return { ...original, playbook: lastApplied, drill: { ...drill, mode, title } }
}

function printNotesOnIgnoredEdits(edited: ValidPlaybook, lastApplied: ValidPlaybook, io: Io): void {
  const newNotes = lastApplied.findings?.filter(finding => !edited.findings?.includes(finding)) ?? []
  for (const { code, message } of newNotes) io.err(`note[${code}] ${message}\n`)
}
