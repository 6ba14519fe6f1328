import { tryDecodeText } from '../../plan/encoding.ts'
import { splitWords } from '../../plan/shellWords.ts'
import { exitIfCtrlCIsUnhandled } from '../../hosts/signals.ts'
import { loadChildProcess } from '../terminal/nodeModules.ts'
import { exits } from '../terminal/exit.ts'
import { isInputDisabled, canPrompt } from '../terminal/interactive.ts'
import type { SecretResult, SecretSources } from './sources.ts'

/** Password managers that a playbook may run to get a secret. Other programs are refused, since the playbook may be untrusted. */
const PASSWORD_MANAGERS = ['age', 'bw', 'gopass', 'op', 'pass', 'secret-tool', 'security', 'sops', 'vault']
/** Environment variable that allows more programs to supply secrets, separated by commas. A playbook cannot set it. */
const EXTRA_COMMANDS_VARIABLE = 'RUNBOOK_SECRET_COMMANDS'
const TIMEOUT_MS = 60_000
const MAX_SECRET_BYTES = 1024 * 1024

/** Runs a password manager without a shell, and returns its output without the final newline. */
export function readSecretCommand(text: string, { env, folder }: SecretSources): SecretResult {
  const words = splitCommand(text)
  if (words === undefined) return { error: 'a quote is not closed' }
  const [program = '', ...args] = words
  const allowed = [
    ...PASSWORD_MANAGERS,
    ...(env[EXTRA_COMMANDS_VARIABLE] ?? '').split(',').map(name => name.trim()),
  ].filter(name => name !== '')
  if (!allowed.includes(program))
    return {
      error: `'${program}' is not one of ${allowed.join(', ')}; allow it with ${EXTRA_COMMANDS_VARIABLE}=${program}`,
    }
  const result = runSecretProgram(program, args, { env, folder })
  if ('error' in result) return { error: result.error }
  const { status, stdout, stderr } = result
  const lastError = stderr.toString().trim().split('\n').at(-1) ?? ''
  if (status !== 0)
    return {
      error: `'${program}' exited with ${String(status)}${lastError === '' ? '' : `: ${lastError.slice(0, 200)}`}`,
    }
  const output = tryDecodeText(stdout, `the output of '${program}'`)
  if (typeof output !== 'string') return { error: `${output.message}; store the secret as UTF-8` }
  const value = output.replace(/\r?\n$/, '')
  return value === '' ? { error: `'${program}' printed nothing` } : { value }
}

export function runSecretProgram(
  program: string,
  args: readonly string[],
  { env, folder }: SecretSources,
):
  | { readonly status: number | null; readonly stdout: Buffer; readonly stderr: Buffer }
  | { readonly error: string; readonly isMissing?: true } {
  const { status, signal, stdout, stderr, error } = loadChildProcess().spawnSync(program, args, {
    cwd: folder,
    env,
    stdio: [isInputDisabled(env) ? 'ignore' : 'inherit', 'pipe', 'pipe'],
    timeout: TIMEOUT_MS,
    maxBuffer: MAX_SECRET_BYTES,
  })
  if (signal === 'SIGINT') exitIfCtrlCIsUnhandled()
  if (!error) return { status, stdout, stderr }
  const code = (error as NodeJS.ErrnoException).code ?? ''
  if (code === 'ENOENT') return { error: `there is no program '${program}' on this machine`, isMissing: true }
  if (code === 'ETIMEDOUT') return { error: `'${program}' gave no answer within 60 s` }
  return { error: `'${program}' failed (${code})` }
}

/** Prompts for a secret without echoing the input. Fails if the session is not interactive. */
export function promptForSecret(question: string, env: NodeJS.ProcessEnv): SecretResult {
  if (isInputDisabled(env)) return { error: 'cannot prompt for it: --no-input was given' }
  if (!canPrompt(env))
    return { error: 'cannot prompt for it: stdin or stderr is not a terminal, or CI is set' }
  const script = `trap 'stty echo' EXIT; trap 'exit ${exits.interrupted}' INT; stty -echo; printf '%s: ' "$1" >&2; IFS= read -r answer; echo >&2; printf %s "$answer"`
  const { status, stdout } = loadChildProcess().spawnSync('sh', ['-c', script, 'sh', question], {
    stdio: ['inherit', 'pipe', 'inherit'],
    encoding: 'utf8',
  })
  if (status === exits.interrupted) exitIfCtrlCIsUnhandled()
  return status !== 0 || stdout === '' ? { error: 'no answer was typed' } : { value: stdout }
}

/**
 * Splits a command line into words. Unlike in a shell, a backslash is kept unless it escapes a space, because the name of a
 * secret may contain a backslash, as in `CORP\admin`.
 */
export function splitCommand(text: string): readonly string[] | undefined {
  const escapeBackslashes = (part: string) => (part.startsWith("'") ? part : part.replaceAll('\\', '\\\\'))
  return splitWords(text.replaceAll(/'[^']*'|"[^"]*"|\\(?! )/g, escapeBackslashes))
}
