/**
 * Runs the read-only commands that the user defines for a service, such as its health check.
 * Their output may contain secrets, so the results keep the exit code but not the output.
 */
import { embedScript } from '../../embed/script.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, noMasking, requireStringArg } from '../../os/text.ts'
import { cacheByPair } from '../../plan/cached.ts'
import type { Exit } from '../../plan/exit.ts'
import { type Fact, factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Check, Command, HostName, Json } from '../../plan/step.ts'
import type { ServiceCommand } from '../../playbook/customServices.ts'
import { hasCommand, type CustomService, type ServiceMember } from './declared.ts'

export const COMMAND_TIMEOUT_SECONDS = 10
export const SERVICE_PROBE_SCRIPT_NAME = 'runbook-service-ask'
export const CLIENT_SCRIPT_NAME = 'runbook-service-client'

const PROBE_SCRIPT = embedScript('products/customServices/ask.sh', { COMMAND_TIMEOUT_SECONDS })

const INCONCLUSIVE = null

/** `why` completes "the command …". */
type CommandResult = { readonly passes: boolean | typeof INCONCLUSIVE; readonly why?: string }

type Health = {
  readonly unit: 'running' | 'starting' | 'stopped'
  readonly healthy: boolean | null
  readonly why?: string
}

const TIMEOUT_EXIT_CODES = [124, 137]
const CANNOT_RUN_EXIT_CODES = [126, 127]
const NOT_FOUND = /^sh: (?:(?:line )?\d+: )?([\w./+-]{1,80}): (?:command )?not found$/m
const SYNTAX_ERROR = /^sh: .*syntax error/im
/**
 * Matches a program's usage message. The exit code is not enough to detect a mistyped command, because some programs exit with 0
 * after an unknown subcommand. An example is `etcdctl endpoint helth`.
 */
const USAGE = /^\s*usage:|\b(?:unknown|unrecognized|invalid) (?:sub)?(?:command|flag|option)\b/im
const TIMEOUT_REASON = `did not end within ${COMMAND_TIMEOUT_SECONDS} s`

function explainUnusableResult(
  exitCode: number,
  output: string,
  maskSecrets: (text: string) => string,
): string | undefined {
  if (maskSecrets(output) !== output) return 'printed a secret; send its output to /dev/null'
  if (TIMEOUT_EXIT_CODES.includes(exitCode)) return TIMEOUT_REASON
  const missingProgram = NOT_FOUND.exec(output)?.[1]
  if (missingProgram !== undefined) return `calls ${missingProgram}, which was not found`
  if (CANNOT_RUN_EXIT_CODES.includes(exitCode)) return `could not be run (exit code ${exitCode})`
  if (SYNTAX_ERROR.test(output)) return 'has a syntax error'
  return USAGE.test(output) ? 'printed a usage message or rejected an argument' : undefined
}

export function parseCommandResult(
  { code, stdout }: Exit,
  maskSecrets = noMasking,
): (CommandResult & Pick<Health, 'unit'>) | null | undefined {
  if (code !== 0) return undefined
  const lines = stdout.trimEnd().split('\n')
  const [unitState, exitCode] = (lines.pop() ?? '').split(' ')
  if (unitState === 'absent') return null
  if (unitState === 'stopped' || unitState === 'starting') return { unit: unitState, passes: false }
  if (unitState !== 'running') return undefined
  const whyUnusable = explainUnusableResult(Number(exitCode), lines.join('\n'), maskSecrets)
  if (whyUnusable !== undefined) return { unit: unitState, passes: INCONCLUSIVE, why: whyUnusable }
  return exitCode === '0'
    ? { unit: unitState, passes: true }
    : { unit: unitState, passes: false, why: `ends with ${Number(exitCode)}` }
}

export function wrapUserCommandInProbeScript(queryArgs: Json | undefined): Command {
  const scriptArgs = ['command', 'key', 'service', 'group'].map(name => requireStringArg(queryArgs, name))
  const units = requireStringArg(queryArgs, 'units').split(' ')
  const env = getProperty(queryArgs, 'env') as Command['env']
  return {
    ...scriptCommand(PROBE_SCRIPT, SERVICE_PROBE_SCRIPT_NAME, [...scriptArgs, ...units]),
    ...(env && { env }),
  }
}

/** Lists the user-defined commands that were run on the hosts during planning, so that the plan can show them. */
export function listProbedUserCommands(
  facts: Facts,
): readonly { readonly host: HostName; readonly command: Command }[] {
  return [...facts.keys()].sort().flatMap(key => {
    const [, host, args] = /^service\.(?:health|reply|identity|roster)@(\S+) (.*)$/s.exec(key) ?? []
    if (host === undefined || args === undefined) return []
    return { host, command: { argv: ['sh', '-c', requireStringArg(JSON.parse(args) as Json, 'command')] } }
  })
}

/** Describes a member's health as a phrase to put after the service's name, such as 'is stopped'. */
export function describeHealth(health: Health | null | undefined): string {
  if (health === undefined) return 'could not be queried'
  if (health === null) return 'is not installed: its unit does not exist'
  if (health.unit !== 'running') return health.unit === 'stopped' ? 'is stopped' : 'is still starting'
  if (health.healthy === true) return 'is healthy'
  const verdict = health.healthy === null ? 'runs, but its health is unknown' : 'runs, but is not healthy'
  return `${verdict}: 'healthy' ${health.why ?? 'fails'}`
}

