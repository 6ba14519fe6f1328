// Collects how a command has ended, and announces that to the targets of its playbook's `notify`.
import { CommandError, exits } from '../adapters/terminal/exit.ts'
import type { Io, NoticeDraft } from '../adapters/terminal/io.ts'
import { getSandbox } from '../adapters/terminal/sandbox.ts'
import { Unreachable } from '../hosts/session.ts'
import type { CommandEnding } from '../workflow/runs/announce.ts'

const ANNOUNCED_COMMANDS = [
  ...['apply', 'ci apply', 'resume', 'rollback', 'repair', 'recover', 'restore', 'reset', 'collect'],
  ...['migrate', 'backup create', 'backup trial', 'drill run', 'drill resume'],
]

/** Runs a command, and then sends its notice. The command's exit code or error stays as it is. */
export async function announcingEnd(
  { name, args }: { readonly name: string; readonly args: { readonly [name: string]: unknown } },
  io: Io,
  run: (io: Io) => Promise<number>,
): Promise<number> {
  const isAnnounced = ANNOUNCED_COMMANDS.some(command => `${name} `.startsWith(`${command} `))
  if (!isAnnounced || args['dryRun'] === true || getSandbox() !== undefined) return run(io)
  let playbook: CommandEnding['playbook']
  // Only a drill's file tells whether it is a rehearsal.
  let isReal = !name.startsWith('drill ')
  let nextCommands: string[] = []
  let conclusion = ''
  const results: CommandEnding['results'][number][] = []
  const notice: NoticeDraft = {
    notePlaybook: loaded => void (playbook ??= loaded),
    noteDrill: () => void (isReal = true),
    noteConclusion: text => void (conclusion = text),
    noteResult(result) {
      results.push(result)
      nextCommands = []
    },
  }
  // Many places decide on the next command, so the notice repeats what the operator was told after the last run.
  const notingAdvice = (print: Io['out']) => (text: string) => {
    if (text.includes('next: ')) nextCommands.push(...(text.match(/^next: .+/gm) ?? []))
    print(text)
  }
  const announce = async (code: number, error?: string): Promise<void> => {
    const isWorthTelling = results.length > 0 || (code !== exits.ok && !io.interactive)
    const mayHaveTargets = playbook ? playbook.topology.notify !== undefined : results.length > 0
    if (!isReal || !isWorthTelling || !mayHaveTargets) return
    const { announceEnding } = await import('../workflow/runs/announce.ts')
    await announceEnding({ command: name, playbook, results, code, error, conclusion, nextCommands }, io)
  }
  let code: number
  try {
    code = await run({ ...io, notice, out: notingAdvice(io.out), err: notingAdvice(io.err) })
  } catch (error) {
    await announce(...describeError(error))
    throw error
  }
  await announce(code)
  return code
}

function describeError(error: unknown): [code: number, text: string] {
  if (!(error instanceof CommandError || error instanceof Unreachable)) return [exits.bug, String(error)]
  const code = error instanceof CommandError ? exits[error.exit] : exits.unreachable
  return [code, error.help === undefined ? error.message : `${error.message}\nhelp: ${error.help}`]
}
