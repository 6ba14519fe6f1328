import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { type InstantSimulator, parseScriptCall, scriptCommand } from '../../os/scriptCall.ts'
import { CAUSE_PREFIX } from '../../plan/failureCause.ts'
import {
  beginsWithSecret,
  type HttpRequest,
  MAX_ANSWER_BYTES,
  MAX_SHOWN_CHARS,
  REQUEST_EXITS,
  splitUrl,
} from '../../plan/httpRequest.ts'
import { showRequest, showValue } from '../../plan/show.ts'
import type { Command, Op, Value } from '../../plan/step.ts'
import { registerOutput, RUN_ENV } from '../../plan/wrapped.ts'
import type { HttpSpec } from '../../playbook/steps.ts'
import { invalidKeys, type KeyPath } from '../errors.ts'
import { readRequest } from './httpRequest.ts'
import type { HostContext, StepDraft, StepKind } from './stepKind.ts'

const SCRIPT_NAME = 'runbook-step-http'
const SCRIPT = embedScript('steps/kinds/http.sh', {
  CAUSE: CAUSE_PREFIX,
  UNKNOWN: String(REQUEST_EXITS.unknown),
  NOT_SENT: String(REQUEST_EXITS.notSent),
  MAX_BYTES: String(MAX_ANSWER_BYTES),
  MAX_SHOWN: String(MAX_SHOWN_CHARS),
})

/** Extra time that the script gets beyond curl's timeout, so that it can still report whether the request was sent. */
const GRACE_SECONDS = 10

/** The methods that RFC 9110, section 9.2, calls safe and idempotent. */
const READING_METHODS = ['GET', 'HEAD']
const IDEMPOTENT_METHODS = [...READING_METHODS, 'PUT', 'DELETE']

function draftHttpStep(spec: HttpSpec, { read, playbookName }: HostContext, keyPath: KeyPath): StepDraft {
  const { method, from, register, timeoutSeconds } = spec
  if (from === 'controller' && spec.insecure)
    throw invalidKeys(
      [...keyPath, 'insecure'],
      'the controller always verifies certificates',
      'set NODE_EXTRA_CA_CERTS to your CA certificate file',
    )
  const request = readRequest(spec, read, keyPath)
  const isRepeatable = spec.repeatable ?? IDEMPOTENT_METHODS.includes(method)
  const withRegister = (command: Command): Command => {
    if (register === undefined) return command
    const argv = registerOutput(command.argv, `${register.name}@${playbookName}`, register.secret)
    return { ...command, argv, env: { ...command.env, ...RUN_ENV } }
  }
  const op: Op =
    from === 'controller'
      ? { request, ...(register && { register: withRegister({ argv: ['cat'] }) }), timeoutSeconds }
      : {
          exec: withRegister(buildCurlCommand(request, spec)),
          timeoutSeconds: timeoutSeconds + GRACE_SECONDS,
        }
  return {
    goal: [],
    run: [isRepeatable ? op : { ...op, isSentOnce: true }],
    notes: describeRequest(request, spec),
    withinSeconds: 0,
    takes: { p50Seconds: 1, p90Seconds: Math.min(5, timeoutSeconds) },
    opaque: true,
    inDoubt: isRepeatable ? 'repeat' : 'ask',
    ...(READING_METHODS.includes(method) && { touches: {} }),
  }
}

function buildCurlCommand(request: HttpRequest, { insecure, register, timeoutSeconds }: HttpSpec): Command {
  const { method, url, body, statuses } = request
  const headers = Object.entries(request.headers).map(([name, value], i): [string, Value] => [
    `RB_HTTP_HEADER_${i}`,
    { join: [`${name}: `, value] },
  ])
  const [start, rest] = splitUrl(url)
  const flags = {
    body: body !== undefined,
    insecure,
    'secret-url': beginsWithSecret(url),
    print: register !== undefined,
    hide: request.hidesAnswer,
  }
  const setFlags = Object.entries(flags).filter(([, isSet]) => isSet)
  const args = [method, statuses.join(' '), String(timeoutSeconds), String(headers.length)]
  return {
    ...scriptCommand(SCRIPT, SCRIPT_NAME, [...args, setFlags.map(([name]) => name).join(' ')]),
    env: { RB_HTTP_URL: start, RB_HTTP_URL_REST: rest, ...Object.fromEntries(headers) },
    ...(body !== undefined && { stdin: body }),
  }
}

/**
 * Describes an HTTP request for the plan, including its headers and body, so that reviewers can see which secret is sent to which
 * server.
 */
function describeRequest(request: HttpRequest, { from, insecure }: HttpSpec): readonly string[] {
  const sender = from === 'controller' ? 'the controller' : 'the host'
  return [
    `${showRequest(request)}, from ${sender}${insecure ? ', with any certificate' : ''}`,
    ...Object.entries(request.headers).map(([name, value]) => `${name}: ${showValue(value)}`),
    ...(request.body === undefined ? [] : [showValue(request.body)]),
  ]
}

const simulateRequest: InstantSimulator = line => {
  const script = parseScriptCall(line)
  if (script?.name !== SCRIPT_NAME) return undefined
  const printsAnswer = script.args.at(-1)?.includes('print') === true
  return exit(0, printsAnswer ? '{}' : '', 'simulated, so no request was sent\n')
}

export const httpKind: StepKind<HttpSpec> = {
  title: 'Send an HTTP request',
  does: 'Sends an HTTP request in every run, and checks the status code of the response. The request is sent either by each host (with curl) or by the controller.',
  care: 'Redirects are not followed. Plans, rehearsals and sandboxes send no request. A rollback cannot undo a request. A POST or PATCH that was already sent is repeated only if an operator confirms it, or if the step has `repeatable: true`.',
  draft: draftHttpStep,
  touches: ({ touches }) => touches,
  simulate: simulateRequest,
}
