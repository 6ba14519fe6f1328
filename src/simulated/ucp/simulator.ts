import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import type { Exit } from '../../plan/exit.ts'
import { REGISTRIES_SECTION } from '../../products/dtr/registration.ts'
import { CERTIFICATE_VOLUME } from '../../products/ucp/commands.ts'
import { extractSignedLicense } from '../../products/ucp/license.ts'
import type { Simulation, Simulator } from '../../simulator/simulation.ts'
import { commandNotFound } from '../docker/errors.ts'
import {
  listContainersOnHost,
  isEngineUp,
  ensureEngineState,
  getEngineVersion,
  findNodeOfHost,
  readEngineState,
  findSwarmOfHost,
} from '../state/docker.ts'
import { getSimulatedDtr } from '../state/dtr.ts'
import {
  getServedCa,
  findControllerOnHost,
  listCertificateNames,
  storeLicense,
  getStoredLicense,
  readTomlSection,
  readTomlSetting,
  getSimulatedUcp,
  withTomlSetting,
  isUcpAdmin,
} from '../state/ucp.ts'
import { simulateBootstrapper, UPGRADE_HOLD_LABEL } from './bootstrapper.ts'
import { customCertificateSimulator, formatCertificateDigests } from './customCertificate.ts'
import { simulateEtcdHealth, simulateUcpRepairScript } from './repair.ts'
import { simulateUninstall } from './uninstall.ts'

export const ucpSimulator: Simulator = (line, host, simulation) => {
  const [program, ...args] = line.argv
  const imageIndex = args.findIndex(word => /(^|\/)ucp:\d/.test(word))
  if (program === 'docker' && imageIndex > 0 && args[imageIndex + 1] === 'uninstall-ucp')
    return simulateUninstall(args.slice(imageIndex + 2), host, simulation)
  if (program === 'docker' && imageIndex > 0 && args.includes('run'))
    return simulateBootstrapper(line, imageIndex + 1, host, simulation)
  const scriptName = parseScriptCall(line)?.name ?? ''
  const certificate = customCertificateSimulator(line, host, simulation)
  if (certificate !== undefined) return certificate
  if (scriptName === 'runbook-ucp-etcd-health') return simulateEtcdHealth(host, simulation)
  if (scriptName === 'runbook-ucp-certificates') return simulateCertificateListing(simulation, host)
  if (scriptName === 'runbook-ucp-remains') {
    if (!isEngineUp(simulation, host)) return commandNotFound('docker')
    const { containers, volumes } = listUcpLeftovers(simulation, host)
    return exit(0, `containers=${containers.length}\nvolumes=${volumes.length}\nend=1\n`)
  }
  if (scriptName === 'runbook-ucp-deploying') {
    if (!isEngineUp(simulation, host)) return commandNotFound('docker')
    const running = Object.entries(listContainersOnHost(simulation, host)).filter(
      ([name, { exitCode }]) => exitCode === null && /^ucp(-|$)/.test(name),
    )
    return exit(0, `running=${running.length}\nend=1\n`)
  }
  if (scriptName === 'runbook-ucp-sweep') return simulateUcpCleanup(simulation, host)
  const repaired = simulateUcpRepairScript(scriptName, host, simulation, simulateUcpCleanup)
  if (repaired) return repaired
  if (scriptName === 'runbook-ucp-release') return simulateRemoveUpgradeHold(args[3] ?? '', host, simulation)
  if (scriptName === 'runbook-ucp-certificate-put') {
    const volumes = ensureEngineState(simulation, host).volumes
    const volume = (volumes[CERTIFICATE_VOLUME] ??= { driver: 'local', options: {}, files: {} })
    volume.files[args[3] ?? ''] = line.stdin ?? ''
    return exit(0)
  }
  if (scriptName === 'runbook-ucp-webcertificate') {
    const controller = findControllerOnHost(simulation, host)
    if (!controller || String(controller.ucp.controllerPort) !== args[3])
      return exit(4, '', 'no TLS server answers on the port of UCP\n')
    const names = listCertificateNames(simulation, host)
    const text = names.map(name => `${/^[\d.]+$/.test(name) ? 'IP Address' : 'DNS'}:${name}`).join(', ')
    const expiry = controller.ucp.certificateEnds ?? 'Jan  1 00:00:00 2031 GMT'
    return exit(0, `notAfter=${expiry}\nnames=${text}\nend=1\n`)
  }
  if (scriptName === 'runbook-ucp-front') {
    if (!isEngineUp(simulation, host)) return commandNotFound('docker')
    const controller = listContainersOnHost(simulation, host)['ucp-controller']
    const publishedPort = getSimulatedUcp(simulation)?.controllerPort ?? 443
    const ports = controller?.exitCode === null ? `0.0.0.0:${publishedPort}->8080/tcp` : ''
    return exit(0, `${controller ? `ucp-controller|${ports}\n` : ''}end\n`)
  }
  if (scriptName === 'runbook-ucp-license') return simulateLicenseRead(simulation, host)
  if (scriptName.startsWith('runbook-ucp-'))
    return simulateAdminScript(scriptName, args.slice(3), line.stdin ?? '', host, simulation)
  if (program === 'curl' && args.includes('runbook-ucp')) return simulateCurlToUcp(args, host, simulation)
  return undefined
}

