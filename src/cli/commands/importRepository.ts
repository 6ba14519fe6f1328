/** Imports one Ansible playbook, or all of a repository, into playbooks, inventories and step files. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { means } from '../../findings/finding.ts'
import { listInvalidTasks } from '../../import/ansible/invalidTasks.ts'
import {
  type LaidOutFile,
  type Layout,
  layOutRepository,
  type PlaybookConversion,
} from '../../import/ansible/layout/repository.ts'
import { tryDecodeText } from '../../plan/encoding.ts'
import { quote } from '../../plan/quote.ts'
import { type Diagnostic, hasErrors } from '../../playbook/diagnostic.ts'
import { renderDraft } from '../../playbook/draft.ts'
import { renderDiagnostics } from '../../playbook/renderDiagnostics.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { pluralize } from '../../views/layout.ts'
import { checkPlaybook } from '../../workflow/observe/load.ts'
import { isFolder, readTextOrFail, requireParsed } from './importInventory.ts'
import { findDefaultInventory, importAnsiblePlaybook } from './importPlaybook.ts'
import { printWeightedReport } from './importReport.ts'
import {
  findUnevenNames,
  listAnsibleInventories,
  listAnsiblePlaybooks,
  type NamedInventory,
  nameInventory,
  Vaults,
} from './importSources.ts'
import { requireNewFile, writeWithSchema } from './init.ts'
import type { SopsFile } from '../../import/ansible/vaultFiles.ts'

export interface RepositoryArgs {
  readonly file: string
  readonly inventory?: string
  /** The names of the variables in Ansible Vault files. `*` is a wildcard. */
  readonly vaultVars?: string
  readonly out?: string
  readonly force: boolean
  readonly verbose?: boolean
}

interface Job {
  readonly isWhole: boolean
  readonly outputFolder: string
  /** Maps the name of each playbook that we will write to the path of the Ansible playbook from which it is converted. */
  readonly playbooks: ReadonlyMap<string, string>
  readonly inventories: readonly NamedInventory[]
  readonly vaults: Vaults
}

const HEAD = 'Translated from Ansible by runbook import. Lines with TODO need your attention.'

function findJob(args: RepositoryArgs, io: Io): Job {
  const path = resolve(io.cwd, args.file)
  const given = args.inventory === undefined ? undefined : [args.inventory]
  if (!isFolder(path)) {
    const out = resolve(io.cwd, args.out ?? DEFAULT_PLAYBOOK)
    const sources = given ?? findDefaultInventory(dirname(path), io)
    const [outputFolder, inventories] = [dirname(out), sources ? [nameInventory(sources)] : []]
    const playbooks = new Map([[basename(out), path]])
    return { isWhole: false, outputFolder, playbooks, inventories, vaults: new Vaults(io.cwd, outputFolder) }
  }
  const outputFolder = args.out === undefined ? join(path, 'runbook') : resolve(io.cwd, args.out)
  const found = listAnsiblePlaybooks(path)
  if (found.length === 0)
    throw new CommandError(
      'usage',
      `there is no Ansible playbook in ${args.file} or in its folder 'playbooks'`,
      'give the path of the playbook file',
    )
  if (found.some(one => dirname(one) === outputFolder))
    throw new CommandError(
      'usage',
      'the new playbooks would overwrite the Ansible playbooks',
      'name another folder with --out',
    )
  const isFirstOfName = (one: string) => found.find(other => basename(other) === basename(one)) === one
  const nameOutput = (one: string) =>
    isFirstOfName(one) ? basename(one) : relative(path, one).replaceAll('/', '-')
  const inventories = given
    ? [nameInventory(given)]
    : listAnsibleInventories(path, { ...io, cwd: path }).map(one => ({
        ...one,
        sources: one.sources.map(source => relative(io.cwd, resolve(path, source)) || '.'),
      }))
  const playbooks = new Map(found.map(one => [nameOutput(one), one]))
  return { isWhole: true, outputFolder, playbooks, inventories, vaults: new Vaults(path, outputFolder) }
}

