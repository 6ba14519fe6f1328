import type { Member } from '../../compile/member.ts'
import { diagnoseOwnService, listLeaders } from '../../diagnosis/ownServices.ts'
import { machineQuery } from '../../os/facts.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listOwnServices, type OwnService, type ServiceMember } from '../../products/ownServices/declared.ts'
import {
  buildHealthyCheck,
  describeHealth,
  healthQuery,
  listReplyQueries,
} from '../../products/ownServices/facts.ts'
import { buildHandOverOps } from '../../products/ownServices/handOver.ts'

export function listServiceMembers(topology: Topology, facts: Facts): readonly Member[] {
  return listOwnServices(topology).flatMap(service => describeMembers(service, facts))
}

/** Returns one member for each host and unit. */
export function describeMembers(service: OwnService, facts: Facts): readonly Member[] {
  const { name, needs, units, packages, withinSeconds } = service
  const hasQuorum = ['healthy', 'degraded'].includes(diagnoseOwnService(service, facts).is)
  const leaders = listLeaders(service, facts)
  return service.members.flatMap(member => {
    const query = healthQuery(service, member)
    const health = lookUpAnswer(query, facts)
    const doubt = findDoubt(service, member, facts)
    return units.map(unit => ({
      host: member.host,
      group: { name, needs, isSetUpByOwnSteps: true },
      livesOn: { unit, boundTo: [`${unit}@*`], packages },
      running: { ...query, is: { unit: 'running' } },
      down: [{ ...query, is: { healthy: false } }],
      up: [buildHealthyCheck(service, member)],
      returnSeconds: withinSeconds,
      isLeader: leaders.includes(member.host),
      handOver: hasQuorum ? buildHandOverOps(service, member) : [],
      isMissed: hasQuorum && health !== undefined && health?.healthy !== true,
      ...(doubt && { doubt }),
    }))
  })
}

/** Says which command of a member gives no answer, to follow "NAME on HOST". Silent hosts are reported elsewhere. */
export function describeUntold(service: OwnService, member: ServiceMember, facts: Facts): string | undefined {
  const health = lookUpAnswer(healthQuery(service, member), facts)
  if (health === undefined)
    return lookUpAnswer(machineQuery(member.host), facts) ? describeHealth(health) : undefined
  if (health?.healthy === null) return describeHealth(health)
  const query = listReplyQueries(service, 'leader').find(({ host }) => host === member.host)
  const reply = health?.healthy && query ? lookUpAnswer(query, facts) : undefined
  return reply?.passes === null ? `could not tell whether it leads: 'leader' ${reply.why ?? ''}` : undefined
}

function findDoubt(service: OwnService, member: ServiceMember, facts: Facts): Member['doubt'] {
  const { host } = member
  const untold = describeUntold(service, member, facts)
  if (untold !== undefined)
    return { text: `the member on ${host} ${untold}`, help: `correct the command, or repair ${host}` }
  const health = lookUpAnswer(healthQuery(service, member), facts)
  const running = service.members.filter(
    one => lookUpAnswer(healthQuery(service, one), facts)?.unit === 'running',
  )
  // If too few members run, the lack of a quorum explains why they are not healthy.
  if (health?.unit !== 'running' || health.healthy || running.length < service.needed) return undefined
  const stop = `systemctl stop ${service.units.join(' ')}`
  const help =
    diagnoseOwnService(service, facts).spare >= 0
      ? `repair ${host} first, or go on with --without ${host}`
      : `check that 'healthy' is right. If ${service.name} really is down, run \`${stop}\` on every member: apply then starts them together`
  return { text: `the member on ${host} ${describeHealth(health)}`, help }
}
