import { loadChildProcess } from './nodeModules.ts'

/** Returns the pager command, or undefined if output should not be paged. */
export function choosePager(env: NodeJS.ProcessEnv, isTerminal: boolean): string | undefined {
  const command = env['RUNBOOK_PAGER'] ?? env['PAGER'] ?? 'less'
  if (!isTerminal || env['TERM'] === 'dumb' || command.trim() === '' || command.trim() === 'cat')
    return undefined
  return command
}

/** Shows text in a pager. Returns false if the pager is not installed. */
export function showInPager(text: string, pager: string, env: NodeJS.ProcessEnv): boolean {
  const script = `command -v ${pager.split(' ')[0] ?? ''} >/dev/null || exit 127; exec ${pager}`
  const result = loadChildProcess().spawnSync('sh', ['-c', script], {
    input: text,
    stdio: ['pipe', 'inherit', 'inherit'],
    // These flags make `less` quit if the text fits, keep colours, and leave the text on the screen.
    env: { ...env, LESS: env['LESS'] ?? 'FIRX' },
  })
  // EPIPE only means that the user quit the pager early.
  const error = result.error as NodeJS.ErrnoException | undefined
  return result.status !== 127 && (error === undefined || error.code === 'EPIPE')
}
