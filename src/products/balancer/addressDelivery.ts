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
  "let all load balancers use the address in your cloud's settings (OpenStack: allowed address pairs), or use the cloud's load balancer and delete 'address'"

export const deliveryScript = embedScript('products/balancer/addressDelivery.sh', { keepalivedPaths })

export const deliveryFact: Fact<{ readonly isDropped: boolean }> = {
  name: 'loadBalancer.delivery',
  subject: (args, host) => `the route from ${host} to ${requireStringArg(args, 'ip')}`,
  about:
    'Whether a load balancer cannot connect to the shared IP address, although it reaches the other load balancers on the same port, args {ip, port}: {isDropped}. Null if keepalived is not configured for the address.',
  scope: 'cluster',
  volatile: true,
  reason: (answer, host) =>
    answer?.isDropped
      ? `${host} reaches the other load balancers, but not the shared IP address (RB0638): ${ADVICE}`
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
      return report(
        'error',
        `${host} reaches the other load balancers, but not their shared IP address ${ip}`,
      )
    const { machine = '', isRouted } = lookUpAnswer(networkScanQuery(spec.address, host), facts) ?? {}
    const cloud = CLOUDS_WITHOUT_VRRP.find(([pattern]) => pattern.test(machine))?.[1]
    if (cloud) return report('error', `${host} runs on ${cloud}, where keepalived cannot move an IP address`)
    const provider = CLOUDS_THAT_MAY_BLOCK_VRRP.exec(machine)?.[0]
    const hint = isRouted
      ? `${host} reaches ${ip} through a gateway, which may not notice when the address moves to another load balancer`
      : provider && `${host} runs on ${provider}, whose network may not let ${ip} move between hosts`
    return hint ? report('warning', `${hint}; apply tests the address from another load balancer`) : []
  })
}
