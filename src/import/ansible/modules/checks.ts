import type { ModuleArgs } from '../args.ts'
import { translateCondition } from '../cel.ts'
import { createLiteral, negate, stringifyValue } from '../celValue.ts'
import { redactLiteralSecrets } from '../secretValues.ts'
import {
  type ConvertedStep,
  omitUndefined,
  type ModuleConverter,
  type ModuleTable,
  createStepRefusingPlanIf,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'

const MAX_MESSAGE_LENGTH = 500

function readFailureMessageAsCel(args: ModuleArgs, fallback: string): string {
  const message = redactLiteralSecrets(stringifyValue(args.take('fail_msg', 'msg') ?? fallback))
  return createLiteral(message.trim().slice(0, MAX_MESSAGE_LENGTH)).cel
}

const convertAssert: ModuleConverter = (args, { scope }) => {
  args.ignore('success_msg', 'quiet')
  const that = args.take('that')
  const holds = translateCondition(that, scope.with({ isUnconditional: false }))
  const message = readFailureMessageAsCel(args, `assertion failed: ${stringifyValue(that)}`)
  return holds === 'true'
    ? { unneeded: 'the assertion is always true' }
    : createStepRefusingPlanIf(negate(holds), message)
}

const convertFail: ModuleConverter = (args, { cleansUp }) => {
  const message = readFailureMessageAsCel(args, 'the playbook fails here on purpose')
  // A `fail` task normally fails during planning. In `rescue` or `always`, it must not fail until the run gets there.
  return cleansUp
    ? { command: { argv: ['false', `\${{ ${message} }}`] } }
    : createStepRefusingPlanIf('true', message)
}

function readSeconds(args: ModuleArgs, key: string): { readonly withinSeconds?: number } {
  const seconds = args.choice(key)
  return seconds === undefined ? {} : { withinSeconds: Number(seconds) }
}

const COMMAND_TIMEOUT_SECONDS = 600

function createSleepStep(seconds: number): ConvertedStep {
  if (!Number.isInteger(seconds)) throw new UnsupportedError('the time to wait is not a number')
  const timeoutSeconds = seconds + 60
  const limit = timeoutSeconds > COMMAND_TIMEOUT_SECONDS && { timeoutSeconds }
  return { command: { argv: ['sleep', String(seconds)], ...limit } }
}

const convertWaitFor: ModuleConverter = (args, { scope }) => {
  args.ignore('msg', 'sleep', 'connect_timeout')
  if (args.take('delay')) scope.warn("'delay' is left out: the step starts checking immediately")
  const state = args.choice('state') ?? 'started'
  const [address, port, path] = [args.text('host'), args.text('port'), args.text('path')]
  const limit = readSeconds(args, 'timeout')
  const isWanted = state === 'started' || state === 'present'
  if (path !== undefined && (isWanted || state === 'absent'))
    return { waitFor: { command: { argv: ['test', ...(isWanted ? [] : ['!']), '-e', path] }, ...limit } }
  if (!isWanted) throw new UnsupportedError(`'state: ${state}'`)
  if (port === undefined) return createSleepStep(limit.withinSeconds ?? 300)
  const other = /^(127\.0\.0\.1|localhost)$/.test(address ?? '') ? undefined : address
  const portValue = /^\d+$/.test(port) ? Number(port) : port
  return { waitFor: { port: portValue, ...omitUndefined({ address: other }), ...limit } }
}

const convertUri: ModuleConverter = (args, { scope }) => {
  args.ignore('timeout', 'return_content', 'body_format', 'use_proxy')
  args.requireDefaults({ method: 'GET' })
  const status = Number(args.choice('status_code') ?? 200)
  if (!Number.isInteger(status)) throw new UnsupportedError("'status_code' must be a single number")
  const http = {
    url: args.requireText('url'),
    status,
    ...(args.flag('validate_certs') === false && { insecure: true }),
  }
  scope.warn(
    'the URL is requested during planning and polled until it returns the status, so the request must change nothing; redirects are not followed',
  )
  return { waitFor: { http } }
}

const convertPause: ModuleConverter = args => {
  const [seconds, minutes, message] = [args.choice('seconds'), args.choice('minutes'), args.text('prompt')]
  if (seconds === undefined && minutes === undefined)
    return { pause: { message: message ?? 'Continue?', always: true } }
  // Ansible drops fractions, and waits for at least a second.
  return createSleepStep(
    Math.max(1, Math.trunc(Number(seconds ?? minutes)) * (seconds === undefined ? 60 : 1)),
  )
}

const skipWithReason =
  (why: string): ModuleConverter =>
  () => ({ unneeded: why })

export const checkModules: ModuleTable = {
  assert: convertAssert,
  fail: convertFail,
  wait_for: convertWaitFor,
  uri: convertUri,
  pause: convertPause,
  setup: skipWithReason('runbook queries the hosts anyway'),
  gather_facts: skipWithReason('runbook queries the hosts anyway'),
  ping: skipWithReason('runbook queries the hosts anyway'),
  wait_for_connection: skipWithReason("a 'reboot' step waits for its host anyway"),
}
