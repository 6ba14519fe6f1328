import { heedSignals } from '../hosts/signalEnds.ts'
import { exits, Quit } from '../workflow/terminal/exit.ts'
import { withValues } from '../workflow/terminal/givenValues.ts'
import { helpText, packageVersion } from '../workflow/terminal/package.ts'
import { takeValues } from './givenValues.ts'
import { plainArgs } from './plainArgs.ts'

/** Runs one command line. Never throws. @returns the exit code */
export async function start(argv: readonly string[]): Promise<number> {
  outliveOutput()
  heedSignals()
  // Thrown where nobody waits for it, as by a connection: Node would print it with any secret that it holds.
  process.on('uncaughtException', error => {
    void lastWords(error, argv).then(code => process.exit(code))
  })
  try {
    // Asked for by scripts and editors, often: answered without loading the parser.
    if (argv.length === 1 && (argv[0] === '--version' || argv[0] === '-v')) {
      process.stdout.write(`${packageVersion()}\n`)
      return exits.ok
    }
    if (argv.length === 1 && (argv[0] === '--help' || argv[0] === '-h')) {
      const help = helpText()
      if (help !== undefined) {
        process.stdout.write(help)
        return exits.ok
      }
    }
    const { words, set } = takeValues(argv)
    const plain = plainArgs(words)
    if (plain !== undefined) {
      const [verb, { processIo }] = await Promise.all([plain.entry.load(), import('./processIo.ts')])
      return await verb(plain.args as never, { ...processIo(undefined), set })
    }
    const { runCommand } = await import('./commands.ts')
    return await runCommand(words, packageVersion(), set)
  } catch (error) {
    return lastWords(error, argv)
  }
}

/** Why the process ends, masked: an error may hold anything. @returns the exit code */
async function lastWords(thrown: unknown, argv: readonly string[]): Promise<number> {
  const [{ maskAllMet }, { Unreachable }, { visible }] = await Promise.all([
    import('../run/redact.ts'),
    import('../hosts/session.ts'),
    import('../plan/visible.ts'),
  ])
  const error = thrown instanceof Unreachable ? new Quit('unreachable', thrown.message, thrown.help) : thrown
  const say = (text: string): void => void process.stderr.write(visible(maskAllMet(withValues(text))))
  const debug = argv.includes('--debug')
  if (error instanceof Quit) {
    say(`runbook: ${error.message}\n${error.help === undefined ? '' : `  = help: ${error.help}\n`}`)
    return exits[error.exit]
  }
  const { message, stack } = error instanceof Error ? error : { message: String(error), stack: undefined }
  say(`runbook: ${message}\n`)
  if (debug) say(`${stack ?? '(no stack)'}\n`)
  if (isRefusedFile(error)) {
    say(
      (error as NodeJS.ErrnoException).syscall === 'uv_cwd'
        ? '  = help: the current folder no longer exists: cd to another folder\n'
        : '  = help: a local file could not be accessed: check free disk space and permissions, or choose another path\n',
    )
    return exits.usage
  }
  if (!debug) say('  = help: this is a bug in runbook; run it again with --debug and report what it prints\n')
  return exits.bug
}

/** A file or folder of this machine that may not be read or written, has no room, or is gone or of another kind: no fault of ours. */
function isRefusedFile(error: unknown): boolean {
  const { code = '', path, syscall = '' } = (error ?? {}) as NodeJS.ErrnoException
  if (/^(ENOSPC|EDQUOT|EROFS|EMFILE|ENFILE)$/.test(code) || syscall === 'uv_cwd') return true
  // What is not permitted is no file where it has neither a path nor such a call: a connection, a signal.
  const isFile = path !== undefined || /^(f?sync|fdatasync|ftruncate|fchmod|futime)$/.test(syscall)
  return isFile && /^(EACCES|EPERM|EIO|ENOTDIR|EISDIR|ELOOP|ENAMETOOLONG)$/.test(code)
}

/**
 * Output that nobody takes is lost, and nothing else changes: an apply whose reader went away (`| head`) or whose log is on a full disk goes
 * on, and its exit code still says how it ended.
 */
function outliveOutput(): void {
  process.stderr.on('error', () => undefined)
  let isSaid = false
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // `runbook plan x | head`: whoever reads has enough.
    if (error.code === 'EPIPE' || isSaid) return
    isSaid = true
    process.stderr.write(
      `runbook: the output could not be written completely: ${error.message}\n  = help: free up space where the output goes; the command's changes have been made regardless\n`,
    )
    process.once('exit', code => {
      if (code === exits.ok) process.exitCode = exits.usage
    })
  })
}
