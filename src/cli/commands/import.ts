import { basename, dirname, relative, resolve } from 'node:path'
import { stringify } from 'yaml'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { loadDrill } from '../../drills/file/read.ts'
import { importExperiment } from '../../import/chaosToolkit.ts'
import { importLaunchpad } from '../../import/launchpad.ts'
import { quote } from '../../plan/quote.ts'
import { hasErrors, type Diagnostic } from '../../playbook/diagnostic.ts'
import { getVendorImageRepository } from '../../playbook/images.ts'
import { renderDiagnostics } from '../../playbook/renderDiagnostics.ts'
import { loadStepTools } from '../../steps/language/interpreters.ts'
import { writeOutputFile } from '../../workflow/plans/planFile.ts'
import { checkPlaybook } from '../../workflow/observe/load.ts'
import {
  importAnsibleInventoryFile,
  isFolder,
  isInventory,
  readTextOrFail,
  requireParsed,
} from './importInventory.ts'
import { isAnsiblePlaybook, readAnsibleCfg } from './importPlaybook.ts'
import { printImportReport } from './importReport.ts'
import { importRepository, type RepositoryArgs } from './importRepository.ts'
import { requireNewFile, writeGeneratedPlaybook } from './init.ts'

export interface ImportArgs extends RepositoryArgs {
  /** Playbook that the imported drill should refer to. */
  readonly playbook?: string
}

/** Converts another tool's file into a playbook or drill, and reports what happened to each line. Contacts no host. */
export async function importFile(args: ImportArgs, io: Io): Promise<number> {
  await loadStepTools()
  if (isFolder(resolve(io.cwd, args.file))) return importRepository(args, io)
  const text = readTextOrFail(
    resolve(io.cwd, args.file),
    'name a launchpad.yaml, a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit',
  )
  if (text.startsWith('$ANSIBLE_VAULT'))
    throw new CommandError(
      'invalid',
      `${args.file} is encrypted, and the import does not decrypt it`,
      'ansible-vault view shows its text',
    )
  const isLaunchpadFile = /^apiVersion[ \t]*:/m.test(text)
  const isChaosToolkitExperiment = !isLaunchpadFile && /(^|[{,\s])"?method"?[ \t]*:/m.test(text)
  if (isChaosToolkitExperiment) return importChaosExperiment(text, args, io)
  const out = args.out ?? DEFAULT_PLAYBOOK
  requireNewFile(out, args.force, io)
  if (args.inventory !== undefined && !isAnsiblePlaybook(text))
    throw new CommandError(
      'usage',
      `--inventory only applies to an Ansible playbook, and ${args.file} is not one`,
    )
  const from = `Translated from ${basename(args.file)} by runbook import. Lines with TODO say what has to be seen to.`
  if (isAnsiblePlaybook(text)) return importRepository(args, io)
  const path = resolve(io.cwd, args.file)
  const imported = requireParsed(
    args.file,
    isInventory(text)
      ? importAnsibleInventoryFile(text, path, from, args.vaultVars, readAnsibleCfg(io.cwd, io))
      : importLaunchpad(text, {
          env: name => io.env[name],
          publicRepository: getVendorImageRepository,
          head: [
            from,
            'If the cluster already runs, `runbook init --from ssh://MANAGER` reads more details, such as the replica ids.',
          ],
        }),
  )
  writeGeneratedPlaybook(imported.draft, out, io)
  printImportReport(args.file, imported.reportEntries, io)
  return concludeImport((await checkPlaybook(resolve(io.cwd, out))).diagnostics, out, io)
}

function concludeImport(diagnostics: readonly Diagnostic[], out: string, io: Io): number {
  printDiagnostics(diagnostics, out, io)
  if (hasErrors(diagnostics)) io.err(`mend ${quote(out)} first\n`)
  io.err(`next: ${formatCommand({ verb: 'validate', file: out })}\n`)
  return hasErrors(diagnostics) ? exits.invalid : exits.ok
}

/** Converts a Chaos Toolkit experiment into a drill in which the experiment's actions become manual steps. */
function importChaosExperiment(text: string, args: ImportArgs, io: Io): number {
  const outputFile = args.out ?? 'drill.yml'
  requireNewFile(outputFile, args.force, io)
  const path = resolve(io.cwd, outputFile)
  const cluster = relative(dirname(path), resolve(io.cwd, args.playbook ?? DEFAULT_PLAYBOOK))
  const imported = requireParsed(args.file, importExperiment(text, { cluster, file: basename(args.file) }))
  const headerComment = `# Translated from ${JSON.stringify(basename(args.file))} by runbook import. TODO: replace manual steps with built-in faults where possible; hosts undo those by themselves.\n`
  writeOutputFile(outputFile, `${headerComment}${stringify(imported.drill, { lineWidth: 0 })}`, io)
  printImportReport(args.file, imported.reportEntries, io)
  const { diagnostics } = loadDrill(path)
  printDiagnostics(diagnostics, outputFile, io)
  io.err(`next: ${formatCommand({ verb: 'drill plan', file: outputFile })}\n`)
  return hasErrors(diagnostics) ? exits.invalid : exits.ok
}

function printDiagnostics(diagnostics: readonly Diagnostic[], file: string, io: Io): void {
  const fileDiagnostics = diagnostics.map(diagnostic => ({ ...diagnostic, file }))
  if (diagnostics.length > 0) io.err(`${renderDiagnostics(fileDiagnostics, io.coloured.err)}\n`)
}
