import type { Check, Command } from '../../plan/step.ts'
import { unwrapCommand } from '../../plan/wrapped.ts'

/**
 * What a step does to a systemd unit. `try-restart` restarts the unit only if it is running, which is what a package upgrade
 * does. `disable` stops the unit and keeps it stopped after a reboot.
 */
export type UnitEffect = 'start' | 'reload' | 'restart' | 'try-restart' | 'stop' | 'disable'

/**
 * A possible service interruption caused by a step. It affects a systemd unit, all units of a package (`*` means any package), or
 * the whole host.
 */
export interface Disruption {
  readonly on: { readonly unit: string } | { readonly package: string } | 'host'
  readonly effect: UnitEffect
  /** A check that passes if the package needs no change, and so causes no interruption. */
  readonly unless?: Check
}

export function disruptUnit(name: string, effect: UnitEffect): Disruption {
  return { on: { unit: name.replace(/\.service$/, '') }, effect }
}

/** @param name may have a version or an architecture, as in `docker-ce:amd64=5:24.0`, `haproxy.x86_64` or `docker-ce-20.10.9` */
export function disruptPackage(name: string, effect: UnitEffect, unless?: Check): Disruption {
  const bare = name.replace(/(?:[:=]|[-_]\d|\.(?:x86_64|aarch64|ppc64le|s390x|noarch|rpm|deb)$).*/, '')
  return { on: { package: bare }, effect, ...(unless && { unless }) }
}

const SYSTEMCTL_EFFECTS: ReadonlyMap<string, UnitEffect> = new Map([
  ...(['start', 'stop', 'restart', 'try-restart', 'reload'] as const).map(verb => [verb, verb] as const),
  ...['condrestart', 'kill', 'force-reload', 'try-reload-or-restart'].map(
    verb => [verb, 'try-restart'] as const,
  ),
  ['reload-or-restart', 'reload'],
  ['enable --now', 'start'],
  ['disable --now', 'disable'],
  ['mask --now', 'disable'],
])

/** Matches the words that may precede a program's name, such as `if`, `sudo`, an option or `NAME=VALUE`. */
const LEADING_WORD =
  /^(?:if|then|elif|else|do|while|until|!|\{|sudo|exec|env|nohup|nice|timeout|-.*|\w+=.*|\d+[smh]?)$/
const HERE_DOCUMENT = /<<-?\s*["']?(\w+)["']?(.*)\n[^]*?\n\s*\1$/gm
const COMMENT_SEPARATOR_OR_WORD = /#.*|[;&|()\n]|(?:"[^"]*"|'[^']*'|[^\s;&|()])+/g

/**
 * Lists the service interruptions that a command visibly causes, as `systemctl restart nginx` does. This is a guess from the
 * command's text: we cannot see inside script files, nor the values of variables.
 */
export function findDisruptionsInCommand({ argv }: Command): readonly Disruption[] {
  return listDisruptionsOfWords(unwrapCommand(argv).map(word => (typeof word === 'string' ? word : '$VALUE')))
}

function splitIntoCommandsAndWords(text: string): readonly (readonly string[])[] {
  const commands: string[][] = [[]]
  const withoutHereDocuments = text.replaceAll(HERE_DOCUMENT, '$2')
  for (const [token] of withoutHereDocuments.replaceAll('\\\n', ' ').matchAll(COMMENT_SEPARATOR_OR_WORD)) {
    if (/^[#;&|()\n]/.test(token)) commands.push([])
    else commands.at(-1)?.push(token.replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2'))
  }
  return commands
}

function listDisruptionsOfWords(words: readonly string[]): readonly Disruption[] {
  const start = words.findIndex(word => !LEADING_WORD.test(baseName(word)) && !LEADING_WORD.test(word))
  const [path, ...args] = start < 0 ? [] : words.slice(start)
  if (path === undefined) return []
  if (!/^(?:ba|da)?sh$/.test(baseName(path))) return listDisruptionsOfProgram(path, args)
  const option = args.findIndex(arg => /^-[a-z]*c$/.test(arg))
  return option < 0 ? [] : splitIntoCommandsAndWords(args[option + 1] ?? '').flatMap(listDisruptionsOfWords)
}

const baseName = (path: string): string => path.slice(path.lastIndexOf('/') + 1)

function listDisruptionsOfProgram(path: string, args: readonly string[]): readonly Disruption[] {
  const program = baseName(path)
  const operands = args.filter(arg => !arg.startsWith('-'))
  const [first = '', second = ''] = operands
  const onUnits = (verb: string, units: readonly string[]): readonly Disruption[] => {
    const effect =
      SYSTEMCTL_EFFECTS.get(verb) ?? (args.includes('--now') && SYSTEMCTL_EFFECTS.get(`${verb} --now`))
    return effect ? units.map(unit => disruptUnit(unit, effect)) : []
  }
  const isReboot =
    program === 'reboot' ||
    (program === 'systemctl' && first === 'reboot') ||
    (program === 'shutdown' && args.includes('-r'))
  if (isReboot) return [{ on: 'host', effect: 'restart' }]
  if (program === 'systemctl') return args.includes('--user') ? [] : onUnits(first, operands.slice(1))
  if (program === 'service' || program === 'invoke-rc.d') return onUnits(second, [first])
  if (path.startsWith('/etc/init.d/')) return onUnits(first, [program])
  const packages = listChangedPackages(program, args, operands)
  return packages.map(name => disruptPackage(baseName(name), 'try-restart'))
}

/**
 * Lists the packages that a package manager command installs, upgrades or removes.
 * A removal counts as a restart of the package's services, because the plan does not know whether the package is installed.
 */
function listChangedPackages(
  program: string,
  args: readonly string[],
  operands: readonly string[],
): readonly string[] {
  if (program === 'dpkg' || program === 'rpm')
    return args.some(arg => /^(?:-[irPUFe][vh]*|--(?:install|remove|purge|upgrade|erase))$/.test(arg))
      ? operands
      : []
  if (!/^(?:apt|apt-get|aptitude|dnf|yum|zypper)$/.test(program)) return []
  if (args.some(arg => /^(?:-s|--simulate|--dry-run|--download-?only|--assumeno)$/.test(arg))) return []
  const upgrades = program.startsWith('apt')
    ? /^(?:\w+-)?upgrade$/
    : /^(?:upgrade|update|up|dup|patch|distro-sync)$/
  const at = operands.findIndex(
    word => upgrades.test(word) || /^(?:(?:re)?install|in|downgrade|remove|rm|purge|erase)$/.test(word),
  )
  if (at < 0) return []
  const names = operands.slice(at + 1).filter(word => !/^\d*[<>]/.test(word))
  return upgrades.test(operands[at] ?? '') && (names.length === 0 || program.startsWith('apt'))
    ? ['*']
    : names
}