function convertPlaybook(
  path: string,
  { outputFolder, inventories, vaults, isWhole }: Job,
  args: RepositoryArgs,
  invalid: ReadonlyMap<string, string>,
  outerIo: Io,
): readonly PlaybookConversion[] {
  // Ansible is started in the root of its repository, where it looks for `ansible.cfg` and `roles`.
  const io = isWhole ? { ...outerIo, cwd: resolve(outerIo.cwd, args.file) } : outerIo
  const file = relative(io.cwd, path)
  const text = readTextOrFail(path, 'make the file readable')
  const unevenNames = findUnevenNames(inventories, dirname(path), vaults.createFinder(), outerIo.cwd)
  return (inventories.length === 0 ? [undefined] : inventories).map(inventory => {
    const used = new Map<string, SopsFile>()
    const options = {
      file,
      out: join(outputFolder, DEFAULT_PLAYBOOK),
      from: HEAD,
      invalid,
      unevenNames,
      sopsFiles: used,
      findSopsFile: vaults.createFinder(used),
      ...(args.vaultVars !== undefined && { vaultVars: args.vaultVars }),
      ...(inventory && {
        inventory: inventory.sources.map(one => relative(io.cwd, resolve(outerIo.cwd, one)) || '.'),
      }),
    }
    const plays = requireParsed(file, importAnsiblePlaybook(text, options, io))
    const reportEntries = plays.reportEntries.map(entry => ({ file, ...entry }))
    return { plays: { ...plays, reportEntries }, inventory: inventory?.name, sopsFiles: [...used.values()] }
  })
}

/**
 * Converts Ansible playbooks, writes the result, and validates it. If the steps generated for an Ansible task fail validation, we
 * repeat the conversion and leave that task unconverted.
 */
export async function importRepository(args: RepositoryArgs, io: Io): Promise<number> {
  const job = findJob(args, io)
  const { outputFolder, vaults } = job
  const show = (path: string): string => relative(io.cwd, resolve(outputFolder, path))
  const describeVaults = (): string =>
    `${pluralize(vaults.missing.size, 'file')} of Ansible Vault cannot be read. To keep the secrets in git, encrypt each with SOPS, and import again:\n${vaults
      .listCommands(io.cwd)
      .map(line => `  ${line}\n`)
      .join('')}`
  const invalid = new Map<string, string>()
  for (;;) {
    const playbooks = new Map(
      [...job.playbooks].map(([name, path]) => [name, convertPlaybook(path, job, args, invalid, io)]),
    )
    if (job.isWhole && vaults.missing.size > 0 && args.vaultVars === undefined) {
      io.err(describeVaults())
      throw new CommandError(
        'invalid',
        'an encrypted vault may set any variable, so nothing was written',
        "sops takes its keys from .sops.yaml. To read the secrets from the environment instead, name the vaults' variables, as in --vault-vars 'vault_*'",
      )
    }
    const layout = layOutRepository(playbooks)
    const created = writeLayout(layout, outputFolder, args.force, io)
    const diagnostics = await checkLayout(layout, outputFolder)
    const refused = [...layout.files]
      .flatMap(([name, { origins }]) => {
        const file = join(outputFolder, name)
        return origins
          ? listInvalidTasks({ file, source: readFileSync(file, 'utf8'), diagnostics }, origins)
          : []
      })
      .filter(([task]) => !invalid.has(task))
    for (const [task, why] of refused.toReversed()) invalid.set(task, why)
    if (refused.length > 0) {
      for (const file of created) rmSync(file)
      continue
    }
    const conversions = [...playbooks.values()].flat().map(({ plays }) => plays)
    printFiles(layout, show, io)
    const entries = new Map(
      conversions.flatMap(one => one.reportEntries).map(one => [JSON.stringify(one), one]),
    )
    printWeightedReport(args, [...entries.values()], io)
    const tasks = Map.groupBy(
      conversions.flatMap(one => [...one.tasks.byPlace]),
      ([place]) => place,
    )
    const translated = [...tasks.values()].filter(all => all.every(([, isTranslated]) => isTranslated)).length
    const unreadFiles = Math.max(...conversions.map(one => one.tasks.unreadFiles))
    const unread = `; a role or file that could not be read counts as one task (${unreadFiles} here)`
    io.out(`${translated} of ${tasks.size} tasks are translated${unreadFiles > 0 ? unread : ''}\n`)
    if (vaults.missing.size > 0) io.out(describeVaults())
    // Hide the warnings about placeholder steps for unconverted tasks, because the import report above already lists those tasks.
    const shown = diagnostics
      .filter(one => !means(one, 'placeholder'))
      .map(one => ({ ...one, file: show(one.file) }))
    if (shown.length > 0) io.err(`${renderDiagnostics(shown, io.coloured.err)}\n`)
    const pairs = listPairs(layout)
    const { playbook, inventory } = pairs.find(one => one.playbook.startsWith('site.')) ?? pairs[0] ?? {}
    const [file, isUnfinished] = [show(playbook ?? ''), conversions.some(one => one.isUnfinished)]
    const broken = new Set(shown.filter(({ severity }) => severity === 'error').map(one => quote(one.file)))
    if (broken.size > 0) io.err(`mend ${[...broken].join(', ')} first\n`)
    else if (isUnfinished)
      io.err(`${quote(file)} can be planned offline; resolve its TODOs before you apply it\n`)
    io.err(`next: ${formatCommand({ verb: 'validate', file, flags: { i: inventory && show(inventory) } })}\n`)
    return hasErrors(shown) || isUnfinished ? exits.invalid : exits.ok
  }
}

