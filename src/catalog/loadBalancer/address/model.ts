import type { Exit } from '../../../plan/fact.ts'
import { bytesOf, isSameIp } from '../../../plan/ip.ts'
import type { Estate, Model } from '../../../twin/estate.ts'
import { osOf } from '../../os/bareHost.ts'
import { exit } from '../../os/model.ts'
import { paths } from './keepalivedConfig.ts'
import { holdersOf, keepKeepalived } from './state.ts'

/** How the twin's keepalived answers, and the network that its hosts are in. */
export const model: Model = (line, host, estate) => {
  const [program, ...words] = line.argv
  const named = program === 'sh' && words[0] === '-c' ? (words[2] ?? '') : ''
  if (named === 'runbook-addresses') return addresses(estate, host, words[3] ?? '')
  const files = estate.hosts[host]?.files ?? {}
  if (named === 'runbook-keepalived-config') {
    const text = files[paths.config]?.content
    if (text === undefined) return exit(3)
    const ip = /virtual_ipaddress \{\s+([^\s/]+)/.exec(text)?.[1] ?? ''
    return exit(0, `${text}\n${addresses(estate, host, ip).stdout}`)
  }
  if (named === 'runbook-address-look') {
    const isOurs = files[paths.config]?.content.includes(`: ${words[3] ?? ''}. `) === true
    const used = holdersOf(estate, words[3] ?? '').length > 0 ? 'yes' : 'no'
    return exit(0, isOurs ? 'ours\n' : `machine QEMU \nused ${used}\nlistened\n`)
  }
  if (named === 'runbook-address-delivery') {
    const ip = words[3] ?? ''
    if (files[paths.config]?.content.includes(`: ${ip}. `) !== true) return exit(3)
    const holders = holdersOf(estate, ip)
    // `estate.shared.dropsSharedAddress`: a network that delivers by its own tables.
    const isDelivered = estate.shared['dropsSharedAddress'] ? holders.includes(host) : holders.length > 0
    return exit(0, isDelivered ? 'delivered\n' : 'dropped\n')
  }
  if (named === 'runbook-address-name') return exit(0, `${words[4] ?? ''} STREAM ${words[3] ?? ''}\n`)
  if (named === 'runbook-keepalived-test') return exit(osOf(estate, host).packages['keepalived'] ? 0 : 127)
  if (program === 'sysctl' && words.at(-1) === paths.bind) return exit(0)
  if (named === 'runbook-address-activate') return { tookMs: 4_000, finish: now => activate(now, host) }
  if (named === 'runbook-address-gone') {
    for (const path of Object.values(paths)) Reflect.deleteProperty(files, path)
    Object.assign(osOf(estate, host).services['keepalived'] ?? {}, { active: false, enabled: false })
    keepKeepalived(estate, host, undefined)
    return exit(0)
  }
  return undefined
}

function activate(estate: Estate, host: string): Exit {
  const files = estate.hosts[host]?.files ?? {}
  const service = osOf(estate, host).services['keepalived']
  if (!service) return exit(1, '', 'Failed to enable unit: Unit file keepalived.service does not exist.\n')
  const candidate = files[paths.candidate]
  if (candidate) {
    files[paths.config] = candidate
    Reflect.deleteProperty(files, paths.candidate)
  }
  Object.assign(service, { active: true, enabled: true })
  const text = files[paths.config]?.content ?? ''
  const ip = /virtual_ipaddress \{\s+([^\s/]+)/.exec(text)?.[1] ?? ''
  keepKeepalived(estate, host, { ip, priority: Number(/priority (\d+)/.exec(text)?.[1] ?? 0) })
  return exit(0)
}

/** In the words of iproute2 6.1. Hosts that the playbook knows by name alone are in the network of the address. */
function addresses(estate: Estate, host: string, ip: string): Exit {
  const { address } = osOf(estate, host)
  const six = ip.includes(':')
  const number = Object.keys(estate.hosts).sort().indexOf(host) + 1
  const near = six
    ? `${ip.slice(0, ip.lastIndexOf(':'))}:a${number}`
    : `${ip.slice(0, ip.lastIndexOf('.'))}.${200 + number}`
  const own = bytesOf(address)?.length === bytesOf(ip)?.length ? address : near
  const show = (one: string, bits: number): string =>
    `2: eth0    ${six ? 'inet6' : 'inet'} ${one}/${bits} scope global ${six ? '' : 'eth0'}\\       valid_lft forever preferred_lft forever\n`
  const held = holdersOf(estate, ip).includes(host) && !isSameIp(own, ip) ? show(ip, six ? 128 : 32) : ''
  return exit(
    0,
    `1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever preferred_lft forever\n${show(own, six ? 64 : 24)}${held}`,
  )
}
