import { embedScript } from '../../embed/script.ts'
import type { Finding } from '../../findings/finding.ts'
import { createScriptProbe } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import { lookUpAnswer, factQuery, type Fact, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { holdsAddressQuery, networkScanQuery } from './addressFacts.ts'
import { keepalivedPaths } from './keepalivedConfig.ts'
import type { SharedAddressSpec } from './pools.ts'

const ADVICE =
  "allow the address for all balancers at the provider (OpenStack: allowed address pairs), or use the provider's load balancer and delete 'address'"

export const deliveryScript = embedScript('products/balancer/addressDelivery.sh', { keepalivedPaths })

export const deliveryFact: Fact<{ readonly isDropped: boolean }> = {
  name: 'loadBalancer.delivery',
  subject: (args, host) => `the way from ${host} to ${requireStringArg(args, 'ip')}`,
  about:
    'Whether a connection from a balancer to the virtual address args {ip, port} is lost, although the other balancers answer on that port: {isDropped}. null: keepalived is not set up for the address.',
  scope: 'cluster',
  volatile: true,
  reason: (answer, host) =>
    answer?.isDropped
      ? `${host} reaches the other balancers, but not the shared address (RB0638): ${ADVICE}`
      : undefined,
  probe: createScriptProbe(deliveryScript, 'runbook-address-delivery', ['ip', 'port']),
  parse({ code, stdout }) {
    if (code === 3) return null
    const outcome = /^(delivered|untold|dropped)\n$/.exec(stdout)?.[1]
    return code === 0 && outcome !== undefined ? { isDropped: outcome === 'dropped' } : undefined
  },
}

export function addressDeliveryQuery(spec: SharedAddressSpec, host: HostName) {
  const port = (spec.registry ?? spec.dtr ?? spec.ucp)?.port ?? 443
  return factQuery(deliveryFact, host, { ip: spec.address.ip, port })
}

export function listBalancersCutOffFromSharedIp(spec: SharedAddressSpec, facts: Facts): readonly HostName[] {
  const isHeld = spec.hosts.some(host => lookUpAnswer(holdsAddressQuery(spec.address, host), facts)?.holds)
  if (!isHeld) return []
  return spec.hosts.filter(host => lookUpAnswer(addressDeliveryQuery(spec, host), facts)?.isDropped)
}

/**
 * Firmware vendor patterns of the clouds whose networks cannot move an IP address by VRRP.
 * Azure is recognized by its asset tag instead, because its vendor name would also match Hyper-V.
 */
const CLOUDS_WITHOUT_VRRP: readonly (readonly [RegExp, string])[] = [
  [/^Amazon EC2/, 'AWS'],
  [/7783-7084-3265-9085-8269-3286-77/, 'Azure'],
  [/^Google/, 'Google Cloud'],
]
const CLOUDS_THAT_MAY_BLOCK_VRRP =
  /Hetzner|DigitalOcean|OpenStack|OracleCloud|Alibaba|Tencent|Huawei ?Cloud|Scaleway|Linode|Akamai|Vultr|Exoscale|UpCloud/i

export function checkNetworkLetsSharedIpMove(spec: SharedAddressSpec, facts: Facts): readonly Finding[] {
  const { ip } = spec.address
  const path = ['loadBalancer', 'address']
  const cutOff = listBalancersCutOffFromSharedIp(spec, facts)
  return spec.hosts.flatMap((host): readonly Finding[] => {
    const report = (severity: Finding['severity'], message: string): readonly Finding[] => [
      { code: 'RB0638', severity, path, host, message, help: ADVICE },
    ]
    if (cutOff.includes(host))
      return report('error', `${host} reaches the other balancers, but not ${ip}, which one of them has`)
    const { machine = '', isRouted } = lookUpAnswer(networkScanQuery(spec.address, host), facts) ?? {}
    const cloud = CLOUDS_WITHOUT_VRRP.find(([pattern]) => pattern.test(machine))?.[1]
    if (cloud)
      return report('error', `${host} is a machine of ${cloud}, where an address does not move by itself`)
    const provider = CLOUDS_THAT_MAY_BLOCK_VRRP.exec(machine)?.[0]
    const hint = isRouted
      ? `${host} reaches ${ip} through a gateway, which may not notice when the address moves to another balancer`
      : provider && `${host} is a machine of ${provider}, whose network may not let ${ip} move`
    return hint ? report('warning', `${hint}; apply tries the address from another balancer`) : []
  })
}
