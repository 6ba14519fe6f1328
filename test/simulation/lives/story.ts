import { exits } from '../../../src/adapters/terminal/exit.ts'
import type { Repair } from '../../../src/diagnosis/remedies.ts'
import type { Screen, Terminal } from './terminal.ts'

/** Returns a command without its file, run and flags, such as `recover lb-loss` or `resume --replan`. */
export function findCommand(command: string): string {
  return (
    /^runbook((?: [a-z][a-z-]*(?= |$))*)/
      .exec(command)?.[1]
      ?.trim()
      .concat(command.includes('--replan') ? ' --replan' : '') ?? ''
  )
}

/** Names a stage of `runbook repair` by the command that does the same. Only a repair can `converge`. */
export function nameStage(repair: Repair): string {
  if (repair.verb === 'recover') return `recover ${repair.recipe}`
  if (repair.verb === 'restore' && repair.volumes) return `restore --volume ${repair.volumes.join()}`
  if (repair.verb !== 'closeRun') return repair.verb
  return repair.fromHost ? 'abandon --from-host' : 'abandon'
}

/** Finds the codes of findings in a plan, in the JSON of `status`, and in a refusal. Adds those of the `unprinted` findings. */
export function listFindingCodes(
  text: string,
  refusal: string,
  unprinted: readonly { readonly code: string }[],
): Pick<Screen, 'codes' | 'errors'> {
  const findings = [
    ...text.matchAll(/(?<severity>error|warning|note)\[(?<code>RB\d{4})\]/g),
    ...text.matchAll(/"code":"(?<code>RB\d{4})".*?"severity":"(?<severity>\w+)"/g),
    ...(refusal.split('\n')[0] ?? '').matchAll(/(?<code>RB\d{4})/g),
  ].map(({ groups: { code = '', severity = 'error' } = {} }) => ({ code, severity }))
  const listCodes = (some: typeof unprinted): string[] => [...new Set(some.map(({ code }) => code))].sort()
  return {
    codes: listCodes([...findings, ...unprinted]),
    errors: listCodes(findings.filter(({ severity }) => severity === 'error')),
  }
}

/** Says how a command ended, in words that are the same for lives with the same fault. */
export function describeEnding({ code, errors, text, refusal }: Screen): string {
  const step = /^(?:failed|outcome unknown): .*\(([\w.]+)/m.exec(text)?.[1]
  if (step !== undefined) return `fails at ${step}`
  if (code === exits.ok) return 'ends with 0'
  if (errors.length > 0) return `is refused with ${errors[0]}`
  const reason = /^runbook: ([^\n:,]*)/
    .exec(refusal)?.[1]
    ?.replaceAll(/\d{8}[-T][\w-]+/g, 'RUN')
    .replace(/ of [\w-]+$/, '')
  return `ends with ${code}${reason === undefined ? '' : ` (${reason})`}`
}

/** Describes a command on one line: `apply --prune => 0 RB0542 swarm.join@m1`, with its findings and the steps that ran. */
export function describeScreen({ command, code, codes, steps, out }: Screen): string {
  const words = (line: string): string =>
    line.replaceAll(/^runbook | \S+\.yml'?| \d{8}[-T][\w-]+| --json/g, '')
  const { next = [] } = (command.endsWith('--json') && out !== '' ? JSON.parse(out) : {}) as {
    next?: string[]
  }
  return [
    words(command),
    '=>',
    code,
    ...codes,
    ...steps,
    ...next.map(line => `next:${words(line).split(' --')[0]?.replace(' ', ':')}`),
  ].join(' ')
}

/** Returns a story as `--story` prints it, or as `--screens` does. */
export function formatStory(story: Terminal['story'], withScreens: boolean): string {
  const lines = story.flatMap(({ line, screen }) => [
    line.startsWith('event ') ? `  ${line}` : `      ${line}${screen ? `  (${screen.seconds} s)` : ''}`,
    ...(screen && withScreens ? [screen.text.replaceAll(/^/gm, '      | ')] : []),
  ])
  return lines.join('\n')
}
