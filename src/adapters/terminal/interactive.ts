export function isCi(env: NodeJS.ProcessEnv): boolean {
  return (env['CI'] ?? '') !== '' && env['CI'] !== 'false'
}

export function canPrompt(env: NodeJS.ProcessEnv): boolean {
  return !isCi(env) && !isInputDisabled(env) && process.stderr.isTTY && process.stdin.isTTY
}

/** True if `--no-input` or RUNBOOK_NO_INPUT forbids prompts, including those of child processes. */
export function isInputDisabled(env: NodeJS.ProcessEnv): boolean {
  const value = env['RUNBOOK_NO_INPUT'] ?? ''
  return value !== '' && value !== '0' && value !== 'false'
}
