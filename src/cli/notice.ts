// When a command ends, sends a notification about its outcome to the recipients in the playbook's `notify` section.
import { CommandError, exits } from '../adapters/terminal/exit.ts'
import type { Io, NoticeDraft } from '../adapters/terminal/io.ts'
import { getSandbox } from '../adapters/terminal/sandbox.ts'
import { Unreachable } from '../hosts/session.ts'
import type { CommandEnding } from '../workflow/runs/announce.ts'

const ANNOUNCED_COMMANDS = [
  ...['apply', 'ci apply', 'resume', 'rollback', 'repair', 'recover', 'restore', 'reset', 'collect'],
  ...['migrate', 'backup create', 'backup trial', 'drill run', 'drill resume'],
]

/** Runs a command, and then sends a notification about its outcome. This never changes the command's exit code or error. */
export async function announcingEnd(
  { name, args }: { readonly name: string; readonly args: { readonly [name: string]: unknown } },
  io: Io,
  run: (io: Io) => Promise<number>,
): Promise<number> {
  const isAnnounced = ANNOUNCED_COMMANDS.some(command => `${name} `.startsWith(`${command} `))
  if (!isAnnounced || args['dryRun'] === true || getSandbox() !== undefined) return run(io)
  let playbook: CommandEnding['playbook']
  // Drills on simulated hosts send no notification. So a drill counts as simulated until it calls `noteDrill`, just before it
  // contacts real hosts.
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
  // The notification should suggest what to do next. Many different places print such suggestions, so we capture the `next: …`
  // lines from the output, keeping those printed after the last run.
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
