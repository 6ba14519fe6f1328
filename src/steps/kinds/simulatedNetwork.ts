import type { Estate } from '../../twin/estate.ts'
import { simulatePing } from '../../catalog/dtr/state.ts'
import { getOsState } from '../../catalog/os/bareHost.ts'
import { exit } from '../../catalog/os/model.ts'
import { findControllerOnHost } from '../../catalog/ucp/estate.ts'
import type { CommandSimulator } from './scripts.ts'

/** Simulates the port and HTTP checks of the `waitFor` step. */
export const simulateNetwork: CommandSimulator = ({ argv }, host, estate) => {
  const [program] = argv
  if (program === 'curl' && argv.at(-1) === 'runbook-step') {
    const url = new URL(argv[1] ?? '')
    const status = simulateHttpStatus(url, findSimulatedHostByAddress(url.hostname, host, estate), estate)
    if (status !== undefined) return exit(0, String(status))
    return exit(7, '000', `curl: (7) Failed to connect to ${url.host}: Connection refused\n`)
  }
  if (program === 'timeout' && argv[2] === 'bash' && argv[4]?.includes('/dev/tcp/')) {
    const [address = '', port = ''] = argv.slice(-2)
    const owner = findSimulatedHostByAddress(address, host, estate)
    const isOpen = owner !== undefined && (port === '22' || isListening(owner, Number(port), estate))
    if (isOpen) return exit(0)
    const stderr = `bash: connect: Connection refused\nbash: /dev/tcp/${address}/${port}: Connection refused\n`
    return exit(1, '', stderr)
  }
  if (argv[3] === 'runbook-os-listening') {
    const lines = [22, ...listPortsOfActiveSystemdUnits(host, estate)].map(
      port => `   0: 00000000:${port.toString(16).toUpperCase().padStart(4, '0')} 00000000:0000 0A 0\n`,
    )
    return exit(0, `  sl  local_address rem_address   st\n${lines.join('')}`)
  }
  return undefined
}

const UNIT_FILE = /\/systemd\/system\/([^/]+)\.service$/
const UNIT_DEFAULTS_FILE = /^\/etc\/default\/([^/]+)$/
const PORT_NUMBER = /(?<=[\s:=])\d{1,5}(?![^\s"])/g

/** Guesses the ports of running units from the numbers in their ExecStart lines and their ARGS in /etc/default, as in `httpd -p 80`. */
function listPortsOfActiveSystemdUnits(host: string, estate: Estate): readonly number[] {
  const { services } = getOsState(estate, host)
  return Object.entries(estate.hosts[host]?.files ?? {}).flatMap(([path, { content }]) => {
    const unit = UNIT_FILE.exec(path)?.[1] ?? UNIT_DEFAULTS_FILE.exec(path)?.[1]
    if (unit === undefined || services[unit]?.active !== true) return []
    const commandLines = content.match(/^(ExecStart|ARGS)=.*$/gm) ?? []
    return commandLines.flatMap(line => line.match(PORT_NUMBER) ?? []).map(Number)
  })
}

function findSimulatedHostByAddress(address: string, clientHost: string, estate: Estate): string | undefined {
  if (['127.0.0.1', 'localhost', '[::1]'].includes(address)) return clientHost
  return Object.keys(estate.hosts).find(name => {
    const { address: hostAddress, hostname } = getOsState(estate, name)
    return estate.hosts[name]?.up === true && [name, hostAddress, hostname].includes(address)
  })
}

function isListening(host: string, port: number, estate: Estate): boolean {
  return (
    findControllerOnHost(estate, host)?.ucp.controllerPort === port ||
    simulatePing(estate, host, port) !== undefined ||
    listPortsOfActiveSystemdUnits(host, estate).includes(port)
  )
}

function simulateHttpStatus(url: URL, host: string | undefined, estate: Estate): number | undefined {
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80))
  if (host === undefined || !isListening(host, port, estate)) return undefined
  if (listPortsOfActiveSystemdUnits(host, estate).includes(port)) return 200
  if (url.pathname !== '/_ping') return 404
  const controller = findControllerOnHost(estate, host)
  if (controller?.ucp.controllerPort === port) return controller.healthy ? 200 : 500
  return simulatePing(estate, host, port)?.code
}
