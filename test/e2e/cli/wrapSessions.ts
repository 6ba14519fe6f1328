import type { CommandLine } from '../../../src/hosts/commandLine.ts'
import type { Connect, ExecOptions, Session } from '../../../src/hosts/session.ts'
import type { Exit } from '../../../src/plan/exit.ts'
import type { Host } from '../../../src/plan/step.ts'

/** Puts the methods that `override` returns in place of those of each session, to watch hosts or to inject faults. */
export const wrapSessions =
  (override: (session: Session, host: Host) => Partial<Session>) =>
  (connect: Connect): Connect =>
  async host => {
    const session = await connect(host)
    return { ...session, ...override(session, host) }
  }

/** Puts what `replace` returns in place of a host's answer to a query. `undefined` keeps the answer. */
export const replaceAnswers = (replace: (argv: readonly string[], host: string) => Exit | undefined) =>
  wrapSessions((session, host) => ({
    probe: async (lines, options) =>
      (await session.probe(lines, options)).map(
        (exit, i) => replace(lines[i]?.argv ?? [], host.name) ?? exit,
      ),
  }))

/** Ends a command as `intercept` says, without running it. `undefined` lets the host run it. */
export const interceptCommands = (
  intercept: (line: CommandLine, host: Host, options: ExecOptions) => Exit | undefined,
) =>
  wrapSessions((session, host) => ({
    exec(line, options) {
      const exit = intercept(line, host, options)
      return exit ? Promise.resolve(exit) : session.exec(line, options)
    },
  }))
