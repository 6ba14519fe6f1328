import { getProperty, formatJsonValue, requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { WaitForSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { buildCommandCheck } from './command.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'
import { createPortProbe } from '../../os/openPort.ts'

const PROBE_SECONDS = 5
const FINAL_RECHECK_SECONDS = 5

export const portFact: Fact = {
  name: 'step.port',
  subject: (args, host) => `port ${formatJsonValue(getProperty(args, 'port'))}, seen from ${host}`,
  about: 'Whether args {address} accepts TCP connections on args {port}, as seen from the host: {open}.',
  scope: 'cluster',
  ...createPortProbe(PROBE_SECONDS),
}

/** Requires curl on the host. */
export const httpFact: Fact = {
  name: 'step.http',
  subject: (args, host) => `${formatJsonValue(getProperty(args, 'url'))}, seen from ${host}`,
  reason: answer =>
    getProperty(answer, 'status') === 0
      ? 'no HTTP answer (refused, timed out, or an untrusted certificate)'
      : undefined,
  about:
    'The HTTP status of args {url}, as seen from the host: {status}; 0: no answer. args {insecure}: accept any certificate.',
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['curl', requireStringArg(args, 'url'), '-s', '-o', '/dev/null', '-w', '%{http_code}'],
      ...['--max-time', String(PROBE_SECONDS)],
      ...(getProperty(args, 'insecure') === true ? ['--insecure'] : []),
      '--user-agent',
      'runbook-step',
    ],
  }),
  parse({ code, stdout }) {
    if (code === 127 || code === 126 || code === 2) return undefined
    return /^\d{3}$/.test(stdout) ? { status: Number(stdout) } : undefined
  },
}

function draftWaitStep(spec: WaitForSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const check = buildWaitCheck(spec, context, keyPath)
  const { withinSeconds: waitSeconds } = spec
  return {
    goal: [check],
    run: [{ await: [check], withinSeconds: waitSeconds }],
    withinSeconds: FINAL_RECHECK_SECONDS,
    takes: { p50Seconds: Math.min(5, waitSeconds), p90Seconds: Math.min(60, waitSeconds) },
  }
}

function buildWaitCheck(spec: WaitForSpec, context: HostContext, keyPath: KeyPath): Check {
  const { host, read } = context
  const given = (['port', 'http', 'command'] as const).filter(key => spec[key] !== undefined)
  if (given.length !== 1)
    throw invalidKeys(
      keyPath,
      "'waitFor' needs exactly one of 'port', 'http' and 'command'",
      given.length === 0 ? 'name one' : 'write a separate step for each',
    )
  if (spec.address !== undefined && spec.port === undefined)
    throw invalidKeys(
      [...keyPath, 'address'],
      "'address' can only be used with 'port'",
      "for 'http', put the address into the URL",
    )
  if (spec.port !== undefined) {
    const port = read.number(spec.port, [...keyPath, 'port'])
    if (port < 1 || port > 65_535)
      throw invalidValue([...keyPath, 'port'], `${port} is not a port number`, '1 to 65535')
    if (spec.address === undefined)
      return { fact: 'os.listening', host, args: { port }, is: { listening: true } }
    const address = read.text(spec.address, [...keyPath, 'address'])
    if (!/^[A-Za-z0-9]([A-Za-z0-9.:-]*[A-Za-z0-9])?$/.test(address))
      throw invalidValue(
        [...keyPath, 'address'],
        `'${address}' is not a valid address`,
        'write an IP address or a host name',
      )
    return { fact: portFact.name, host, args: { address, port }, is: { open: true } }
  }
  if (spec.http !== undefined) {
    const url = read.text(spec.http.url, [...keyPath, 'http', 'url'])
    if (!/^https?:\/\/[^\s/@]+(\/\S*)?$/.test(url))
      throw invalidValue(
        [...keyPath, 'http', 'url'],
        `'${url}' is no URL`,
        'write an http:// or https:// URL without user and password',
      )
    const { insecure, status } = spec.http
    return { fact: httpFact.name, host, args: { url, ...(insecure && { insecure }) }, is: { status } }
  }
  return buildCommandCheck(spec.command ?? {}, {}, context, [...keyPath, 'command'])
}

export const waitForKind: StepKind<WaitForSpec> = {
  title: 'Wait for a port, a URL or a command',
  does: 'Waits until a port is open, an HTTP request succeeds or a command succeeds, up to a time limit.',
  care: 'Changes nothing.',
  facts: [portFact, httpFact],
  draft: draftWaitStep,
  touches: () => ({}),
}
