import { embedScript } from '../../embed/script.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { exit } from '../../os/exit.ts'
import { scriptOp, createScriptProbe, scriptCommand } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import { lookUpAnswer, factQuery, type Fact, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, Op } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import { getUrlScheme, buildTestLoginCurlConfig } from './facts.ts'
import { REGISTRY_UNIT } from './paths.ts'

/**
 * Shell code that finds out how a mirror's upstream registry authenticates, and sets `auth` to basic, bearer, none or unreachable.
 * It uses the mirror's proxy settings, and skips TLS verification, since the mirror may trust more authorities than the host.
 */
const DETECT_UPSTREAM_AUTH = `set -uf
command -v curl >/dev/null || exit 127
for pair in $(systemctl show-environment 2>/dev/null; systemctl show -p Environment --value ${REGISTRY_UNIT}.service 2>/dev/null); do
  case \${pair%%=*} in http_proxy|HTTP_PROXY) export "http_proxy=\${pair#*=}" ;; https_proxy|HTTPS_PROXY|no_proxy|NO_PROXY) export "$pair" ;; SSL_CERT_*) own_trust=yes ;; esac
done
if said=$(curl -sS -k --max-time 10 -o /dev/null -D - "$1/v2/" 2>&1); then
  auth=$(printf '%s\\n' "$said" | tr A-Z a-z | sed -nE 's/^www-authenticate: *(basic|bearer).*/\\1/p' | sort | tail -n 1)
else auth=unreachable; fi
auth=\${auth:-none}`

const PRINT_UPSTREAM_AUTH = `${DETECT_UPSTREAM_AUTH}
echo "$auth"`

/**
 * Script that fails if the registry mirror cannot use its upstream registry. Arguments: URL; 'yes' if the mirror supports basic
 * auth; the mirror's image or ''.
 */
const REQUIRE_UPSTREAM = `${DETECT_UPSTREAM_AUTH}
case $auth,$2 in
  unreachable,*) printf '%s\\n' "$said" >&2; echo "runbook: a mirror cannot start while $1 is unreachable, so this host was not changed" >&2; exit 3 ;;
  basic,no) echo "runbook: $1 asks for basic authentication, which a mirror of version 2 cannot use: runbook explain RB1146" >&2; exit 3 ;;
esac
${embedScript('products/registry/requireTrustedUpstream.sh')}`

const PULL_THROUGH_MIRROR = embedScript('products/registry/pullThroughMirror.sh', { REGISTRY_UNIT })

export const upstreamFact: Fact<{ readonly auth: string }> = {
  name: 'registry.upstream',
  subject: (args, host) => `${requireStringArg(args, 'url')}, seen from ${host}`,
  about:
    "The authentication that a mirror's upstream registry asks for, args {url}: {auth: 'basic'|'bearer'|'none'|'unreachable'}. The result can change at any time, so it is used only for warnings and errors.",
  scope: 'cluster',
  volatile: true,
  probe: createScriptProbe(PRINT_UPSTREAM_AUTH, 'runbook-mirror-upstream', ['url']),
  parse({ code, stdout }) {
    const auth = /^(basic|bearer|none|unreachable)\n/.exec(stdout)?.[1]
    return code === 0 && auth !== undefined ? { auth } : undefined
  },
}

export function listUpstreamQueries({ registry }: Topology): readonly FactRef[] {
  const url = registry?.mirrorOf?.url
  return url === undefined ? [] : (registry?.hosts ?? []).map(host => factQuery(upstreamFact, host, { url }))
}

export function listUpstreamFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const { registry } = topology
  if (registry?.mirrorOf === undefined) return []
  const { url } = registry.mirrorOf
  const hostsThatSee = (auth: string): readonly HostName[] =>
    registry.hosts.filter(host => lookUpAnswer(factQuery(upstreamFact, host, { url }), facts)?.auth === auth)
  const path = ['registry', 'mirrorOf', 'url']
  const cutOff = hostsThatSee('unreachable')
  const findings: Finding[] = []
  if (hostsThatSee('basic').length > 0 && !isVersionAtLeast(registry.version, '3')) {
    const message = `${url} asks for basic authentication, which a mirror of version ${registry.version} cannot use`
    findings.push(createFinding('RB1146', path, message, "use version: '3' with image: registry:3"))
  }
  if (cutOff.length > 0) {
    const message = `${cutOff.join(', ')} cannot reach ${url}, and a mirror does not start without it`
    findings.push(createFinding('RB1147', path, message, `test it on that host with: curl ${url}/v2/`))
  }
  return findings
}

/** A registry mirror cannot start without its upstream, so these operations test the upstream before the mirror is restarted. */
export function buildMirrorUpstreamCheckOps({ mirrorOf, version, image = '' }: RegistrySpec): readonly Op[] {
  if (mirrorOf === undefined) return []
  const supportsBasicAuth = isVersionAtLeast(version, '3') ? 'yes' : 'no'
  return [scriptOp(REQUIRE_UPSTREAM, 'runbook-mirror-require', [mirrorOf.url, supportsBasicAuth, image], 120)]
}

export function buildMirrorTestPullOps(spec: RegistrySpec): readonly Op[] {
  const { mirrorOf, tokenServer, port } = spec
  if (mirrorOf?.testImage === undefined) return []
  const [repository = '', tag = 'latest'] = mirrorOf.testImage.split(':')
  const tokenServerArgs = tokenServer === undefined ? [] : [tokenServer.realm, tokenServer.service]
  const args = [`${getUrlScheme(spec)}://127.0.0.1:${port}`, repository, tag, ...tokenServerArgs]
  const pull = scriptCommand(PULL_THROUGH_MIRROR, 'runbook-mirror-pull', args)
  return [{ exec: { ...pull, stdin: buildTestLoginCurlConfig(spec) }, timeoutSeconds: 180 }]
}

/** On simulated hosts every upstream is reachable, uses tokens and has the test image. */
export const mirrorSimulator: Simulator = ({ argv: [, , , name] }) => {
  if (name === 'runbook-mirror-upstream') return exit(0, 'bearer\n')
  return name === 'runbook-mirror-require' || name === 'runbook-mirror-pull' ? exit(0) : undefined
}
