import { getOsState } from '../os/bareHost.ts'
import { exit } from '../os/exit.ts'
import type { InstantSimulator } from '../os/scriptCall.ts'
import { balancerPrograms } from '../products/balancer/programs.ts'
import type { Simulation } from '../simulator/simulation.ts'
import { hasAddress } from './state/addresses.ts'
import { findRunningBalancer } from './state/balancer.ts'
import { simulateDtrHealthCheck } from './state/dtr.ts'
import { findControllerOnHost } from './state/ucp.ts'
import { findNodeOfHost, isEngineUp } from './state/docker.ts'
import { PORT_SCRIPT_NAME } from '../os/openPort.ts'

export const simulateNetwork: InstantSimulator = ({ argv }, host, simulation) => {
  const [program] = argv
  if (program === 'curl' && argv.at(-1) === 'runbook-step') {
    const url = new URL(argv[1] ?? '')
    const server = findSimulatedHostByAddress(url.hostname, host, simulation)
    const status = simulateHttpStatus(url, server, simulation)
    if (status !== undefined) return exit(0, String(status))
    return exit(7, '000', `curl: (7) Failed to connect to ${url.host}: Connection refused\n`)
  }
  if (argv[3] === PORT_SCRIPT_NAME) {
    const [address = '', port = ''] = argv.slice(-2)
    const owner = findSimulatedHostByAddress(address, host, simulation)
    const isOpen = owner !== undefined && (port === '22' || isListening(owner, Number(port), simulation))
    if (isOpen) return exit(0)
    const stderr = `bash: connect: Connection refused\nbash: /dev/tcp/${address}/${port}: Connection refused\n`
    return exit(1, '', stderr)
  }
  if (argv[3] === 'runbook-os-listening') {
    const lines = [22, ...listPortsOfActiveSystemdUnits(host, simulation)].map(
      port => `   0: 00000000:${port.toString(16).toUpperCase().padStart(4, '0')} 00000000:0000 0A 0\n`,
    )
    return exit(0, `  sl  local_address rem_address   st\n${lines.join('')}`)
  }
  return undefined
}

const UNIT_FILE = /\/systemd\/system\/([^/]+)\.service$/
const UNIT_DEFAULTS_FILE = /^\/etc\/default\/([^/]+)$/
const SERVER_SETTINGS_FILE = /^\/etc\/(nginx|haproxy)\//
const PORT_NUMBER = /(?<=[\s:=])\d{1,5}(?![^\s";])/g

/** Guesses which ports the running systemd units listen on, from the numbers in their command lines or settings, as in `httpd -p 80`. */
function listPortsOfActiveSystemdUnits(host: string, simulation: Simulation): readonly number[] {
  const { services } = getOsState(simulation, host)
  // A running load balancer listens on the ports in the configuration that it loaded, even if the file has changed since.
  const balancer = findRunningBalancer(simulation, host)
  const loaded = balancer && { [balancerPrograms[balancer.kind].paths.config]: { content: balancer.config } }
  return Object.entries({ ...simulation.hosts[host]?.files, ...loaded }).flatMap(([path, { content }]) => {
    const [, unit] =
      UNIT_FILE.exec(path) ?? UNIT_DEFAULTS_FILE.exec(path) ?? SERVER_SETTINGS_FILE.exec(path) ?? []
    if (unit === undefined || services[unit]?.active !== true) return []
    const commandLines = content.match(/^((ExecStart|ARGS)=|\s*(listen|bind) ).*$/gm) ?? []
    return commandLines.flatMap(line => line.match(PORT_NUMBER) ?? []).map(Number)
  })
}

function findSimulatedHostByAddress(
  address: string,
  clientHost: string,
  simulation: Simulation,
): string | undefined {
  if (['127.0.0.1', 'localhost', '[::1]'].includes(address)) return clientHost
  return Object.keys(simulation.hosts).find(name => {
    const isNamed = [name, getOsState(simulation, name).hostname].includes(address)
    return simulation.hosts[name]?.up === true && (isNamed || hasAddress(simulation, name, address))
  })
}

function isListening(host: string, port: number, simulation: Simulation): boolean {
  return (
    (port === 2377 &&
      isEngineUp(simulation, host) &&
      findNodeOfHost(simulation, host)?.node.role === 'manager') ||
    findControllerOnHost(simulation, host)?.ucp.controllerPort === port ||
    simulateDtrHealthCheck(simulation, host, port) !== undefined ||
    listPortsOfActiveSystemdUnits(host, simulation).includes(port)
  )
}

function simulateHttpStatus(url: URL, host: string | undefined, simulation: Simulation): number | undefined {
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80))
  if (host === undefined || !isListening(host, port, simulation)) return undefined
  if (listPortsOfActiveSystemdUnits(host, simulation).includes(port)) return 200
  if (url.pathname !== '/_ping') return 404
  const controller = findControllerOnHost(simulation, host)
  if (controller?.ucp.controllerPort === port) return controller.healthy ? 200 : 500
  return simulateDtrHealthCheck(simulation, host, port)?.code
}
