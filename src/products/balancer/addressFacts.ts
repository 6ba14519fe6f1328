import { fileFact } from '../../os/facts.ts'
import { createScriptProbe, scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, requireStringArg, stringOrEmpty } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import { parseIpBytes, isSameIp, isSameNetwork } from '../../plan/ip.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { AddressSpec } from '../../playbook/topology.ts'
import {
  listAddressesScript,
  readKeepalivedScript,
  scanNetworkScript,
  resolveNameScript,
} from './addressScripts.ts'
import { keepalivedPaths, type NetworkAttachment, parseVirtualIp } from './keepalivedConfig.ts'

const interfaceArg = (args: Json | undefined): string => stringOrEmpty(getProperty(args, 'interface'))

/** Parses the output of `ip -o address show`, such as '2: eth0    inet 192.0.2.11/24 brd 192.0.2.255 scope global eth0'. */
function parseIpAddressShowOutput(
  stdout: string,
): readonly (NetworkAttachment & { readonly bits: number })[] {
  const addressLine = /^\d+: +([^\s@]+)\S* +inet6? +([^\s/]+)(?:\/(\d+))?/gm
  return [...stdout.matchAll(addressLine)].map(([, name = '', ip = '', prefixLength = '128']) => ({
    interface: name,
    ip,
    bits: Number(prefixLength),
  }))
}

const listAddressesCommand = createScriptProbe(listAddressesScript, 'runbook-addresses', ['ip'])

export const networkFact: Fact<{ readonly interface: string; readonly ip: string }> = {
  name: 'loadBalancer.network',
  about:
    "The host's interface and address in the network of the shared IP address, args {ip} and optionally {interface}: {interface, ip}. Null if the host has no address in that network.",
  scope: 'host',
  probe: listAddressesCommand,
  parse(exit, args) {
    const lines = parseIpAddressShowOutput(exit.stdout)
    if (exit.code !== 0 || lines.length === 0) return undefined
    const [virtual, wanted] = [requireStringArg(args, 'ip'), interfaceArg(args)]
    const candidates = lines.filter(
      entry =>
        parseIpBytes(entry.ip)?.length === parseIpBytes(virtual)?.length &&
        !isSameIp(entry.ip, virtual) &&
        (wanted === '' || entry.interface === wanted),
    )
    const attachment =
      candidates.find(entry => isSameNetwork(entry.ip, virtual, entry.bits)) ??
      (wanted === '' ? null : candidates[0])
    return attachment ? { interface: attachment.interface, ip: attachment.ip } : null
  },
}

export const holdsAddressFact: Fact<{ readonly holds: boolean }> = {
  name: 'loadBalancer.holding',
  subject: (args, host) => `${requireStringArg(args, 'ip')} on ${host}`,
  about:
    'Whether a host currently has the shared IP address, args {ip}: {holds}. keepalived can move the address at any time.',
  scope: 'cluster',
  volatile: true,
  reason: (answer, host) =>
    answer?.holds === false
      ? `keepalived on ${host} has not taken the shared IP address; see journalctl -u keepalived there`
      : undefined,
  probe: listAddressesCommand,
  parse(exit, args) {
    const lines = parseIpAddressShowOutput(exit.stdout)
    if (exit.code !== 0 || lines.length === 0) return undefined
    return { holds: lines.some(entry => isSameIp(entry.ip, requireStringArg(args, 'ip'))) }
  },
}

/** The state of keepalived on a host. `ours`: runbook wrote its configuration. `holds`: the host has the shared IP address now. */
type KeepalivedState = {
  readonly ours: boolean
  /** The name of the playbook for which runbook wrote the configuration. */
  readonly playbook?: string
  readonly ip: string
  readonly routerId: number
  readonly peers: readonly HostName[]
  readonly holds: boolean
}

/**
 * Reads keepalived.conf.
 * `volatile` keeps the answer out of the plan's checksum, because some hosts are queried only with `--prune`.
 */
