import { isUtf8 } from 'node:buffer'
import { hash } from 'node:crypto'
import { adviseIfInterrupted, noteChange } from '../../adapters/terminal/changeLog.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { type Session, Unreachable } from '../../hosts/session.ts'
import { auditScript } from '../../os/auditScript.ts'
import { getOwn } from '../../plan/collections.ts'
import type { Exit } from '../../plan/exit.ts'
import { findClosestMatch } from '../../plan/nearest.ts'
import { quote } from '../../plan/quote.ts'
import type { HostName, Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { wrapSessionsWithLockCheck } from '../../run/lease.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { lockHosts, identifyLocalUserAndProcess, releasedOnDispose } from '../../workflow/runs/lock.ts'
import { maskPlaybookSecretsAndListUnmasked, openHostSessions } from '../../workflow/observe/hostSessions.ts'
import { resolveHostPattern } from '../../workflow/observe/limitFlag.ts'
import { loadPlaybookForItsHosts } from '../../workflow/observe/load.ts'
import { mapStackAndServiceNamesToSelections } from '../../workflow/observe/onlyStacks.ts'
import { requireConfirmation } from './confirm.ts'
import { findRunningTask, runInTask } from './execInService.ts'
import { createOneOffService } from './oneOffTask.ts'

export interface ExecArgs {
  /** Comma-separated roles, hosts and patterns, 'all', or one service. */
  readonly where: string
  /** The command to run, taken from the arguments after `--`. */
  readonly '--'?: readonly string[]
  readonly playbook: string
  /** True if the command changes something, so the hosts must be locked while it runs. */
  readonly write: boolean
  readonly stdin?: boolean
  readonly oneOff?: boolean
  readonly yes: boolean
  readonly json: boolean
  readonly timeout?: string
  readonly lockTimeout?: string
}

type HostResult = Exit | Unreachable

/**
 * Runs a shell command on the selected hosts, or in a task of a service. Locks the hosts only if `--write` was given.
 * @returns the command's highest exit code, 11 if a host was unreachable, or 17 if an exit code is unknown
 */
export async function exec(args: ExecArgs, io: Io): Promise<number> {
  const command = args['--'] ?? []
  if (command.length === 0)
    throw new CommandError(
      'usage',
      'exec needs a command to run, given after --',
      `runbook exec ${args.where} -- docker ps`,
    )
  if (args.write && !args.yes && !io.interactive)
    throw new CommandError(
      'usage',
      '--write needs your confirmation, but there is no terminal to ask for it',
      'add --yes',
    )
  const timeoutMs = parseDurationFlag(args.timeout ?? (args.write ? '10m' : '30s'), '--timeout') * 1000
  const { topology, folder } = await loadPlaybookForItsHosts(args.playbook, io)
  const isService = listServicesNotShadowedByHosts(topology).includes(args.where)
  if (isService) requireUsableForService(args, io)
  else if (args.oneOff)
    throw new CommandError('usage', `--one-off needs a service, but ${args.where} is not a service`)
  const candidates = isService ? topology.docker.hosts : selectMatchingHosts(args.where, topology)
  await using connection = await openHostSessions(topology, folder, io)
  const { runtime, sessions } = connection
  await maskPlaybookSecretsAndListUnmasked(topology, runtime)
  const line = command.map(quote).join(' ')
  if (runtime.redact.text(line) !== line)
    throw new CommandError(
      'usage',
      'the command contains a secret, which every user of the host could read',
      'let the command read the secret from a file on the host',
    )
  if (!isService && !args.stdin && io.readInput)
    io.err('standard input is not passed on to the command; to pass it on, add --stdin\n')
  const stdin = args.stdin && !isService ? await readPipedText(io) : undefined
  const commandLine = { argv: command, env: {}, ...(stdin !== undefined && { stdin }) }
  const place = isService ? `in ${args.where}` : `on ${candidates.join(', ')}`
  if (args.write && !args.yes) await requireConfirmation(`Run ${line}\n${place}?`, io)
  const id = `exec-${hash('sha256', `${runtime.clock.now()} ${process.pid} ${line}`).slice(0, 16)}`
  let oneOff: Awaited<ReturnType<typeof createOneOffService>> | undefined
  try {
    const service = args.oneOff ? `runbook-${id}` : args.where
    adviseOnInterruptedCommand(args)
    if (args.oneOff) noteChange(`a one-off service may be left; remove it with: docker service rm ${service}`)
    if (args.oneOff) oneOff = await createOneOffService(args.where, service, topology, sessions)
    await oneOff?.awaitTask(io)
    const task = isService ? await findRunningTask(service, candidates, sessions) : undefined
    const hosts = task ? [task.host] : candidates
    if (task) io.err(`in ${task.name} on ${task.host}${task.isHealthy ? '' : ', which is not healthy'}\n`)
    const runOnHost = async (host: HostName, session: Session): Promise<Exit | undefined> => {
      noteChange(`the command was started ${place}, and may still be running there`)
      if (task) return runInTask(session, task, command)
      // A read-only command neither locks the host nor is recorded there.
      if (!args.write) return (await session.probe([commandLine], { timeoutMs }))[0]
      // A job keeps running if the SSH connection is lost.
      return session.exec(commandLine, { job: `${id}-${host}`, timeoutMs, onLine: () => undefined })
    }
    const run = (through: Sessions): Promise<Results> => runOnEachHost(hosts, through, runOnHost)
    const results = args.write
      ? await withHostsLocked(topology, hosts, sessions, { id, lockTimeout: args.lockTimeout, io }, run)
      : await run(sessions)
    const did = args.write ? 'changed' : 'looked'
    printResults(results, line, runtime, args.json, io)
    if (wasMeantForShell(command, results))
      io.err(
        `exec does not use a shell, so it treated the whole line as a program name; to use a shell, write: -- sh -c ${line}\n`,
      )
    const audited = task ? `${args.where}: ${line}` : line
    await writeAuditLogs(results, sessions, { did, name: topology.name, run: id, command: audited }, io)
    return getWorstExitCode(results)
  } finally {
    await oneOff?.remove(io)
  }
}

/**
 * Sets the advice to print if `runbook exec` is interrupted. We never suggest running the user's command again, because that
 * command may not be idempotent.
 */
function adviseOnInterruptedCommand({ playbook: file }: ExecArgs): void {
  adviseIfInterrupted({
    next: [formatCommand({ verb: 'status', file })],
    ifLocked: formatCommand({ verb: 'lock break', file, flags: { reason: 'exec was interrupted' } }),
  })
}

/** Shell exit codes: 126 means "not executable", and 127 means "command not found". */
const NOT_RUNNABLE_CODES = [126, 127]

function wasMeantForShell([program = '', ...args]: readonly string[], results: Results): boolean {
  const isCommandLine = args.length === 0 && /[\s|;&<>]/.test(program)
  return isCommandLine && NOT_RUNNABLE_CODES.includes(getWorstExitCode(results))
}

/**
 * Lists the swarm services that can be named on the command line. A service is omitted if a host or role has the same name,
 * because the name then refers to that host or role.
 */
function listServicesNotShadowedByHosts(topology: Topology): readonly string[] {
  const isTaken = (name: string) => Object.hasOwn(topology.hosts, name) || Object.hasOwn(topology.roles, name)
  return [...mapStackAndServiceNamesToSelections(topology)]
    .filter(([name, { services }]) => services && !isTaken(name))
    .map(([name]) => name)
}

function requireUsableForService({ where, json, timeout }: ExecArgs, io: Io): void {
  if (json || timeout !== undefined)
    throw new CommandError(
      'usage',
      `--json and --timeout are for hosts, and ${where} is a service`,
      "a service's output is printed unchanged; to limit the time, begin the command with `timeout SECONDS`",
    )
  if (io.redirect ?? io.simulation)
    throw new CommandError(
      'usage',
      `the tasks of ${where} are simulated, and run no commands`,
      'use real hosts',
    )
}

/** Size limit for piped input. The input is sent as one message, which the host's shell has to hold in memory. */
const MAX_INPUT_MIB = 4

/**
 * Reads all of standard input. We do this only if the user passes `--stdin`, because the input might never end, or might be meant
 * for a shell's `while read` loop that calls runbook.
 */
async function readPipedText({ readInput }: Io): Promise<string> {
  const help = 'copy the file to the host, and let the command read it there'
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of readInput?.() ?? []) {
    chunks.push(chunk)
    size += chunk.length
    if (size > MAX_INPUT_MIB * 2 ** 20)
      throw new CommandError('usage', `standard input has more than ${MAX_INPUT_MIB} MiB`, help)
  }
  const input = Buffer.concat(chunks)
  if (!isUtf8(input)) throw new CommandError('usage', 'standard input is not UTF-8 text', help)
  return input.toString()
}