function simulateCurlToUcp(args: readonly string[], host: string, simulation: Simulation): Exit {
  if (!getOsState(simulation, host).curl) return commandNotFound('curl')
  const url = new URL(args.at(-1) ?? '')
  const controller = findControllerOnHost(simulation, host)
  if (!controller || String(controller.ucp.controllerPort) !== (url.port || '443'))
    return connectionRefused(url.port)
  const isHeadRequest = args.includes('--head') || args.includes('-I')
  const healthStatus = controller.healthy ? '200' : '500'
  if (url.pathname === '/_ping') return exit(0, isHeadRequest ? '404' : healthStatus)
  if (url.pathname === '/ca') return exit(0, getServedCa(controller.ucp, host))
  return exit(22, '', 'curl: (22) The requested URL returned error: 404\n')
}

function connectionRefused(port: string): Exit {
  return exit(7, '', `curl: (7) Failed to connect to 127.0.0.1 port ${port || '443'}: Connection refused\n`)
}

function simulateAdminScript(
  scriptName: string,
  parameters: readonly string[],
  stdin: string,
  host: string,
  simulation: Simulation,
): Exit | undefined {
  const [port = '', section = '', key = '', value = ''] = parameters
  const controller = findControllerOnHost(simulation, host)
  if (!controller || String(controller.ucp.controllerPort) !== port) return connectionRefused(port)
  const [login = '', ...licenseLines] = stdin.split('\n')
  const { username, password } = JSON.parse(login) as { username: string; password: string }
  if (!isUcpAdmin(controller.ucp, username, password))
    return exit(22, '', 'UCP refused the login of its administrator\n')
  if (scriptName === 'runbook-ucp-config-get') {
    const pods = readTomlSetting(controller.ucp.toml, 'cluster_config', 'pod_cidr')
    const dtr = getSimulatedDtr(simulation)
    const lines = [
      ...readTomlSection(controller.ucp.toml, section),
      ...(section === REGISTRIES_SECTION && dtr && !dtr.unregistered
        ? [`  host_address = "${dtr.externalHost}"`]
        : []),
      ...(pods === undefined ? [] : [`# pod_cidr=${pods}`]),
    ]
    return exit(0, [...lines, '# end\n'].join('\n'))
  }
  if (!controller.healthy) return exit(22, '', 'curl: (22) The requested URL returned error: 500\n')
  if (scriptName === 'runbook-ucp-config-set') {
    controller.ucp.toml = withTomlSetting(controller.ucp.toml, section, key, value)
    return exit(0)
  }
  if (scriptName === 'runbook-ucp-license-put') {
    const swarm = findSwarmOfHost(simulation, host)?.swarm
    if (swarm) storeLicense(swarm, licenseLines.join('\n'))
    return exit(0)
  }
  return undefined
}

function simulateCertificateListing(simulation: Simulation, host: string): Exit {
  if (getEngineVersion(simulation, host) === undefined) return commandNotFound('docker')
  if (!isEngineUp(simulation, host)) return exit(1, '', 'Cannot connect to the Docker daemon\n')
  const volume = readEngineState(simulation, host).volumes[CERTIFICATE_VOLUME]
  if (!volume) return exit(1, '\n', `Error: No such volume: ${CERTIFICATE_VOLUME}\n`)
  return exit(0, [...formatCertificateDigests(volume.files), 'end=1\n'].join('\n'))
}

function simulateLicenseRead(simulation: Simulation, host: string): Exit {
  if (!isEngineUp(simulation, host)) return commandNotFound('docker')
  if (findNodeOfHost(simulation, host)?.node.role !== 'manager')
    return exit(1, '', 'Error response from daemon: This node is not a swarm manager.\n')
  const license = getStoredLicense(findSwarmOfHost(simulation, host)?.swarm)
  if (license === undefined) return exit(0, 'none=1\nend=1\n')
  const signed = extractSignedLicense(license)
  return exit(0, `${signed === undefined ? '' : `signed=${signed}\n`}end=1\n`)
}

function simulateRemoveUpgradeHold(nodeId: string, host: string, simulation: Simulation): Exit {
  if (!isEngineUp(simulation, host)) return commandNotFound('docker')
  if (findNodeOfHost(simulation, host)?.node.role !== 'manager')
    return exit(1, '', 'Error response from daemon: This node is not a swarm manager.\n')
  const node = findSwarmOfHost(simulation, host)?.swarm.nodes[nodeId]
  if (!node) return exit(1, '', `Error: No such node: ${nodeId}\n`)
  Reflect.deleteProperty(node.labels, UPGRADE_HOLD_LABEL)
  return exit(0)
}

function listUcpLeftovers(simulation: Simulation, host: string) {
  return {
    containers: Object.keys(listContainersOnHost(simulation, host)).filter(name => /^(ucp-|k8s_)/.test(name)),
    volumes: Object.keys(readEngineState(simulation, host).volumes).filter(name => name.startsWith('ucp-')),
  }
}

function simulateUcpCleanup(simulation: Simulation, host: string): Exit {
  if (!isEngineUp(simulation, host)) return commandNotFound('docker')
  if (findSwarmOfHost(simulation, host)) return exit(1, '', 'this host is still in a swarm (active)\n')
  const { containers, volumes } = listUcpLeftovers(simulation, host)
  const state = ensureEngineState(simulation, host)
  for (const name of containers) Reflect.deleteProperty(state.containers, name)
  for (const name of volumes) Reflect.deleteProperty(state.volumes, name)
  return exit(0)
}
