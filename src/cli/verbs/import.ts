import { basename, dirname, relative, resolve } from 'node:path'
import { stringify } from 'yaml'
import { importExperiment } from '../../import/chaosToolkit.ts'
import { importLaunchpad } from '../../import/launchpad.ts'
import type { ImportReportEntry } from '../../import/outcome.ts'
import { quote } from '../../plan/quote.ts'
import { hasErrors } from '../../playbook/diagnostic.ts'
import { loadDrill } from '../../drills/file/read.ts'
import { renderDiagnostics } from '../../playbook/renderDiagnostics.ts'
import { getPublicRepository } from '../../playbook/images.ts'
import { readText } from '../../playbook/read.ts'
import { loadStepTools } from '../../steps/language/interpreters.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { checkPlaybook } from '../../workflow/reach/load.ts'
import { writeOutputFile } from '../../workflow/review/planFile.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { importInventoryFile, isInventory } from './importInventory.ts'
import { isAnsiblePlaybook, importAnsiblePlaybook, writeTemplates } from './importPlaybook.ts'
import { DEFAULT_OUT, requireNewFile, writeDraft } from './init.ts'

export interface ImportArgs {
  /** A launchpad.yaml, an Ansible playbook or inventory, or a Chaos Toolkit experiment. */
  readonly file: string
  /** Inventory that lists the hosts for an Ansible playbook. */
  readonly inventory?: string
  /** Playbook that the imported drill should refer to. */
  readonly playbook?: string
  readonly out?: string
  readonly force: boolean
}

/** Converts another tool's file into a playbook or drill, and reports what happened to each line. Contacts no host. */
export async function importFile(args: ImportArgs, io: Io): Promise<number> {
  const text = readImportFile(args.file, io)
  if (text.startsWith('$ANSIBLE_VAULT'))
    throw new Quit(
      'invalid',
      `${args.file} is encrypted, and is not opened`,
      'ansible-vault view shows its text',
    )
  // Launchpad files have an `apiVersion` key, and Chaos Toolkit experiments have a `method` key.
  if (!/^apiVersion[ \t]*:/m.test(text) && /(^|[{,\s])"?method"?[ \t]*:/m.test(text))
    return importChaosExperiment(text, args, io)
  const out = args.out ?? DEFAULT_OUT
  requireNewFile(out, args.force, io)
  if (args.inventory !== undefined && !isAnsiblePlaybook(text))
    throw new Quit('usage', `--inventory only applies to an Ansible playbook, and ${args.file} is not one`)
  const from = `Translated from ${basename(args.file)} by runbook import. Lines with TODO say what has to be seen to.`
  await loadStepTools()
  const plays = isAnsiblePlaybook(text) ? importAnsiblePlaybook(text, { ...args, out, from }, io) : undefined
  const imported =
    plays ??
    (isInventory(text)
      ? importInventoryFile(text, resolve(io.cwd, args.file), from)
      : importLaunchpad(text, {
          env: name => io.env[name],
          publicRepository: getPublicRepository,
          head: [
            from,
            'For a cluster that stands already, `runbook init --from ssh://MANAGER` knows more: ids of replicas, for example.',
          ],
        }))
  if ('message' in imported)
    throw new Quit('invalid', `${args.file}:${imported.line}: ${sanitizeOutput(imported.message)}`)
  writeDraft(imported.draft, out, io)
  if (plays !== undefined && 'templates' in plays)
    writeTemplates(plays.templates, dirname(resolve(io.cwd, out)), io)
  printImportReport(args.file, imported.said, io, plays && 'values and tasks')
  if (plays !== undefined && 'tasks' in plays)
    io.out(`${plays.tasks.translated} of ${plays.tasks.translated + plays.tasks.left} tasks are translated\n`)
  const found = await checkPlaybook(resolve(io.cwd, out))
  // Skip RB0901, since steps that need rewriting were already listed in the import report.
  const diagnostics = found.diagnostics.filter(({ code }) => plays === undefined || code !== 'RB0901')
  const named = diagnostics.map(diagnostic => ({ ...diagnostic, file: out }))
  if (named.length > 0) io.err(`${renderDiagnostics(named, io.coloured.err)}\n`)
  const isOpen = hasErrors(found.diagnostics)
  io.err(`${isOpen ? `mend ${quote(out)} first\n` : ''}next: runbook validate ${quote(out)}\n`)
  return isOpen ? exits.invalid : exits.ok
}

/** Converts a Chaos Toolkit experiment into a drill in which the experiment's actions become manual steps. */
function importChaosExperiment(text: string, args: ImportArgs, io: Io): number {
  const out = args.out ?? 'drill.yml'
  requireNewFile(out, args.force, io)
  const path = resolve(io.cwd, out)
  const cluster = relative(dirname(path), resolve(io.cwd, args.playbook ?? DEFAULT_OUT))
  const imported = importExperiment(text, { cluster, file: basename(args.file) })
  if ('message' in imported)
    throw new Quit('invalid', `${args.file}:${imported.line}: ${sanitizeOutput(imported.message)}`)
  const head = `# Translated from ${JSON.stringify(basename(args.file))} by runbook import. TODO: where a fault does the like, let it, with its undo armed on the host.\n`
  writeOutputFile(out, `${head}${stringify(imported.drill, { lineWidth: 0 })}`, io)
  printImportReport(args.file, imported.said, io)
  const { diagnostics } = loadDrill(path)
  const named = diagnostics.map(diagnostic => ({ ...diagnostic, file: out }))
  if (named.length > 0) io.err(`${renderDiagnostics(named, io.coloured.err)}\n`)
  io.err(`next: runbook drill plan ${quote(out)}\n`)
  return hasErrors(diagnostics) ? exits.invalid : exits.ok
}

function printImportReport(file: string, notes: readonly ImportReportEntry[], io: Io, noun = 'values'): void {
  const count = (became: ImportReportEntry['became']): number =>
    notes.filter(note => note.became === became).length
  for (const note of notes) if (note.became !== 'carried') io.out(formatImportNote(file, note))
  io.out(
    `${notes.length} ${noun}: ${count('carried')} carried over, ${count('changed')} in other words, ${count('left')} not carried over\n`,
  )
}

function formatImportNote(main: string, { file = main, line, at, became, text }: ImportReportEntry): string {
  return `${file}:${line}: ${sanitizeOutput(at)}: ${became === 'left' ? 'not carried over' : 'in other words'}: ${sanitizeOutput(text)}\n`
}

function readImportFile(file: string, io: Io): string {
  const text = readText(
    resolve(io.cwd, file),
    'name a launchpad.yaml, a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit',
  )
  if (typeof text === 'string') return text
  throw new Quit('usage', text.message, text.help)
}