function selectMatchingHosts(where: string, topology: Topology): readonly HostName[] {
  const { hosts, roles } = topology
  const names = where.split(',').filter(name => name !== '')
  if (/[*?:!&[]/.test(where)) return resolveHostPattern(names.join(':'), topology, 'exec')
  const selected = new Set<HostName>()
  for (const name of names) {
    const hostOrRoleMembers = Object.hasOwn(hosts, name) ? [name] : getOwn(roles, name)
    const matchingHosts = name === 'all' ? Object.keys(hosts) : hostOrRoleMembers
    if (matchingHosts === undefined || matchingHosts.length === 0) {
      const validNames = [
        'all',
        ...Object.keys(roles).filter(role => roles[role]?.length),
        ...Object.keys(hosts),
        ...(names.length === 1 ? listServicesNotShadowedByHosts(topology) : []),
      ]
      const closestMatch = findClosestMatch(name, validNames)
      throw new CommandError(
        'usage',
        `'${name}' is neither a role nor a host of this playbook`,
        closestMatch === undefined ? `one of ${validNames.join(', ')}` : `did you mean ${closestMatch}?`,
      )
    }
    for (const host of matchingHosts) selected.add(host)
  }
  if (selected.size === 0) throw new CommandError('usage', 'no host was named', 'a role, a host, or all')
  return Object.keys(hosts).filter(host => selected.has(host))
}

type Results = ReadonlyMap<HostName, HostResult>

async function runOnEachHost(
  hosts: readonly HostName[],
  sessions: Sessions,
  run: (host: HostName, session: Session) => Promise<Exit | undefined>,
): Promise<Results> {
  const unknown: Exit = { code: undefined, stdout: '', stderr: '' }
  const results = await Promise.all(
    hosts.map(async (host): Promise<[HostName, HostResult]> => {
      try {
        return [host, (await run(host, await sessions.to(host))) ?? unknown]
      } catch (error) {
        if (error instanceof Unreachable) return [host, error]
        throw error
      }
    }),
  )
  return new Map(results)
}

async function withHostsLocked(
  { name, hosts }: Topology,
  scope: readonly HostName[],
  sessions: Sessions,
  { id, lockTimeout, io }: { readonly id: string; readonly lockTimeout: string | undefined; readonly io: Io },
  action: (sessions: Sessions) => Promise<Results>,
): Promise<Results> {
  const plan: Plan = {
    format: 'runbook.plan/1',
    name,
    from: { playbook: '', facts: '' },
    hosts,
    quorums: [],
    steps: [],
  }
  const lockTimeoutSeconds = parseDurationFlag(lockTimeout ?? '0s', '--lock-timeout')
  const locked = await lockHosts(scope, plan, sessions, { run: id, lockTimeoutSeconds, io })
  await using lock = releasedOnDispose(locked, 'failed', io)
  const results = await action(wrapSessionsWithLockCheck(sessions, lock.lease))
  if (getWorstExitCode(results) === exits.ok) lock.result = 'ok'
  return results
}

async function writeAuditLogs(
  results: Results,
  sessions: Sessions,
  details: { readonly did: string; readonly name: string; readonly run: string; readonly command: string },
  io: Io,
): Promise<void> {
  const { who, from } = identifyLocalUserAndProcess(io.env)
  const at = new Date(Date.now()).toISOString()
  const reachedHosts = [...results.keys()].filter(host => !(results.get(host) instanceof Unreachable))
  const audits = await runOnEachHost(reachedHosts, sessions, (host, session) => {
    const entry = JSON.stringify({
      at,
      who,
      from,
      ...details,
      code: (results.get(host) as Exit).code ?? null,
    })
    return session.exec(
      { argv: ['sh', '-c', auditScript, 'runbook-os-audit', entry], env: {} },
      { job: `${details.run}-${host}-audit`, timeoutMs: 30_000, onLine: () => undefined },
    )
  })
  const failedHosts = [...audits]
    .filter(([, audit]) => audit instanceof Unreachable || audit.code !== 0)
    .map(([host]) => host)
  if (failedHosts.length > 0)
    io.err(`the audit log could not be written on these hosts: ${failedHosts.join(', ')}\n`)
}

function printResults(results: Results, line: string, { redact }: Runtime, json: boolean, io: Io): void {
  const toSafeText = (text: string): string => redact.text(sanitizeOutput(text))
  if (json) {
    const hosts = [...results].map(([host, result]) => [
      host,
      result instanceof Unreachable
        ? { unreachable: toSafeText(result.message) }
        : {
            code: result.code ?? null,
            stdout: toSafeText(result.stdout),
            stderr: toSafeText(result.stderr),
            ...(result.timedOut && { timedOut: true }),
          },
    ])
    io.out(
      `${JSON.stringify({ format: 'runbook.exec/1', command: line, hosts: Object.fromEntries(hosts) as object })}\n`,
    )
    return
  }
  const width = Math.max(...[...results.keys()].map(host => host.length))
  const advice = new Set<string>()
  for (const [host, result] of results) {
    const lines = (text: string): string =>
      toSafeText(text)
        .replace(/\n$/, '')
        .split('\n')
        .map(outputLine => `${host.padEnd(width)} | ${outputLine}\n`)
        .join('')
    if (result instanceof Unreachable) {
      io.err(`${host.padEnd(width)} ! could not be reached: ${toSafeText(result.message)}\n`)
      advice.add(result.help)
      continue
    }
    if (result.stdout !== '') io.out(lines(result.stdout))
    if (result.stderr !== '') io.err(lines(result.stderr))
    if (result.timedOut) io.err(`${host.padEnd(width)} ! the command timed out and was stopped\n`)
    else if (result.code === undefined)
      io.err(`${host.padEnd(width)} ! the exit code of the command is unknown\n`)
    else if (result.code !== 0) io.err(`${host.padEnd(width)} ! exit code ${result.code}\n`)
  }
  for (const help of advice) io.err(`${toSafeText(help)}\n`)
}

function getWorstExitCode(resultsByHost: Results): number {
  const results = [...resultsByHost.values()]
  const answers = results.filter((result): result is Exit => !(result instanceof Unreachable))
  if (answers.some(answer => answer.code === undefined)) return exits.inDoubt
  if (answers.length < results.length) return exits.unreachable
  return Math.max(0, ...answers.map(answer => answer.code ?? 0))
}
