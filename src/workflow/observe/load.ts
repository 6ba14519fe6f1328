import { existsSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { CommandError, DefaultFileMissing } from '../../adapters/terminal/exit.ts'
import { insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import {
  findPlaybookOfInventory,
  getInventory,
  nameWithInventory,
  rememberInventory,
} from '../../adapters/terminal/inventoryFlag.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { requireNoRunId } from '../../adapters/terminal/runId.ts'
import { getSandbox } from '../../adapters/terminal/sandbox.ts'
import { rememberSetValues, getSetFlagAssignments } from '../../adapters/terminal/setValues.ts'
import { workingFolder } from '../../adapters/terminal/thisProcess.ts'
import type { Edit } from '../../compile/repair.ts'
import { type Finding, means, tolerateRisk } from '../../findings/finding.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import type { Digest, HostName, Value } from '../../plan/step.ts'
import {
  type ClusterSections,
  pickClusterSections,
  withRecordedValues,
} from '../../diagnosis/clusterSections.ts'
import type { Playbook } from '../../playbook/generated/schema.gen.ts'
import { hasErrors } from '../../playbook/diagnostic.ts'
import { formatPlaybook } from '../../playbook/formatPlaybook.ts'
import {
  createLocalFileReader,
  type LoadedPlaybook,
  loadPlaybook,
  readPlaybook,
} from '../../playbook/read.ts'
import { renderDiagnostics } from '../../playbook/renderDiagnostics.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkPlaybookRules } from '../../procedures/catalog/rules.ts'
import type { PlacedFinding } from '../../views/planReport.ts'
import { checkCustomCertificates } from './certificates.ts'
import { nameFlagsThatSelectHosts, parseWithoutFlag } from './excludeHosts.ts'
import { parseOnlyFlag } from './onlyFlag.ts'
import { listStackScriptsToParse } from '../../steps/language/stackScripts.ts'
import { moveSingleSteps } from '../../steps/once.ts'
import { leaveInputOpen } from '../../playbook/inputs.ts'
import { askForInputs } from './askForInputs.ts'

/** Overrides which backup a restore or a repair uses, and where it reads the backups from. */
export interface BackupChoice {
  /** The backup that a repair restores instead of the best one. Set if `--restore` names exactly one backup. */
  readonly namedBackup?: string | undefined
  /** A folder with backups fetched from the restic repository. It replaces `backup.to` while that store cannot be read. */
  readonly backupFolder?: string | undefined
}

/** All that is needed to load the same playbook again. */
export interface PlaybookSource extends BackupChoice {
  /** The playbook's path as typed on the command line. */
  readonly file: string
}

export interface ValidPlaybook extends PlaybookSource {
  readonly path: string
  /** Base folder for the relative paths of files and secrets. */
  readonly folder: string
  readonly topology: Topology
  readonly digest: Digest
  readonly set: readonly string[]
  /** Sorted list of the excluded hosts, which are neither queried nor changed. */
  readonly without: readonly HostName[]
  /** The excluded hosts that the user has declared lost. Any other excluded host may still be alive. */
  readonly declaredLost?: readonly HostName[]
  /**
   * Candidates for the swarm manager to query, if the run needs a manager and `--only` selects none.
   * The first is tried first. The others stay in `without` until `readHosts` has chosen a manager that sees a leader.
   */
  readonly spareManagers?: readonly HostName[]
  /** The warnings and notes that `validate` reports, except those about certificates. */
  readonly findings?: readonly Finding[]
  /**
   * True if the playbook sets `ssh.connectTimeoutSeconds` explicitly. `topology` cannot tell, because it has the default filled
   * in.
   */
  readonly hasOwnConnectTimeout?: boolean
  /**
   * Data for comparing the playbook with its last applied version, which the hosts store.
   * - `written`: the playbook as written
   * - `sections`: the part of the playbook that the hosts store
   * - `resolveWith`: resolves the playbook with other values for those sections
   */
  readonly cluster?: {
    readonly written: Playbook
    readonly sections: ClusterSections
    readonly resolveWith: (sections: ClusterSections, storage?: object) => Promise<Topology | undefined>
  }
  /** Set if `topology` describes the running cluster, without the playbook's unapplied edits. `edit` describes those edits. */
  readonly baseline?: {
    readonly edit?: Edit
    /** Playbook keys that keep their edited value in `topology`, because their old value is not available. */
    readonly unavoidableEditKeys?: readonly string[]
    /** True if a repair would also apply some pending playbook edits to healthy cluster members. */
    readonly isEntangled?: boolean
  }
  /** Provides made-up secrets for simulated hosts. Set when the values must stay the same across commands, as in a sandbox. */
  readonly secret?: (reference: string) => string
  /** Adds to each finding its file, line and column in the playbook. */
  readonly place: (findings: readonly Finding[]) => readonly PlacedFinding[]
}

type LoadArgs = [
  source: string | PlaybookSource,
  io: Io,
  prune?: boolean,
  without?: string | undefined,
  only?: string | undefined,
]

/** Loads a playbook and applies `--prune`, `--without` and `--only`. Prints the diagnostics and throws if it has errors. */
export const loadPlaybookToApply = (...args: LoadArgs) => load({}, ...args)

/** Like `loadPlaybookToApply`, for commands that work on the running cluster. Errors about a risk become warnings. */
export const loadValidPlaybook = (...args: LoadArgs) => load({ toleratesRisks: true }, ...args)

/** Like `loadValidPlaybook`, for commands that only connect to hosts. Required variables need no values. */
export const loadPlaybookForItsHosts = (...args: LoadArgs) =>
  load({ toleratesRisks: true, needsNoVariables: true }, ...args)

/** Loads a playbook for `runbook status`. Inputs of a one-off procedure need no values, since its steps are ignored. */
export const loadPlaybookForStatus = (...args: LoadArgs) =>
  load({ toleratesRisks: true, skipsProcedure: true }, ...args)

/** Loads a playbook that another file refers to. Variables are set from `values` instead of `--set`. */
export const loadPlaybookWithValues = (
  file: string,
  values: readonly string[],
  without: readonly HostName[],
  io: Io,
) => load({ toleratesRisks: true, values }, file, io, false, without.length > 0 ? without.join() : undefined)

interface LoadOptions {
  readonly values?: readonly string[]
  readonly toleratesRisks?: true
  readonly needsNoVariables?: true
  readonly skipsProcedure?: true
}

async function load(
  { toleratesRisks, needsNoVariables, skipsProcedure, values }: LoadOptions,
  given: string | PlaybookSource,
  io: Io,
  prune = false,
  without?: string,
  only?: string,
): Promise<ValidPlaybook> {
  const { file, namedBackup, backupFolder }: PlaybookSource =
    typeof given === 'string' ? { file: given } : given
  const named = resolve(io.cwd, file)
  const remembered = getSetFlagAssignments(named)
  let set = values ?? (io.set !== undefined && io.set.length > 0 ? io.set : remembered)
  if (!values) rememberSetValues(named, file, set)
  rememberInventory(named, file, getInventory(named))
  const path = findPlaybookOfInventory(named) ?? named
  const inventory = path === named ? getInventory(path) : relative(dirname(path), named)
  const playbookFile = path === named ? file : relative(io.cwd, path)
  // TLS certificates are checked later, once the plan exists: a bad certificate matters only if the plan uses it.
  const source = io.cwd === workingFolder() ? playbookFile : path
  const checks = { checkFiles: await prepareCheckOfNeighbours(path, inventory), toleratesRisks }
  const check = () =>
    loadWithAllRules(rules => loadPlaybook(source, rules, set, toleratesRisks, inventory), checks)
  let checked = await check()
  if (skipsProcedure && checked.missingInputs) {
    const open = checked.missingInputs.map(leaveInputOpen)
    const withOpenInputs = loadPlaybook(source, () => [], [...set, ...open], toleratesRisks, inventory)
    if (withOpenInputs.topology?.procedure) checked = withOpenInputs
  }
  if (checked.missingInputs && io.interactive && !values && !needsNoVariables) {
    set = [...set, ...(await askForInputs(checked.missingInputs, remembered, io))]
    rememberSetValues(named, file, set)
    checked = await check()
  }
  const blanks = needsNoVariables ? listBlankAssignments(checked) : []
  // If missing variables were filled with blanks, reload without validation. The blanks would cause false errors.
  const loaded =
    blanks.length > 0
      ? loadPlaybook(source, () => [], [...set, ...blanks], toleratesRisks, inventory)
      : checked
  const { diagnostics, digest, written } = loaded
  // Show file names relative to the playbook's path as the user typed it.
  const displayName = (name: string): string =>
    name === loaded.file
      ? playbookFile
      : join(dirname(playbookFile), relative(dirname(path), resolve(io.cwd, name)))
  const additions = {
    ...(loaded.topology?.backup && { playbook: describeCopyForBackups(path, loaded) }),
    ...withBackupFolder(loaded.topology, backupFolder),
    ...(getSandbox() !== undefined && { isInSandbox: true as const }),
    ...(toleratesRisks && { toleratesRisks }),
    ...(prune && { prune: true as const }),
  }
  const clients = await redirectInheritedClients(path, loaded, set)
  const ownTopology = loaded.topology && clients.redirect(loaded.topology)
  // Keep the validated object if possible, because its expanded steps are cached by identity.
  const topology =
    ownTopology && Object.keys(additions).length > 0 ? { ...ownTopology, ...additions } : ownTopology
  if (hasErrors(diagnostics) || topology === undefined || digest === undefined || written === undefined) {
    const { expandAbstractBaseToRunnablePlaybooks, listFilesLike } = await import('./environments.ts')
    const environments =
      inventory === undefined ? expandAbstractBaseToRunnablePlaybooks(file, io.cwd) : [file]
    if (environments.includes(file))
      (await import('./inventories.ts')).requireInventory(playbookFile, inventory, io.cwd)
    if (!environments.includes(file))
      throw new CommandError(
        'invalid',
        `${file} is only a base playbook; name one of its environments: ${environments.join(', ')}`,
      )
    if (!existsSync(path)) requireNoRunId(file)
    const nearby = existsSync(path) ? [] : listFilesLike(file, io.cwd)
    const help = nearby.length > 0 && { help: `check the path; the folder has ${joinFirstNames(nearby, 5)}` }
    const shown = diagnostics.map(one => ({ ...one, ...help, file: displayName(one.file) }))
    io.err(`${renderDiagnostics(shown, io.coloured.err)}\n`)
    const message = `the playbook ${nameWithInventory(playbookFile, inventory)} cannot be used; nothing was done`
    if (help && file === DEFAULT_PLAYBOOK) throw new DefaultFileMissing(file, 'invalid', message)
    throw new CommandError('invalid', message)
  }
  const place = (findings: readonly Finding[]): readonly PlacedFinding[] =>
    findings.map(original => {
      const finding = {
        ...original,
        ...(original.help !== undefined && { help: insertPlaybookPath(original.help, file) }),
      }
      const [position] = loaded.locateFindings([finding])
      return position === undefined || position.line === 0 || finding.path.length === 0
        ? { finding }
        : { finding, place: `${displayName(position.file)}:${position.line}:${position.column}` }
    })
  io.admit?.({ path, digest })
  io.notice?.notePlaybook({ topology, path })
  if (!values) io.simulation?.onPlaybook?.({ topology, digest, path })
  const excluded = parseWithoutFlag(without, topology)
  const folder = dirname(path)
  const resolveWith = async (sections: ClusterSections, storage?: object): Promise<Topology | undefined> => {
    const text = JSON.stringify({
      ...withRecordedValues(written, sections),
      ...(storage && { storage }),
      hostsFrom: undefined,
    })
    const other = await loadWithAllRules(
      rules => readPlaybook(text, path, createLocalFileReader(folder), rules, set, true),
      { toleratesRisks: true },
    )
    return (
      other.topology && { ...clients.redirect(other.topology), ...additions, ...(inventory && { inventory }) }
    )
  }
  const cluster = { written, sections: pickClusterSections(written), resolveWith }
  const hasOwnConnectTimeout = written.ssh?.connectTimeoutSeconds !== undefined
  const findings = [...(loaded.findings ?? []), ...clients.findings]
  const common = {
    file,
    namedBackup,
    backupFolder,
    path,
    folder,
    digest,
    set,
    place,
    cluster,
    findings,
    hasOwnConnectTimeout,
  }
  const reduced =
    topology.steps && excluded.length > 0
      ? moveSingleSteps({ ...topology, excludedHosts: excluded }, host => !excluded.includes(host))
      : topology
  if (only === undefined) return { ...common, topology: reduced, without: excluded }
  const chosen = await parseOnlyFlag(only, topology, excluded)
  const allExcluded = [...new Set([...excluded, ...chosen.out])].sort()
  const flags = nameFlagsThatSelectHosts(chosen.only.chosen)
  if (chosen.only.hosts.every(host => allExcluded.includes(host)))
    throw new CommandError(
      'usage',
      `--without excludes every host selected by ${flags}`,
      `remove either --without or ${flags}`,
    )
  const { spareManagers = [] } = chosen
  const takesPart = (host: HostName): boolean => chosen.only.hosts.includes(host) && !excluded.includes(host)
  const selected = moveSingleSteps({ ...reduced, only: chosen.only }, takesPart)
  return { ...common, topology: selected, without: allExcluded, spareManagers }
}

/**
 * Returns `--set` assignments that give a blank value to each variable and input that has no value. The variable names are parsed
 * from the error messages, because diagnostics don't say which key they are about.
 */
function listBlankAssignments({ diagnostics, missingInputs = [] }: LoadedPlaybook): readonly string[] {
  const missing = diagnostics.filter(diagnostic => means(diagnostic, 'valueMissing'))
  const names = missing.flatMap(({ message }) => /^'(\w+)' has no value/.exec(message)?.[1] ?? [])
  return [...names.map(name => `${name}=`), ...missingInputs.map(leaveInputOpen)]
}

function withBackupFolder(topology: Topology | undefined, backupFolder?: string): Pick<Topology, 'backup'> {
  if (!topology?.backup || backupFolder === undefined) return {}
  const { age } = topology.backup.store
  return { backup: { ...topology.backup, store: { directory: backupFolder, ...(age && { age }) } } }
}

/**
 * Returns the copy of the playbook that goes into a backup. Normally that is the playbook file, as UTF-8. If the playbook extends
 * another playbook or uses an inventory file, it is the merged YAML text.
 */
function describeCopyForBackups(
  path: string,
  { source, bases = [], written, topology }: LoadedPlaybook,
): Value {
  const isMerged = bases.length > 0 || topology?.inventory !== undefined
  if (isMerged && written !== undefined) return formatPlaybook(written)
  return { file: basename(path), sha256: sha256Hex(source) }
}

export async function checkPlaybook(
  path: string,
  setValues: readonly string[] = [],
  inventory?: string,
): Promise<LoadedPlaybook> {
  const checkNeighbours = await prepareCheckOfNeighbours(path, inventory)
  const checkFiles: Rules = topology => [
    ...checkCustomCertificates(topology, dirname(path)),
    ...checkNeighbours(),
  ]
  return loadWithAllRules(rules => loadPlaybook(path, rules, setValues, false, inventory), {
    checkFiles,
  })
}

/** Like `checkPlaybook`, but uses a placeholder for each input that has no value, because only a run needs the values. */
export async function checkPlaybookWithOpenInputs(
  path: string,
  setValues: readonly string[] = [],
  inventory?: string,
): Promise<LoadedPlaybook> {
  const checked = await checkPlaybook(path, setValues, inventory)
  const open = checked.missingInputs?.map(leaveInputOpen)
  return open ? checkPlaybook(path, [...setValues, ...open], inventory) : checked
}

async function prepareCheckOfNeighbours(
  path: string,
  inventory: string | undefined,
): Promise<() => readonly Finding[]> {
  const findings =
    inventory === undefined ? [] : (await import('./inventories.ts')).checkNeighbours(path, inventory)
  return () => findings
}

/** Validates a playbook that is given as text. Any file that it refers to is reported as missing. */
export function checkPlaybookText(text: string): Promise<LoadedPlaybook> {
  return loadWithAllRules(rules => readPlaybook(text, 'text', () => 'missing', rules))
}

type Rules = (topology: Topology) => readonly Finding[]

async function redirectInheritedClients(
  path: string,
  { topology, source }: LoadedPlaybook,
  set: readonly string[],
) {
  const mayInheritClient =
    topology?.stacks?.some(({ request }) => request) && (source.includes('extends') || topology.inventory)
  if (!topology || !mayInheritClient) return { redirect: (one: Topology) => one, findings: [] }
  return (await import('./originals.ts')).redirectClientsOfEnvironment(path, topology, set)
}

/** Loads and validates a playbook. The slow-loading template engines are imported only if it has custom steps or scripts. */
export async function loadWithAllRules(
  read: (rules: Rules) => LoadedPlaybook,
  { checkFiles = () => [], toleratesRisks }: { checkFiles?: Rules; toleratesRisks?: true | undefined } = {},
): Promise<LoadedPlaybook> {
  const check = (topology: Topology, more: readonly Finding[] = []): readonly Finding[] => {
    const findings = checkPlaybookRules(topology, [...checkFiles(topology), ...more])
    return toleratesRisks ? findings.map(tolerateRisk) : findings
  }
  let loadedTopology: Topology | undefined
  const loaded = read(topology => {
    loadedTopology = topology
    return check(topology)
  })
  if (!loadedTopology) return loaded
  const { steps, services, stacks } = loadedTopology
  if (!steps?.length && !services && listStackScriptsToParse(stacks).length === 0) return loaded
  const [{ loadInterpretersForPlaybook }, { products }, { checkStackScripts }] = await Promise.all([
    import('../../steps/language/interpreters.ts'),
    import('../../procedures/catalog/products.ts'),
    import('../../products/stacks/scriptRules.ts'),
  ])
  await loadInterpretersForPlaybook(loadedTopology)
  const customStepProducts = products.filter(product => product.place ?? product.followsCustomSteps)
  return loaded.recheckWithRules(topology =>
    check(topology, [
      ...customStepProducts.flatMap(product => product.rules(topology)),
      ...checkStackScripts(topology),
    ]),
  )
}