/**
 * Writes the converted files, and returns the paths of the new files. Overwriting different content requires `force`. That is
 * checked before anything is written.
 */
function writeLayout(
  { files, templates }: Layout,
  folder: string,
  force: boolean,
  io: Io,
): readonly string[] {
  const others = [...files].filter(([, { kind }]) => kind === 'steps')
  const texts = new Map([...templates, ...others.map(([name, file]) => [name, render(file)] as const)])
  for (const [name, { kind }] of files)
    if (kind === 'playbook') requireNewFile(relative(io.cwd, join(folder, name)), force, io)
  const names = [...templates.keys(), ...files.keys()]
  for (const name of force ? [] : names) {
    const [path, file] = [join(folder, name), files.get(name)]
    const existing = existsSync(path) ? tryDecodeText(readFileSync(path), path) : undefined
    const wanted = texts.get(name) ?? (file && render(file))
    // An existing file with the same content is no conflict. It may come from an earlier import of another Ansible playbook.
    const isSame =
      typeof existing === 'string' && existing.replace(/^# yaml-language-server.*\n/, '') === wanted
    if (existing !== undefined && !isSame)
      throw new CommandError(
        'usage',
        `${relative(io.cwd, path)} already exists`,
        'pass --force, name another folder with --out, or import the whole repository by its folder',
      )
  }
  const created = names.map(name => join(folder, name)).filter(path => !existsSync(path))
  for (const [name, file] of files)
    if (file.kind !== 'steps')
      writeWithSchema(file.kind, schema => render(file, schema), join(folder, name), io)
  for (const [name, text] of texts) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  return created
}

function render({ content, remarks, inventories = [] }: LaidOutFile, schema?: string): string {
  const usage =
    inventories.length === 0 ? [] : [`Use it with ${inventories.map(name => `-i ${name}`).join(' or ')}.`]
  return renderDraft({ playbook: content, remarks, head: [HEAD, ...usage] }, schema)
}

function listPairs({ files }: Layout): readonly { readonly playbook: string; readonly inventory?: string }[] {
  return [...files]
    .filter(([, { kind }]) => kind === 'playbook')
    .flatMap(([playbook, { inventories = [] }]) =>
      inventories.length === 0 ? [{ playbook }] : inventories.map(inventory => ({ playbook, inventory })),
    )
}

/** Validates each generated playbook with each of its inventories. The returned diagnostics have absolute file paths. */
async function checkLayout(layout: Layout, folder: string): Promise<readonly Diagnostic[]> {
  const found = new Map<string, Diagnostic>()
  for (const { playbook, inventory } of listPairs(layout))
    for (const one of (await checkPlaybook(join(folder, playbook), [], inventory)).diagnostics)
      found.getOrInsert([one.file, one.line, one.code].join(), { ...one, file: resolve(folder, one.file) })
  return [...found.values()]
}

function printFiles({ files, templates }: Layout, show: (path: string) => string, io: Io): void {
  const printed = new Set<string>()
  for (const [name, { content, remarks }] of files) {
    const todos = remarks.filter(({ todo }) => todo)
    const hosts =
      'hosts' in content ? `${pluralize(Object.keys(content.hosts as object).length, 'host')}, ` : ''
    io.out(`${show(name)}: ${hosts}${pluralize(todos.length, 'TODO')} to review\n`)
    for (const { path, text, isReported } of todos) {
      if (!isReported && !printed.has(text)) io.out(`  TODO ${path.join('.')}: ${sanitizeOutput(text)}\n`)
      printed.add(text)
    }
  }
  for (const name of templates.keys()) io.out(`wrote template ${show(name)}\n`)
}
