// Tests that a stack serves its users, by running the request from the stack's `client` key: a URL or a shell command.
import { scriptCommand } from '../../os/scriptCall.ts'
import { noMasking, requireStringArg } from '../../os/text.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import { isIpAddress } from '../../plan/ip.ts'
import type { HostName } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'

const URL_ALONE = /^https?:\/\/\S+$/
const TIMEOUT_SECONDS = 10
const MAX_REASON_LENGTH = 200
/** How long an application may take to answer requests, once its tasks are running. */
export const SERVED_WITHIN_SECONDS = 60

/** Arguments: stack, command. Prints the command's last error, without curl's advice on certificates, and then its exit code. */
const REQUEST_SCRIPT = `shift
{ timeout -k 1 ${TIMEOUT_SECONDS} "$@" 2>&1 >/dev/null </dev/null; printf '\\n%s\\n' $?; } | grep . | sed '/^More details here: /,/^[0-9][0-9]*$/{/^[0-9][0-9]*$/!d;}' | tail -n 2`
/**
 * Matches private domain names, such as `.local`, which get no public certificates. Some are reserved by RFC 6761, 6762 and 8375.
 */
const PRIVATE_NAME =
  /\.(localhost|local|test|example|invalid|internal|arpa|lan|home|corp|intranet|private|localdomain)$/

function hasPublicName(url: string): boolean {
  const name = URL.parse(url)?.hostname.replace(/\.$/, '') ?? ''
  return name.includes('.') && !isIpAddress(name) && !PRIVATE_NAME.test(name)
}

export function toRequestArgv(request: string): readonly string[] {
  if (!URL_ALONE.test(request)) return ['sh', '-c', request]
  // Skip certificate verification for an IP address or a private host name. A site's certificate rarely covers those, and
  // browsers would reach the site under its public name.
  const verification = hasPublicName(request) ? [] : ['--insecure']
  return ['curl', '--fail', '--silent', '--show-error', ...verification, '--location', '--globoff', request]
}

export const requestFact: Fact<{ readonly works: boolean; readonly why?: string }> = {
  name: 'stack.client',
  subject: args => `the client test of stack ${requireStringArg(args, 'stack')}`,
  about: "The result of a stack's `client` test, args {stack, request}: {works}, and {why} if it fails.",
  scope: 'cluster',
  volatile: true,
  flickers: true,
  probe: args =>
    scriptCommand(REQUEST_SCRIPT, 'runbook-stack-client', [
      requireStringArg(args, 'stack'),
      ...toRequestArgv(requireStringArg(args, 'request')),
    ]),
  parse({ code, stdout }, _, masked = noMasking) {
    const [, error, status] = /^(?:([^\n]*)\n)?(\d+)\n$/.exec(stdout) ?? []
    if (code !== 0 || status === undefined) return undefined
    if (status === '0') return { works: true }
    const why =
      status === '124' ? `no answer within ${TIMEOUT_SECONDS} s` : masked(error ?? `exit code ${status}`)
    return { works: false, why: why.slice(0, MAX_REASON_LENGTH) }
  },
  reason: answer => answer?.why,
}

/**
 * Builds the check that the stack answers the request in its `client` key. Returns undefined if the playbook
 * does not set that key.
 */
export function buildServedCheck({ name, request }: StackSpec, host: HostName) {
  if (request === undefined) return undefined
  return { ...factQuery(requestFact, host, { stack: name, request }), is: { works: true } }
}

export const findClientUrl = ({ request = '' }: StackSpec): string | undefined => URL_ALONE.exec(request)?.[0]
