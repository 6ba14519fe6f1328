import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { rememberSetValues } from '../../adapters/terminal/setValues.ts'
import { workingFolder } from '../../adapters/terminal/thisProcess.ts'
import {
  getInventory,
  nameWithInventory,
  rememberInventoryFlag,
} from '../../adapters/terminal/inventoryFlag.ts'
import { undefinedOnError } from '../../plan/undefinedOnError.ts'
import { listInventoriesFor } from '../../workflow/observe/inventories.ts'
import { type Diagnostic, diagnosticsToJson, hasErrors } from '../../playbook/diagnostic.ts'
import { readFileKind } from '../../playbook/read.ts'
import { formatDiagnosticCounts, renderDiagnostics } from '../../playbook/renderDiagnostics.ts'
import type { Topology } from '../../playbook/topology.ts'
import { pluralize } from '../../views/layout.ts'
import { describeDeclaredSupportEnds } from '../../workflow/status/support.ts'
import {
  listYamlFiles,
  listBasesOfPlaybook,
  expandAbstractBaseToRunnablePlaybooks,
} from '../../workflow/observe/environments.ts'
import { checkPlaybookWithOpenInputs } from '../../workflow/observe/load.ts'

interface Target {
  readonly file: string
  /** The inventory to validate the file with, in the same form as the value of the `-i` flag. */
  readonly inventory?: string
}

interface CheckedFile {
  readonly file: string
  /** Relative to the file's folder. */
  readonly inventory: string | undefined
  readonly diagnostics: readonly Diagnostic[]
  /** The parsed playbook. Undefined if the playbook has errors, or if the file is a drill. */
  readonly topology?: Topology
}

/** Reports all problems in the given playbooks and drills. Contacts no host, and reads no secret except certificate keys. */
export async function validate(
  args: {
    readonly file: string
    readonly more?: readonly string[]
    readonly json: boolean
    readonly inventory?: string
  },
  io: Io,
): Promise<number> {
  const checked: CheckedFile[] = []
  const named = [args.file, ...(args.more ?? [])].flatMap(name => listFiles(name, io))
  for (const file of named)
    for (const target of await listTargets(file, named, args.inventory, io))
      checked.push(await checkFile(target, io))
  const all = checked.flatMap(({ diagnostics }) => diagnostics)
  if (args.json) io.out(`${JSON.stringify(diagnosticsToJson(all))}\n`)
  else for (const result of checked) io.out(`${renderResult(result, io)}\n`)
  if (hasErrors(all)) return exits.invalid
  const [first] = checked
  if (args.json || first === undefined) return exits.ok
  const ends = checked.map(
    ({ topology }) => topology && describeDeclaredSupportEnds(topology, io.clock.now()),
  )
  io.err([...new Set(ends.flatMap(lines => lines?.split(/^/m) ?? []))].join(''))
  const { file, topology } = first
  rememberSetValues(resolve(io.cwd, file), file, io.set)
  if (checked.length === 1)
    io.err(`next: ${formatCommand({ verb: topology ? 'plan' : 'drill plan', file })}\n`)
  return exits.ok
}

/**
 * Lists the pairs of file and inventory that are needed to validate `file`:
 * - A playbook without hosts is validated with each of its inventories.
 * - A base playbook is validated as part of each playbook that extends it. Files on the command line are not listed again.
 * - A drill is validated with each inventory of its playbook.
 */
async function listTargets(
  file: string,
  named: readonly string[],
  flag: string | undefined,
  io: Io,
): Promise<readonly Target[]> {
  if (flag !== undefined) return [{ file, inventory: flag }]
  const environments = expandAbstractBaseToRunnablePlaybooks(file, io.cwd)
  if (!environments.includes(file)) {
    io.err(`${file} is checked through the playbooks that extend it: ${environments.join(', ')}\n`)
    const isNamed = (one: string) => named.some(other => resolve(io.cwd, other) === resolve(io.cwd, one))
    const others = environments.filter(one => !isNamed(one))
    return (await Promise.all(others.map(one => listTargets(one, named, flag, io)))).flat()
  }
  const inventories =
    readFileKind(resolve(io.cwd, file)) === 'drill'
      ? (await import('../../drills/load.ts')).listInventoriesOfDrill(file, io.cwd)
      : listInventoriesFor(file, io.cwd)
  return inventories.length > 0 ? inventories.map(inventory => ({ file, inventory })) : [{ file }]
}

async function checkFile({ file, inventory: flag }: Target, io: Io): Promise<CheckedFile> {
  const path = io.cwd === workingFolder() ? file : resolve(io.cwd, file)
  rememberInventoryFlag(file, flag, io.cwd)
  const inventory = getInventory(file)
  if (readFileKind(path) !== 'drill')
    return { ...(await checkPlaybookWithOpenInputs(path, io.set, inventory)), file, inventory }
  const { checkDrill } = await import('../../drills/load.ts')
  return { file, inventory, diagnostics: await checkDrill(path, io.set, inventory) }
}

function renderResult({ file, inventory, diagnostics, topology }: CheckedFile, io: Io): string {
  const name = nameWithInventory(file, inventory)
  if (diagnostics.length > 0) {
    if (inventory !== undefined) return `${renderDiagnostics(diagnostics, io.coloured.out)} in ${name}`
    // Several playbooks can extend the same base file, and an error in the base may affect just one of them. So say which
    // playbook we were validating.
    const hasBase = listBasesOfPlaybook(resolve(io.cwd, file)).length > 0
    return renderDiagnostics(diagnostics, io.coloured.out) + (hasBase ? ` in ${file} and its base` : '')
  }
  const hosts = topology ? `, ${pluralize(Object.keys(topology.hosts).length, 'host')}` : ''
  return `${name}: ${formatDiagnosticCounts(diagnostics)}${hosts}`
}

/** Returns the file itself, or the playbooks and drills in and below a folder. */
function listFiles(name: string, io: Io): readonly string[] {
  if (!isFolder(resolve(io.cwd, name))) return [name]
  const yamlFiles = listYamlFiles(name, io.cwd)
  const files = yamlFiles.filter(file => /runbook|drill/.test(readFileKind(resolve(io.cwd, file)) ?? ''))
  if (files.length === 0)
    throw new CommandError(
      'invalid',
      `the folder ${name} has no playbook and no drill`,
      '`runbook new` writes one',
    )
  const skipped = yamlFiles.filter(file => readFileKind(resolve(io.cwd, file)) === undefined)
  if (skipped.length > 0)
    io.err(`skipped these files, which have no 'runbook' or 'drill' key: ${skipped.join(', ')}\n`)
  return files
}

function isFolder(path: string): boolean {
  return undefinedOnError(() => statSync(path).isDirectory()) ?? false
}