const explainHealth = (health: Health | null, host: string): string =>
  `the member on ${host} ${describeHealth(health)}`

export const healthFact: Fact<Health> = {
  name: 'service.health',
  about:
    "A member of a declared service, args {service, units, command, env}: null if a unit does not exist, or {unit: 'running'|'starting'|'stopped', healthy, why}. healthy is null if the command gave no clear result.",
  scope: 'cluster',
  subject: (args, host) => `${requireStringArg(args, 'service')} on ${host}`,
  reason: explainHealth,
  verifiesStepSuccess: true,
  findDeadEnd(check, facts) {
    const health = lookUpAnswer<Health>(check, facts)
    if (health === undefined) return undefined
    const isDeadEnd =
      health === null ||
      health.unit === 'stopped' ||
      (health.healthy === null && health.why !== TIMEOUT_REASON)
    return isDeadEnd ? explainHealth(health, check.host) : undefined
  },
  probe: wrapUserCommandInProbeScript,
  parse(exit, _, maskSecrets) {
    const reply = parseCommandResult(exit, maskSecrets)
    if (!reply) return reply
    const { passes: healthy, ...rest } = reply
    return { ...rest, healthy }
  },
}

function explainFailedClientRead(reply: CommandResult | null, host: string): string {
  return `a client gets no answer through ${host}: 'client.read' ${reply?.why ?? 'cannot run while the member is down'}`
}

export const commandResultFact: Fact<CommandResult> = {
  name: 'service.reply',
  about:
    'The result of `leader` or `client.read` of a declared service, args {service, key, units, command, env}: null if a unit does not exist, or {passes, why}. passes is null if the command gave no clear result.',
  scope: 'cluster',
  subject: (args, host) => `a client of ${requireStringArg(args, 'service')} on ${host}`,
  reason: explainFailedClientRead,
  verifiesStepSuccess: true,
  findDeadEnd(check, facts) {
    const reply = lookUpAnswer<CommandResult>(check, facts)
    return reply?.passes === INCONCLUSIVE && reply.why !== TIMEOUT_REASON
      ? explainFailedClientRead(reply, check.host)
      : undefined
  },
  probe: wrapUserCommandInProbeScript,
  parse: (exit, _, maskSecrets) => parseCommandResult(exit, maskSecrets),
}

export function describeServiceForSimulator(service: CustomService): string {
  const { needed, units, members } = service
  // `members.add` implies `members.remove`, so it is enough to list one of the two.
  const addOrElseRemove = hasCommand(service, 'members.add') ? 'members.add' : 'members.remove'
  const declaredCommands = (['bootstrap', addOrElseRemove] as const).filter(key => hasCommand(service, key))
  const cluster = { needed, units, addresses: members.map(({ address }) => address) }
  return JSON.stringify(declaredCommands.length > 0 ? { ...cluster, keys: declaredCommands } : cluster)
}

const getArgsByCommand = cacheByPair(
  (_: CustomService, __: ServiceMember) => new Map<ServiceCommand, ReturnType<typeof buildProbeScriptArgs>>(),
)

/**
 * Returns the query arguments for running one of a service's commands. The object is cached, because planning looks up each query
 * thousands of times, and a lookup is fast only if it is given the same arguments object again.
 */
export function getUserCommandArgs(service: CustomService, member: ServiceMember, name: ServiceCommand) {
  const argsByCommand = getArgsByCommand(service, member)
  return argsByCommand.getOrInsertComputed(name, () => buildProbeScriptArgs(service, member, name))
}

const KEY_THAT_STATUS_READS = 'runbook-status'

function buildProbeScriptArgs(service: CustomService, member: ServiceMember, commandName: ServiceCommand) {
  const env = { ...member.env, ...(commandName === 'client.read' && { KEY: KEY_THAT_STATUS_READS }) }
  return {
    service: service.name,
    key: commandName,
    command: member.commands[commandName] ?? '',
    units: service.units.join(' '),
    group: describeServiceForSimulator(service),
    ...(Object.keys(env).length > 0 && { env }),
  }
}

export function healthQuery(service: CustomService, member: ServiceMember) {
  return factQuery(healthFact, member.host, getUserCommandArgs(service, member, 'healthy'))
}

export function buildHealthyCheck(service: CustomService, member: ServiceMember): Check {
  return { ...healthQuery(service, member), is: { unit: 'running', healthy: true } }
}

export function commandResultQuery(service: CustomService, member: ServiceMember, name: ServiceCommand) {
  return factQuery(commandResultFact, member.host, getUserCommandArgs(service, member, name))
}

export function buildServesCheck(service: CustomService, member: ServiceMember): Check {
  return { ...commandResultQuery(service, member, 'client.read'), is: { passes: true } }
}

/** Builds a check that the leader can serve a client's read. On a member that is not the leader, the check always passes. */
export function buildLeaderServesCheck(service: CustomService, member: ServiceMember): Check {
  const args = getUserCommandArgs(service, member, 'client.read')
  const passUnlessLeader = `(${member.commands.leader ?? ''}\n) >/dev/null 2>&1 || exit 0`
  const command = `${passUnlessLeader}\n${args.command}`
  return { ...factQuery(commandResultFact, member.host, { ...args, command }), is: { passes: true } }
}

export function listCommandResultQueries(service: CustomService, commandName: 'leader' | 'client.read') {
  return service.members
    .filter(member => member.commands[commandName] !== undefined)
    .map(member => commandResultQuery(service, member, commandName))
}
