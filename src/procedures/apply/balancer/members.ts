import type { Member } from '../../../compile/member.ts'
import { scriptOp } from '../../../os/scriptCall.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { balancerQuery } from '../../../products/balancer/facts.ts'
import { balancerPrograms } from '../../../products/balancer/programs.ts'

/** Time that keepalived needs to take over the virtual IP: two health checks one second apart, plus three missed VRRP messages. */
const TAKEOVER_SECONDS = 6

/** Lists the units that each load balancer depends on: its proxy, and keepalived if the balancers share an address. */
export function listBalancerMembers({ loadBalancer: spec }: Topology): readonly Member[] {
  if (!spec || spec.kind === 'external') return []
  const { packages } = balancerPrograms[spec.kind]
  const ownPackages = [...packages.debian, ...packages.redHat].filter(name => name.includes(spec.kind))
  return spec.hosts.flatMap((host): readonly Member[] => {
    const common = {
      host,
      group: { name: 'the load balancers' },
      rejoin: spec.address
        ? [scriptOp('sleep "$1"', 'runbook-address-settle', [String(TAKEOVER_SECONDS)], 30)]
        : [],
    }
    const program: Member = {
      ...common,
      livesOn: { unit: spec.kind, reloads: true, packages: ownPackages },
      running: { ...balancerQuery(spec.kind, host), is: {} },
    }
    const keepalived: Member = {
      ...common,
      livesOn: { unit: 'keepalived', reloads: true, packages: ['keepalived'] },
      running: { fact: 'os.service', host, args: { name: 'keepalived' }, is: { active: true } },
    }
    return spec.address ? [program, keepalived] : [program]
  })
}