export const keepalivedFact: Fact<KeepalivedState> = {
  name: 'loadBalancer.keepalived',
  about:
    "keepalived's configuration: {ours, playbook, ip, routerId, peers, holds}, or null if there is none. ours: runbook wrote it, for the named playbook. peers: the other load balancers. holds: the host currently has the shared IP address.",
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(readKeepalivedScript, 'runbook-keepalived-config', []),
  parse(exit) {
    if (exit.code === 3) return null
    if (exit.code !== 0) return undefined
    const ip = parseVirtualIp(exit.stdout)
    const peers = /unicast_peer \{([^}]*)\}/.exec(exit.stdout)?.[1] ?? ''
    const playbook = /^# Written by runbook for (.*?): /.exec(exit.stdout)?.[1]
    return {
      ours: exit.stdout.startsWith('# Written by runbook'),
      ...(playbook !== undefined && { playbook }),
      ip,
      routerId: Number(/^\s*virtual_router_id (\d+)/m.exec(exit.stdout)?.[1] ?? 0),
      peers: [...peers.matchAll(/ # (\S+)$/gm)].map(([, name = '']) => name),
      holds: parseIpAddressShowOutput(exit.stdout).some(entry => isSameIp(entry.ip, ip)),
    }
  },
}

/**
 * Looks for runbook's keepalived check script. This query is not always made, so `volatile` keeps it out of the plan's checksum.
 */
const checkScriptFact: Fact = {
  name: 'loadBalancer.checkScript',
  about:
    "The health check file that runbook installed for keepalived: {kind, mode, sha256}, or null. It can remain after keepalived's configuration was deleted.",
  scope: 'host',
  volatile: true,
  probe: () => fileFact.probe({ path: keepalivedPaths.check }),
  parse: (...answer) => fileFact.parse(...answer),
}

/**
 * The other machines and virtual routers on the network of the shared IP address.
 * A property is absent if it could not be determined.
 */
type NetworkScan = {
  readonly machine?: string
  readonly isRouted?: true
  readonly used?: boolean
  readonly routers?: readonly { readonly id: number; readonly ips: readonly string[] }[]
}

export const networkScanFact: Fact<NetworkScan> = {
  name: 'loadBalancer.others',
  about:
    'Looks for conflicts with the shared IP address before keepalived starts, args {ip, interface}: {machine, isRouted, used, routers: [{id, ips}]}. isRouted: the route to the address goes through a gateway. used: a machine already has the address. routers: VRRP routers heard within 3 seconds, with addresses as bytes. Unknown fields are omitted.',
  scope: 'cluster',
  volatile: true,
  silence: {
    isShownBy: ({ used, routers = [] }) => used === false && routers.length === 0,
    isCheckedByCommand: true,
  },
  probe(args) {
    const scriptArgs = [requireStringArg(args, 'ip'), interfaceArg(args)]
    return scriptCommand(scanNetworkScript, 'runbook-address-look', scriptArgs)
  },
  parse(exit) {
    if (exit.code !== 0) return undefined
    const lines = exit.stdout.split('\n').map(line => line.trim().split(' '))
    const findLine = (wanted: string) => lines.find(([keyword]) => keyword === wanted)
    const [machine, used] = [findLine('machine'), findLine('used')?.[1]]
    const heard = lines.filter(([keyword]) => keyword === 'heard')
    return {
      ...(machine && { machine: machine.slice(1).join(' ') }),
      ...(findLine('routed') && { isRouted: true }),
      ...((used === 'yes' || used === 'no') && { used: used === 'yes' }),
      ...(findLine('listened') && { routers: heard.map(([, id, ...ips]) => ({ id: Number(id), ips })) }),
    }
  },
}

export const resolvedNameFact: Fact<readonly string[]> = {
  name: 'loadBalancer.leads',
  about:
    'The IP addresses that a name resolves to on a host, args {name}. Null if the name does not resolve.',
  scope: 'host',
  volatile: true,
  probe: createScriptProbe(resolveNameScript, 'runbook-address-name', ['name', 'ip']),
  parse(exit) {
    // getent exits with 2 if the name is unknown.
    if (exit.code === 2) return null
    const ips = [...exit.stdout.matchAll(/^(\S+) /gm)].map(([, ip = '']) => ip)
    return exit.code === 0 && ips.length > 0 ? [...new Set(ips)] : undefined
  },
}

export const sharedAddressFacts: readonly Fact[] = [
  networkFact,
  holdsAddressFact,
  keepalivedFact,
  checkScriptFact,
  networkScanFact,
  resolvedNameFact,
]

export function networkQuery({ ip, interface: name }: AddressSpec, host: HostName) {
  return factQuery(networkFact, host, { ip, ...(name !== undefined && { interface: name }) })
}

export function holdsAddressQuery({ ip }: Pick<AddressSpec, 'ip'>, host: HostName) {
  return factQuery(holdsAddressFact, host, { ip })
}

export function keepalivedQuery(host: HostName) {
  return factQuery(keepalivedFact, host)
}

export function checkScriptQuery(host: HostName) {
  return factQuery(checkScriptFact, host)
}

export function networkScanQuery({ ip, interface: name }: AddressSpec, host: HostName) {
  return factQuery(networkScanFact, host, { ip, ...(name !== undefined && { interface: name }) })
}

export function resolvedNameQuery({ ip }: AddressSpec, host: HostName, name: string) {
  return factQuery(resolvedNameFact, host, { name, ip })
}
