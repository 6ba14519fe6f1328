import { existsSync } from 'node:fs'
import { exits, CommandError, DefaultFileMissing, formatCommandError } from '../adapters/terminal/exit.ts'
import { DEFAULT_PLAYBOOK } from '../adapters/terminal/options.ts'
import { describeVersion } from '../adapters/terminal/package.ts'
import { handleSignalsAsPid1 } from '../hosts/signals.ts'

/** Runs one command line and returns the exit code. Never throws. */
export async function start(argv: readonly string[]): Promise<number> {
  handleStdoutAndStderrErrors()
  handleSignalsAsPid1()
  // Handle uncaught errors here, because Node would print them without masking secrets.
  process.on('uncaughtException', error => {
    void reportFatalError(error, argv)
      .catch(() => exits.bug)
      .then(exitAfterOutput)
  })
  try {
    return await runCommandLine(argv)
  } catch (error) {
    return reportFatalError(error, argv)
  }
}

async function runCommandLine(argv: readonly string[]): Promise<number> {
  if (argv.length === 1 && ['--version', '-v', '-V', 'version'].includes(argv[0] ?? '')) return printVersion()
  // yargs is loaded here, where errors are reported: its import fails if the current folder is gone.
  const [
    { isReadingWithoutFile, splitCommandLine },
    { answerHelpRequest },
    { parseCommandLine, runInvocation },
  ] = await Promise.all([import('./commandTree.ts'), import('./help.ts'), import('./parser.ts')])
  const line = splitCommandLine(argv)
  if (line.given['version'] === true || line.given['V'] === true) return printVersion()
  const help = await answerHelpRequest(line, process.stdout.isTTY ? process.stdout.columns : 80)
  if (help !== undefined) {
    process.stdout.write(help)
    return exits.ok
  }
  const mayLackPlaybook = isReadingWithoutFile(line) && !existsSync(DEFAULT_PLAYBOOK)
  const playbook = mayLackPlaybook ? (await import('./unnamedPlaybook.ts')).findOnlyPlaybook() : undefined
  const invocation = parseCommandLine(playbook === undefined ? argv : [...argv, `-f=${playbook}`])
  const { createProcessIo } = await import('./processIo.ts')
  const { color, input } = invocation.args
  const io = createProcessIo(color as boolean | undefined, input === false)
  if (playbook !== undefined) io.err(`using ${playbook}, the only playbook in this folder\n`)
  if (!CHANGING_COMMANDS.some(name => `${invocation.name} `.startsWith(`${name} `)))
    return runInvocation(invocation, io)
  const [{ reportingInterruption }, { announcingEnd }] = await Promise.all([
    import('./interruption.ts'),
    import('./notice.ts'),
  ])
  return reportingInterruption(argv, () =>
    announcingEnd(invocation, io, one => runInvocation(invocation, one)),
  )
}

/** The commands that can change hosts. Listing a command, such as 'lock', also covers all of its subcommands. */
const CHANGING_COMMANDS = [
  ...['apply', 'resume', 'rollback', 'abort', 'abandon', 'repair', 'recover', 'restore', 'reset'],
  ...['collect', 'prune-images', 'exec', 'migrate', 'ci apply'],
  ...['backup create', 'backup trial', 'backup fetch', 'drill run', 'drill resume', 'drill stop', 'lock'],
]

/** How long to wait, after a command has finished, for its connections to close. */
const CLOSING_MS = 1000

/** Ends the process with this code, even if an error has left connections or timers open. */
export function endProcess(code: number): void {
  process.exitCode = code
  setTimeout(() => void exitAfterOutput(code), CLOSING_MS).unref()
}

/** Waits for stdout and stderr first, because `process.exit` discards what a pipe has not yet taken. */
async function exitAfterOutput(code: number): Promise<never> {
  const flush = (stream: NodeJS.WriteStream) => new Promise(resolve => stream.write('', resolve))
  await Promise.all([process.stdout, process.stderr].filter(stream => stream.writableLength > 0).map(flush))
  process.exit(code)
}

function printVersion(): number {
  process.stdout.write(`${describeVersion()}\n`)
  return exits.ok
}

async function reportFatalError(thrown: unknown, argv: readonly string[]): Promise<number> {
  const [{ maskKnownSecrets }, { Unreachable }, { escapeForDisplay }, { fitToStream }] = await Promise.all([
    import('../run/redact.ts'),
    import('../hosts/session.ts'),
    import('../plan/visible.ts'),
    import('../adapters/terminal/width.ts'),
  ])
  const error =
    thrown instanceof Unreachable ? new CommandError('unreachable', thrown.message, thrown.help) : thrown
  const printMasked = (text: string): void =>
    void process.stderr.write(fitToStream(escapeForDisplay(maskKnownSecrets(text)), process.stderr))
  if (error instanceof CommandError && argv[0] === 'status' && argv.includes('--check')) {
    const { renderPluginResult } = await import('../views/statusMonitoring.ts')
    const { line, code } = renderPluginResult('cannot tell', maskKnownSecrets(error.message))
    process.stdout.write(line)
    return code
  }
  const debug = argv.includes('--debug')
  if (error instanceof CommandError) {
    const help =
      error instanceof DefaultFileMissing
        ? (await import('./unnamedPlaybook.ts')).adviseToNameFile(error, argv, '.')
        : error.help
    printMasked(formatCommandError({ message: error.message, help }))
    return exits[error.exit]
  }
  const { message, stack } = error instanceof Error ? error : { message: String(error), stack: undefined }
  printMasked(`runbook: ${message}\n`)
  if (debug) printMasked(`${(await import('./sourceLines.ts')).mapToSourceLines(stack ?? '(no stack)')}\n`)
  if (isLocalFileError(error)) {
    printMasked(
      (error as NodeJS.ErrnoException).syscall === 'uv_cwd'
        ? '  = help: the current folder no longer exists: cd to another folder\n'
        : '  = help: a local file could not be accessed: check free disk space and permissions, or choose another path\n',
    )
    return exits.usage
  }
  if (!debug)
    printMasked('  = help: this is a bug in runbook; run it again with --debug and report what it prints\n')
  return exits.bug
}

/** True for errors of the local file system, such as a full disk or missing permissions. These are not bugs. */
function isLocalFileError(error: unknown): boolean {
  const { code = '', path, syscall = '' } = (error ?? {}) as NodeJS.ErrnoException
  if (/^(ENOSPC|EDQUOT|EROFS|EMFILE|ENFILE)$/.test(code) || syscall === 'uv_cwd') return true
  // Check that the error concerns a file, because socket and signal errors also use codes such as EACCES.
  const isFile = path !== undefined || /^(f?sync|fdatasync|ftruncate|fchmod|futime)$/.test(syscall)
  return isFile && /^(EACCES|EPERM|EIO|ENOTDIR|EISDIR|ELOOP|ENAMETOOLONG)$/.test(code)
}

/** Keeps the command running if stdout or stderr fails, for example on a closed pipe or a full disk. */
function handleStdoutAndStderrErrors(): void {
  process.stderr.on('error', () => undefined)
  let isReported = false
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // A closed pipe, as in `runbook plan x | head`, is not an error.
    if (error.code === 'EPIPE' || isReported) return
    isReported = true
    process.stderr.write(
      `runbook: the output could not be written completely: ${error.message}\n  = help: free up space where the output goes; the command's changes have been made regardless\n`,
    )
    process.once('exit', code => {
      if (code === exits.ok) process.exitCode = exits.usage
    })
  })
}
