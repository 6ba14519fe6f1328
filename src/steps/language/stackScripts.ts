import type { StackSpec } from '../../playbook/stacks.ts'

/**
 * Lists the scripts under `stacks:` that need the shell parser, because they may contain a pipe or a command substitution.
 * Read-only scripts are ignored.
 */
export function listStackScriptsToParse(stacks: readonly StackSpec[] = []) {
  const scripts = stacks.flatMap(({ name, beforeRelease = {}, volumes = {} }) => [
    ...Object.entries(beforeRelease).map(([service, script]) => ({
      path: ['stacks', name, 'beforeRelease', service],
      script: typeof script === 'string' ? script : '',
    })),
    ...Object.entries(volumes).flatMap(([volume, decision]) =>
      (['dump', 'load'] as const).map(key => ({
        path: ['stacks', name, 'volumes', volume, key],
        script: decision[key] ?? '',
      })),
    ),
  ])
  return scripts.filter(({ script }) => /[|(`]/.test(script))
}
