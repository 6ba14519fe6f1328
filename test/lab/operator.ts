import { chooseAdviceToShow, type StatusReport } from '../../src/views/status.ts'
import type { Site } from './shipped.ts'

/** The operator stops following advice after so many commands. */
const MOST_COMMANDS = 20

/** A command that the operator typed, with its exit code and all that it printed. */
export interface Typed {
  readonly command: string
  readonly code: number | undefined
  readonly printed: string
}

/** Runs a command as it was printed. There is no terminal, so flags answer its questions, also those about a loss. */
export async function typeCommand(site: Site, command: string): Promise<Typed> {
  const [, ...words] = command.split(' ')
  const [verb = '', subcommand] = words
  const asksName = ['recover', 'restore'].includes(verb)
  const asks =
    (asksName || ['apply', 'repair', 'resume'].includes(verb) || subcommand === 'create') &&
    !words.includes('--dry-run')
  const name = site.file.replace('.yml', '')
  const beganMs = Date.now()
  const { code, out, err } = await site.run([
    ...words,
    ...(!asks || words.includes('--yes') ? [] : asksName ? ['--yes-name', name] : ['--yes']),
  ])
  const printed = `${out}\n${err}`
  const gist =
    printed.match(
      /^(?:\S+: (?:done|failed).*|Stage .*|runbook: .*|.* (?:can be pulled|found with all layers).*|next: .*)$/gm,
    ) ?? []
  console.info(
    [`${command}: exit ${String(code)}, ${((Date.now() - beganMs) / 1000).toFixed(0)} s`, ...gist].join(
      '\n  ',
    ),
  )
  const [, withConsent] = /to agree: (runbook repair .*)$/m.exec(printed) ?? []
  if (withConsent !== undefined) return typeCommand(site, withConsent)
  if (code !== 0 && verb !== 'status') console.info(printed.slice(-2500))
  return { command, code, printed }
}

async function adviseByHand(site: Site): Promise<readonly string[]> {
  const { advice } = JSON.parse((await site.run(['status', site.file, '--json'])).out) as StatusReport
  return chooseAdviceToShow(advice).flatMap(({ next }) => next)
}

/**
 * Types `status`, then the first `next:` of each screen that does something, until `status` finds all well and no drift.
 * @param isMended ends it earlier, after the command for which it is true
 * @throws if the advice does not come to an end
 */
export async function followAdvice(
  site: Site,
  isMended?: (last: Typed) => boolean,
): Promise<readonly Typed[]> {
  const status = `runbook status ${site.file}`
  const typed: Typed[] = []
  for (let command = status; typed.length < MOST_COMMANDS;) {
    const last = await typeCommand(site, command)
    if (command === status && last.code === 0 && last.printed.includes('Drift: none')) return typed
    typed.push(last)
    if (isMended?.(last) === true) return typed
    const printed = [...last.printed.matchAll(/^next: (.*)$/gm)].map(([, next = '']) => next)
    const advised = command === status ? await adviseByHand(site) : printed
    const hasEditToApply = command === status && last.code === 0
    command = hasEditToApply
      ? `runbook apply ${site.file}`
      : (advised.find(next => !/^runbook (plan|explain|drill|backup list)/.test(next)) ?? status)
  }
  throw new Error(`the advice does not come to an end:\n${typed.at(-1)?.printed ?? ''}`)
}

/** Runs a command, and returns what it has printed as one line. @throws if it ends with another code */
export async function expectExit(site: Site, expected: number, line: string): Promise<string> {
  const { code, out, err } = await site.run(line.split(' '))
  console.info(`$ runbook ${line}\n${out}${err}`)
  if (code !== expected) throw new Error(`${line} has ended with ${String(code)}, not ${expected}`)
  return (out + err).replaceAll(/\s+/g, ' ')
}
