import type { HostName } from '../../../plan/step.ts'
import type { AddressSpec } from '../../../playbook/topology.ts'

/** Paths that keepalived and we agree on. Red Hat's SELinux policy lets scripts in that folder do what they have to. */
export const paths = {
  config: '/etc/keepalived/keepalived.conf',
  candidate: '/etc/keepalived/keepalived.conf.runbook',
  check: '/usr/libexec/keepalived/runbook-balancer',
  unit: '/etc/systemd/system/keepalived.service.d/runbook.conf',
  bind: '/etc/sysctl.d/60-runbook-address.conf',
} as const

/** Where a host is in the network that has the address. */
export type Place = {
  readonly interface: string
  readonly ip: string
}

/**
 * A whole keepalived.conf, tried with 2.1, 2.2 and 2.3.
 * - All balancers have the same priority, so one that comes back does not take the address. It is below that of earlier versions
 *   (200 and down), so an upgrade does not move the address either.
 * - A balancer loses priority for each product of which it reaches no member. Another one takes over once it has been ahead for
 *   about six seconds; when members fail or return for all balancers, they notice that within less.
 * - The holder is announced every minute, for switches that missed it.
 * - Balancers speak only to each other, as some networks have no multicast. There is no password: VRRP 3 has none [RFC 9568, section 9].
 * @param products names of the products behind the balancers
 */
export function keepalivedConfig(
  cluster: string,
  spec: AddressSpec,
  host: HostName,
  places: ReadonlyMap<HostName, Place>,
  products: readonly string[],
): string {
  const own = places.get(host)
  // By name, too: who is no balancer any more is known by it.
  const peers = spec.members.flatMap(one => {
    const ip = one.host === host ? undefined : places.get(one.host)?.ip
    return ip === undefined ? [] : [`        ${ip} # ${one.host}\n`]
  })
  const memberScripts = products.map(
    product => `
vrrp_script ${product}_members {
    script "${paths.check} ${product}"
    interval 1
    timeout 3
    fall 2
    rise 2
    weight -10
}
`,
  )
  return `# Written by runbook for ${cluster}: ${spec.ip}. Changes made here are replaced by the next apply.
global_defs {
    router_id ${host}
    vrrp_version 3
    vrrp_check_unicast_src
    script_user nobody
    enable_script_security
}

vrrp_script balancer {
    script "${paths.check}"
    interval 1
    timeout 3
    fall 1
    rise 2
}
${memberScripts.join('')}
vrrp_instance runbook {
    state BACKUP
    preempt_delay 3
    interface ${own?.interface ?? 'eth0'}
    virtual_router_id ${spec.routerId}
    priority 150
    advert_int 1
    garp_master_refresh 60
    unicast_src_ip ${own?.ip ?? '0.0.0.0'}
${peers.length === 0 ? '' : `    unicast_peer {\n${peers.join('')}    }\n`}    virtual_ipaddress {
        ${spec.ip}${spec.bits === undefined ? '' : `/${spec.bits}`}
    }
    track_script {
        balancer
${products.map(product => `        ${product}_members\n`).join('')}    }
}
`
}

/** On shutdown systemd stops units in the reverse order: the address moves first, and then the balancer ends. */
export const unitOrder = (balancer: string): string =>
  `# Written by runbook.\n[Unit]\nAfter=${balancer}.service\n`
