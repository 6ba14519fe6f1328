import { scriptCommand } from '../../os/scriptCall.ts'
import type { Canaries, CanaryRequest, CanaryResult, ClientCanary, Drill } from '../../plan/drill.ts'
import type { Exit } from '../../plan/exit.ts'
import type { HostName, Value } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listCustomServices } from '../../products/customServices/declared.ts'
import { CLIENT_SCRIPT_NAME, describeServiceForSimulator } from '../../products/customServices/facts.ts'
import { curlLoginConfig } from '../../products/curlLogin.ts'
import { chooseTestAccount } from '../../products/registry/facts.ts'
import { canaryScript, openCanaryScript } from './canaryScript.ts'
import { toRequestArgv } from '../../products/stacks/request.ts'

const CANARY_REPOSITORY = 'runbook-drill'
const TIMEOUT_SECONDS = 40
const URL_TIMEOUT_SECONDS = 5

/** Settings of the canary, a test client that pushes to and pulls from the registry during a drill. */
interface CanaryClient {
  readonly script: string
  /** Passed to the script as `$0`, so that simulated hosts can recognise the command. */
  readonly scriptName: string
  readonly registry: string
  readonly repository: string
  readonly login: Value
  /** Environment of the test client's script: the registry's CA certificate, and the URL of a separate token server (REALM). */
  readonly env: { readonly REGISTRY_CA?: Value; readonly REALM?: string }
}

function chooseCanaryClient({ ucp, dtr, registry }: Topology): CanaryClient | undefined {
  if (ucp && dtr)
    return {
      script: canaryScript,
      scriptName: 'runbook-drill-canary',
      registry: new URL(dtr.externalUrl).host,
      repository: `${ucp.adminUsername}/${CANARY_REPOSITORY}`,
      login: curlLoginConfig(ucp.adminUsername, ucp.adminPassword),
      env: { ...(dtr.certificates && { REGISTRY_CA: dtr.certificates.ca }) },
    }
  if (!registry) return undefined
  const user = chooseTestAccount(registry)
  return {
    script: openCanaryScript,
    scriptName: 'runbook-drill-client',
    registry: registry.externalUrl.replace(/^https:\/\//, ''),
    repository: `${CANARY_REPOSITORY}/images`,
    login: user ? curlLoginConfig(user.username, user.password) : '',
    env: {
      ...(registry.certificates && { REGISTRY_CA: registry.certificates.ca }),
      ...(registry.tokenServer && { REALM: registry.tokenServer.realm }),
    },
  }
}

/** Builds the test pushes and pulls that run on host `from`. Returns undefined if the playbook has no registry. */
export function buildCanaries(topology: Topology, from: HostName): Canaries | undefined {
  const client = chooseCanaryClient(topology)
  if (!client) return undefined
  const { script, scriptName, registry, repository } = client
  const buildCommand = (verb: string, target: string, ...extraArgs: readonly string[]): CanaryRequest => ({
    host: from,
    command: {
      argv: ['sh', '-c', script, scriptName, verb, registry, repository, target, ...extraArgs],
      stdin: client.login,
      env: client.env,
    },
    timeoutSeconds: TIMEOUT_SECONDS,
    read: parseCanaryResult,
  })
  return {
    prepare: buildCommand('prepare', '-'),
    pull: digest => buildCommand('pull', digest),
    push: tag => buildCommand('push', tag),
    metadata: name => buildCommand('make', name),
    find: (tag, digest) => buildCommand('find', tag, digest),
    findMetadata: name => buildCommand('have', name),
  }
}

/**
 * Builds a drill's test request, which passes if `url` answers in time with an HTTP status below 400, following redirects.
 * If `url` is the `client` check of a stack, the request is sent exactly as `runbook status` sends it.
 */
export function buildUrlCanary(url: string, from: HostName, stacks: Topology['stacks'] = []): CanaryRequest {
  const argv = stacks.some(({ request }) => request === url)
    ? toRequestArgv(url)
    : ['curl', '-fsSLg', '--max-time', String(URL_TIMEOUT_SECONDS), '--url', url]
  const script = `shift; timeout -k 1 ${URL_TIMEOUT_SECONDS + 1} "$@" >/dev/null </dev/null || exit 1`
  return {
    host: from,
    command: { argv: ['sh', '-c', script, 'runbook-drill-url', url, ...argv] },
    timeoutSeconds: TIMEOUT_SECONDS,
    read: parseCanaryResult,
  }
}

/**
 * Script that runs a service's test command ($1) and hides its output, which may contain secrets.
 * If the action ($2) is `find`, empty output means that the test key is missing.
 */
const CLIENT_SCRIPT = `value=$(timeout -k 1 ${URL_TIMEOUT_SECONDS} sh -c "$1" 2>/dev/null </dev/null) || exit 1
[ "$2" != find ] || [ -n "$value" ] || { echo absent; exit 3; }`

export function buildClientCanary(
  topology: Topology,
  { service: tested }: Drill['canaries'],
): ClientCanary | undefined {
  const service = listCustomServices(topology).find(({ name }) => name === tested?.name)
  const member = service?.members.find(({ host }) => host === tested?.host)
  if (!service || !member) return undefined
  return (action, KEY) => {
    const args = [
      member.commands[action === 'write' ? 'client.write' : 'client.read'] ?? '',
      action,
      service.name,
      describeServiceForSimulator(service),
    ]
    const command = { ...scriptCommand(CLIENT_SCRIPT, CLIENT_SCRIPT_NAME, args), env: { ...member.env, KEY } }
    return { host: member.host, command, timeoutSeconds: TIMEOUT_SECONDS, read: parseCanaryResult }
  }
}

/**
 * Parses the result of a test request.
 * An image counts as missing only if the script exits with 3 and prints `absent`. Any other error is a failed request.
 */
function parseCanaryResult({ code, stdout, stderr }: Exit): CanaryResult {
  const digest = /^digest (sha256:[0-9a-f]{64})$/m.exec(stdout)?.[1]
  if (code === 0) return { ok: true, ...(digest !== undefined && { digest }) }
  if (code === 3 && stdout.includes('absent')) return { ok: false, detail: 'absent' }
  const lastErrorLine = stderr.trim().split('\n').at(-1) ?? ''
  return { ok: false, detail: lastErrorLine.slice(0, 200) || `exit ${code ?? 'unknown'}` }
}
