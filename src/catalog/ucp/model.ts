import type { Exit } from '../../plan/fact.ts'
import type { Estate, Model } from '../../twin/estate.ts'
import {
  containersOn,
  engineIsUp,
  engineState,
  engineVersion,
  nodeOf,
  peekEngine,
  swarmOf,
} from '../docker/estate.ts'
import { notFound } from '../docker/model.ts'
import { bootstrapper, HOLD, sha256 } from './modelBootstrapper.ts'
import { ownCertificateModel } from './ownCertificateModel.ts'
import { uninstall } from './modelUninstall.ts'
import { etcdHealth, repairScript } from './repairModel.ts'
import { osOf } from '../os/bareHost.ts'
import { exit } from '../os/model.ts'
import { CERTIFICATE_VOLUME } from './commands.ts'
import {
  authorityOn,
  controllerOn,
  keepLicense,
  licenseIn,
  sectionOf,
  settingOf,
  twinUcp,
  withSetting,
} from './estate.ts'

/** Simulates UCP's installer, its HTTP API and the `runbook-ucp-*` scripts. */
export const model: Model = (line, host, estate) => {
  const [program, ...args] = line.argv
  const imageAt = args.findIndex(word => /(^|\/)ucp:\d/.test(word))
  if (program === 'docker' && imageAt > 0 && args[imageAt + 1] === 'uninstall-ucp')
    return uninstall(args.slice(imageAt + 2), host, estate)
  if (program === 'docker' && imageAt > 0 && args.includes('run'))
    return bootstrapper(line, imageAt + 1, host, estate)
  const scriptName = program === 'sh' && args[0] === '-c' ? (args[2] ?? '') : ''
  const certificate = ownCertificateModel(line, host, estate)
  if (certificate !== undefined) return certificate
  if (scriptName === 'runbook-ucp-etcd-health') return etcdHealth(host, estate)
  if (scriptName === 'runbook-ucp-certificates') return certificates(estate, host)
  if (scriptName === 'runbook-ucp-remains') {
    if (!engineIsUp(estate, host)) return notFound('docker')
    const { containers, volumes } = remainsOn(estate, host)
    return exit(0, `containers=${containers.length}\nvolumes=${volumes.length}\nend=1\n`)
  }
  if (scriptName === 'runbook-ucp-deploying') {
    if (!engineIsUp(estate, host)) return notFound('docker')
    const running = Object.entries(containersOn(estate, host)).filter(
      ([name, { exitCode }]) => exitCode === null && /^ucp(-|$)/.test(name),
    )
    return exit(0, `running=${running.length}\nend=1\n`)
  }
  if (scriptName === 'runbook-ucp-sweep') return sweep(estate, host)
  const repaired = repairScript(scriptName, host, estate, sweep)
  if (repaired) return repaired
  if (scriptName === 'runbook-ucp-release') return release(args[3] ?? '', host, estate)
  if (scriptName === 'runbook-ucp-certificate-put') {
    const volumes = engineState(estate, host).volumes
    const volume = (volumes[CERTIFICATE_VOLUME] ??= { driver: 'local', options: {}, files: {} })
    volume.files[args[3] ?? ''] = line.stdin ?? ''
    return exit(0)
  }
  if (scriptName === 'runbook-ucp-webcertificate') {
    const controller = controllerOn(estate, host)
    if (!controller || String(controller.ucp.controllerPort) !== args[3])
      return exit(4, '', 'nothing answers with a certificate\n')
    const label = nodeOf(estate, host)?.node.labels['com.docker.ucp.SANs'] ?? ''
    const names = [...controller.ucp.sans, ...label.split(',').filter(name => name !== '')]
    const text = names.map(name => `${/^[\d.]+$/.test(name) ? 'IP Address' : 'DNS'}:${name}`).join(', ')
    const ends = controller.ucp.certificateEnds ?? 'Jan  1 00:00:00 2031 GMT'
    return exit(0, `notAfter=${ends}\nnames=${text}\nend=1\n`)
  }
  if (scriptName === 'runbook-ucp-front') {
    if (!engineIsUp(estate, host)) return notFound('docker')
    const controller = containersOn(estate, host)['ucp-controller']
    const port =
      controller?.exitCode === null ? `0.0.0.0:${twinUcp(estate)?.controllerPort ?? 443}->8443/tcp` : ''
    return exit(0, `${controller ? `ucp-controller|${port}\n` : ''}end\n`)
  }
  if (scriptName === 'runbook-ucp-license') return licence(estate, host)
  if (scriptName.startsWith('runbook-ucp-'))
    return asAdmin(scriptName, args.slice(3), line.stdin ?? '', host, estate)
  if (program === 'curl' && args.includes('runbook-ucp')) return http(args, host, estate)
  return undefined
}

