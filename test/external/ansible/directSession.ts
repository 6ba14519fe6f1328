import type { CommandLine } from '../../../src/hosts/commandLine.ts'
import type { ProbeOptions, Session } from '../../../src/hosts/session.ts'
import type { Exit } from '../../../src/plan/exit.ts'

/**
 * A session for one case that runs the same commands with a third of the processes. Commands run without a supervising job
 * or `timeout`, and a query is answered from memory until the next change, since nothing else changes the sandbox.
 */
export function createDirectSession(session: Session): Session {
  const answers = new Map<string, Exit | undefined>()
  const runAll = (lines: readonly CommandLine[], { timeoutMs }: ProbeOptions): Promise<readonly Exit[]> =>
    session.probe(
      lines.map(line => ({ ...line, quick: true })),
      { timeoutMs },
    )
  const change = <T>(action: Promise<T>): Promise<T> => action.finally(() => answers.clear())
  const unknown: Exit = { code: undefined, stdout: '', stderr: '' }
  return {
    async probe(lines, options) {
      const open = lines.filter(line => !answers.has(JSON.stringify(line)))
      const exits = await runAll(open, options)
      for (const [i, line] of open.entries()) answers.set(JSON.stringify(line), exits[i])
      return lines.map(line => answers.get(JSON.stringify(line)) ?? unknown)
    },
    exec: async (line, options) => (await change(runAll([line], options)))[0] ?? unknown,
    write: (...args) => change(session.write(...args)),
    take: (...args) => change(session.take?.(...args) ?? Promise.resolve(unknown)),
    close: () => session.close(),
  }
}
