import { basename, dirname, relative, resolve } from 'node:path'
import { stringify } from 'yaml'
import { importExperiment } from '../../catalog/import/chaosToolkit.ts'
import { importLaunchpad } from '../../catalog/import/launchpad.ts'
import type { Said } from '../../catalog/import/outcome.ts'
import { quote } from '../../plan/quote.ts'
import { hasErrors } from '../../playbook/diagnostic.ts'
import { loadDrill } from '../../drills/file/read.ts'
import { renderDiagnostics } from '../../playbook/frame.ts'
import { publicRepository } from '../../playbook/images.ts'
import { readText } from '../../playbook/read.ts'
import { clean } from '../../views/clean.ts'
import { checkPlaybook } from '../../workflow/reach/load.ts'
import { save } from '../../workflow/review/planFile.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { inventoryOf, isInventory } from './importInventory.ts'
import { isPlaybook, playbookOf, writeTemplates } from './importPlaybook.ts'
import { DEFAULT_OUT, requireNewFile, writeDraft } from './init.ts'

export interface ImportArgs {
  /** A launchpad.yaml, a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit. */
  readonly file: string
  /** Whose hosts a playbook of Ansible is for. */
  readonly inventory?: string
  /** The playbook that an experiment becomes a drill of. */
  readonly playbook?: string
  readonly out?: string
  readonly force: boolean
}

/** Translates a foreign file, and says of each line what became of it. No host is asked. */
export async function importFile(args: ImportArgs, io: Io): Promise<number> {
  const text = read(args.file, io)
  if (text.startsWith('$ANSIBLE_VAULT'))
    throw new Quit(
      'invalid',
      `${args.file} is encrypted, and is not opened`,
      'ansible-vault view shows its text',
    )
  // What Launchpad reads says so; an experiment has a method.
  if (!/^apiVersion[ \t]*:/m.test(text) && /(^|[{,\s])"?method"?[ \t]*:/m.test(text))
    return experiment(text, args, io)
  const out = args.out ?? DEFAULT_OUT
  requireNewFile(out, args.force, io)
  if (args.inventory !== undefined && !isPlaybook(text))
    throw new Quit('usage', `--inventory goes with a playbook of Ansible, and ${args.file} is none`)
  const from = `Translated from ${basename(args.file)} by runbook import. Lines with TODO say what has to be seen to.`
  const plays = isPlaybook(text) ? playbookOf(text, { ...args, out, from }, io) : undefined
  const made =
    plays ??
    (isInventory(text)
      ? inventoryOf(text, resolve(io.cwd, args.file), from)
      : importLaunchpad(text, {
          env: name => io.env[name],
          publicRepository,
          head: [
            from,
            'For a cluster that stands already, `runbook init --from ssh://MANAGER` knows more: ids of replicas, for example.',
          ],
        }))
  if ('message' in made) throw new Quit('invalid', `${args.file}:${made.line}: ${clean(made.message)}`)
  writeDraft(made.draft, out, io)
  if (plays !== undefined && 'templates' in plays)
    writeTemplates(plays.templates, dirname(resolve(io.cwd, out)), io)
  tell(args.file, made.said, io, plays && 'values and tasks')
  const found = await checkPlaybook(resolve(io.cwd, out))
  // Steps that are to be written anew have been told already.
  const diagnostics = found.diagnostics.filter(({ code }) => plays === undefined || code !== 'RB0901')
  const named = diagnostics.map(diagnostic => ({ ...diagnostic, file: out }))
  if (named.length > 0) io.err(`${renderDiagnostics(named, io.coloured.err)}\n`)
  const isOpen = hasErrors(found.diagnostics)
  io.err(`${isOpen ? `mend ${quote(out)} first\n` : ''}next: runbook validate ${quote(out)}\n`)
  return isOpen ? exits.invalid : exits.ok
}

/** An experiment becomes a drill: valid as it stands, with people doing what its providers did. */
function experiment(text: string, args: ImportArgs, io: Io): number {
  const out = args.out ?? 'drill.yml'
  requireNewFile(out, args.force, io)
  const path = resolve(io.cwd, out)
  const cluster = relative(dirname(path), resolve(io.cwd, args.playbook ?? DEFAULT_OUT))
  const made = importExperiment(text, { cluster, file: basename(args.file) })
  if ('message' in made) throw new Quit('invalid', `${args.file}:${made.line}: ${clean(made.message)}`)
  const head = `# Translated from ${JSON.stringify(basename(args.file))} by runbook import. TODO: where a fault does the like, let it, with its undo armed on the host.\n`
  save(out, `${head}${stringify(made.drill, { lineWidth: 0 })}`, io)
  tell(args.file, made.said, io)
  const { diagnostics } = loadDrill(path)
  const named = diagnostics.map(diagnostic => ({ ...diagnostic, file: out }))
  if (named.length > 0) io.err(`${renderDiagnostics(named, io.coloured.err)}\n`)
  io.err(`next: runbook drill plan ${quote(out)}\n`)
  return hasErrors(diagnostics) ? exits.invalid : exits.ok
}

function tell(file: string, said: readonly Said[], io: Io, what = 'values'): void {
  const count = (became: Said['became']): number => said.filter(one => one.became === became).length
  for (const one of said) if (one.became !== 'carried') io.out(lineOf(file, one))
  io.out(
    `${said.length} ${what}: ${count('carried')} carried over, ${count('changed')} in other words, ${count('left')} not carried over\n`,
  )
}

function lineOf(main: string, { file = main, line, at, became, text }: Said): string {
  return `${file}:${line}: ${clean(at)}: ${became === 'left' ? 'not carried over' : 'in other words'}: ${clean(text)}\n`
}

function read(file: string, io: Io): string {
  const text = readText(
    resolve(io.cwd, file),
    'name a launchpad.yaml, a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit',
  )
  if (typeof text === 'string') return text
  throw new Quit('usage', text.message, text.help)
}