function http(args: readonly string[], host: string, estate: Estate): Exit {
  if (!osOf(estate, host).curl) return notFound('curl')
  const url = new URL(args.at(-1) ?? '')
  const controller = controllerOn(estate, host)
  if (!controller || String(controller.ucp.controllerPort) !== (url.port || '443')) return refused(url.port)
  const head = args.includes('--head') || args.includes('-I')
  if (url.pathname === '/_ping') return exit(0, head ? '404' : controller.healthy ? '200' : '500')
  if (url.pathname === '/ca') return exit(0, authorityOn(controller.ucp, host))
  return exit(22, '', 'curl: (22) The requested URL returned error: 404\n')
}

function refused(port: string): Exit {
  return exit(7, '', `curl: (7) Failed to connect to 127.0.0.1 port ${port || '443'}: Connection refused\n`)
}

function asAdmin(
  scriptName: string,
  parameters: readonly string[],
  stdin: string,
  host: string,
  estate: Estate,
): Exit | undefined {
  const [port = '', section = '', key = '', value = ''] = parameters
  const controller = controllerOn(estate, host)
  if (!controller || String(controller.ucp.controllerPort) !== port) return refused(port)
  const [login = '', ...rest] = stdin.split('\n')
  const { username, password } = JSON.parse(login) as { username: string; password: string }
  if (username !== controller.ucp.adminUsername || sha256(password) !== controller.ucp.adminPasswordSha256) {
    return exit(22, '', 'UCP refused the login of its administrator\n')
  }
  if (scriptName === 'runbook-ucp-config-get') {
    const pods = settingOf(controller.ucp.toml, 'cluster_config', 'pod_cidr')
    const lines = [
      ...sectionOf(controller.ucp.toml, section),
      ...(pods === undefined ? [] : [`# pod_cidr=${pods}`]),
    ]
    return exit(0, [...lines, '# end\n'].join('\n'))
  }
  if (!controller.healthy) return exit(22, '', 'curl: (22) The requested URL returned error: 500\n')
  if (scriptName === 'runbook-ucp-config-set') {
    controller.ucp.toml = withSetting(controller.ucp.toml, section, key, value)
    return exit(0)
  }
  if (scriptName === 'runbook-ucp-license-put') {
    const swarm = swarmOf(estate, host)?.swarm
    if (swarm) keepLicense(swarm, rest.join('\n'))
    return exit(0)
  }
  return undefined
}

function certificates(estate: Estate, host: string): Exit {
  if (engineVersion(estate, host) === undefined) return notFound('docker')
  if (!engineIsUp(estate, host)) return exit(1, '', 'Cannot connect to the Docker daemon\n')
  const volume = peekEngine(estate, host).volumes[CERTIFICATE_VOLUME]
  if (!volume) return exit(1, '\n', `Error: No such volume: ${CERTIFICATE_VOLUME}\n`)
  const files = volume.files
  const lines = ['ca.pem', 'cert.pem'].flatMap(name =>
    files[name] === undefined ? [] : [`${name}=${sha256(files[name])}`],
  )
  return exit(0, [...lines, ...(files['key.pem'] ? ['key.pem=yes'] : []), 'end=1\n'].join('\n'))
}

function licence(estate: Estate, host: string): Exit {
  if (!engineIsUp(estate, host)) return notFound('docker')
  const ownNode = nodeOf(estate, host)
  if (ownNode?.node.role !== 'manager')
    return exit(1, '', 'Error response from daemon: This node is not a swarm manager.\n')
  const text = licenseIn(swarmOf(estate, host)?.swarm)
  if (text === undefined) return exit(0, 'none=1\nend=1\n')
  const signed = /^eyJ/.test(text) ? text : /"authorization": *"([^"]*)"/.exec(text)?.[1]
  return exit(0, `${signed === undefined ? '' : `signed=${signed}\n`}end=1\n`)
}

function release(id: string, host: string, estate: Estate): Exit {
  if (!engineIsUp(estate, host)) return notFound('docker')
  if (nodeOf(estate, host)?.node.role !== 'manager')
    return exit(1, '', 'Error response from daemon: This node is not a swarm manager.\n')
  const node = swarmOf(estate, host)?.swarm.nodes[id]
  if (!node) return exit(1, '', `Error: No such node: ${id}\n`)
  Reflect.deleteProperty(node.labels, HOLD)
  return exit(0)
}

function remainsOn(
  estate: Estate,
  host: string,
): { readonly containers: string[]; readonly volumes: string[] } {
  return {
    containers: Object.keys(containersOn(estate, host)).filter(name => /^(ucp-|k8s_)/.test(name)),
    volumes: Object.keys(peekEngine(estate, host).volumes).filter(name => name.startsWith('ucp-')),
  }
}

function sweep(estate: Estate, host: string): Exit {
  if (!engineIsUp(estate, host)) return notFound('docker')
  if (swarmOf(estate, host)) return exit(1, '', 'this host is still in a swarm (active)\n')
  const { containers, volumes } = remainsOn(estate, host)
  const state = engineState(estate, host)
  for (const name of containers) Reflect.deleteProperty(state.containers, name)
  for (const name of volumes) Reflect.deleteProperty(state.volumes, name)
  return exit(0)
}
