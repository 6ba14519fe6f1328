/** True if the operator can be prompted: there is a terminal, CI is not set, and input is not disabled. */
export function canPrompt(env: NodeJS.ProcessEnv): boolean {
  const isCi = (env['CI'] ?? '') !== '' && env['CI'] !== 'false'
  return process.stdin.isTTY && process.stderr.isTTY && !isCi && !isInputDisabled(env)
}

/** True if `--no-input` or RUNBOOK_NO_INPUT forbids prompts, including those of child processes. */
export function isInputDisabled(env: NodeJS.ProcessEnv): boolean {
  const value = env['RUNBOOK_NO_INPUT'] ?? ''
  return value !== '' && value !== '0' && value !== 'false'
}
