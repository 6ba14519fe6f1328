import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import type { Exit } from '../../plan/exit.ts'
import { parseIpBytes, isSameIp } from '../../plan/ip.ts'
import { keepalivedPaths, parseVirtualIp } from '../../products/balancer/keepalivedConfig.ts'
import type { Simulation, Simulator } from '../../simulator/simulation.ts'
import { listAddressHolders, setSimulatedKeepalived } from '../state/sharedAddress.ts'

export const sharedAddressSimulator: Simulator = (line, host, simulation) => {
  const { name: scriptName, args = [] } = parseScriptCall(line) ?? {}
  const [sharedIp = ''] = args
  if (scriptName === 'runbook-addresses') return simulateIpAddressShow(simulation, host, sharedIp)
  const files = simulation.hosts[host]?.files ?? {}
  if (scriptName === 'runbook-keepalived-config') {
    const text = files[keepalivedPaths.config]?.content
    if (text === undefined) return exit(3)
    const ip = parseVirtualIp(text)
    return exit(0, `${text}\n${simulateIpAddressShow(simulation, host, ip).stdout}`)
  }
  const isSetUp = files[keepalivedPaths.config]?.content.includes(`: ${sharedIp}. `) === true
  if (scriptName === 'runbook-address-look') {
    const used = listAddressHolders(simulation, sharedIp).length > 0 ? 'yes' : 'no'
    return exit(0, isSetUp ? 'ours\n' : `machine QEMU \nused ${used}\nlistened\n`)
  }
  if (scriptName === 'runbook-address-delivery') {
    if (!isSetUp) return exit(3)
    const holders = listAddressHolders(simulation, sharedIp)
    // Tests set `dropsSharedAddress` to simulate a cloud network, in which only the holder of the shared IP address can reach it.
    const isDelivered = simulation.shared['dropsSharedAddress'] ? holders.includes(host) : holders.length > 0
    return exit(0, isDelivered ? 'delivered\n' : 'dropped\n')
  }
  if (scriptName === 'runbook-address-name') {
    const [dnsName = '', resolvedIp = ''] = args
    return exit(0, `${resolvedIp} STREAM ${dnsName}\n`)
  }
  if (scriptName === 'runbook-address-settle')
    return { tookMs: Number(args[0]) * 1000, finish: () => exit(0) }
  if (scriptName === 'runbook-keepalived-test')
    return exit(getOsState(simulation, host).packages['keepalived'] ? 0 : 127)
  if (line.argv[0] === 'sysctl' && line.argv.at(-1) === keepalivedPaths.bind) return exit(0)
  if (scriptName === 'runbook-address-activate')
    return { tookMs: 4_000, finish: laterSimulation => simulateKeepalivedActivation(laterSimulation, host) }
  if (scriptName === 'runbook-address-gone') {
    for (const path of Object.values(keepalivedPaths)) Reflect.deleteProperty(files, path)
    const { keepalived } = getOsState(simulation, host).services
    if (keepalived) Object.assign(keepalived, { active: false, enabled: false })
    setSimulatedKeepalived(simulation, host, undefined)
    return exit(0)
  }
  return undefined
}

function simulateKeepalivedActivation(simulation: Simulation, host: string): Exit {
  const files = simulation.hosts[host]?.files ?? {}
  const service = getOsState(simulation, host).services['keepalived']
  if (!service) return exit(1, '', 'Failed to enable unit: Unit file keepalived.service does not exist.\n')
  const candidate = files[keepalivedPaths.candidate]
  if (candidate) {
    files[keepalivedPaths.config] = candidate
    Reflect.deleteProperty(files, keepalivedPaths.candidate)
  }
  Object.assign(service, { active: true, enabled: true })
  const text = files[keepalivedPaths.config]?.content ?? ''
  const priority = Number(/priority (\d+)/.exec(text)?.[1] ?? 0)
  setSimulatedKeepalived(simulation, host, { ip: parseVirtualIp(text), priority })
  return exit(0)
}

/**
 * Imitates `ip -o address show` of iproute2 6.1. The host gets a made-up address if its IP version differs from the shared IP's.
 */
function simulateIpAddressShow(simulation: Simulation, host: string, sharedIp: string): Exit {
  const { address } = getOsState(simulation, host)
  const isIpv6 = sharedIp.includes(':')
  const hostNumber = Object.keys(simulation.hosts).sort().indexOf(host) + 1
  const generatedIp = isIpv6
    ? `${sharedIp.slice(0, sharedIp.lastIndexOf(':'))}:a${hostNumber}`
    : `${sharedIp.slice(0, sharedIp.lastIndexOf('.'))}.${200 + hostNumber}`
  const hostIp = parseIpBytes(address)?.length === parseIpBytes(sharedIp)?.length ? address : generatedIp
  const formatAddressLine = (shownIp: string, bits: number): string =>
    `2: eth0    ${isIpv6 ? 'inet6' : 'inet'} ${shownIp}/${bits} scope global ${isIpv6 ? '' : 'eth0'}\\       valid_lft forever preferred_lft forever\n`
  const sharedAddressLine =
    listAddressHolders(simulation, sharedIp).includes(host) && !isSameIp(hostIp, sharedIp)
      ? formatAddressLine(sharedIp, isIpv6 ? 128 : 32)
      : ''
  const stdout = `1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever preferred_lft forever\n${formatAddressLine(hostIp, isIpv6 ? 64 : 24)}${sharedAddressLine}`
  return exit(0, stdout)
}
