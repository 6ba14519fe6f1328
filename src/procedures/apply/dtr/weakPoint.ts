import { type Finding, createFinding } from '../../../findings/finding.ts'
import { checkHolds } from '../../../plan/check.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { FactRef } from '../../../plan/step.ts'
import { buildBalancerHealthChecks } from '../../../products/balancer/health.ts'
import {
  listReplicasCutOffFromUcpBalancer,
  getUcpBalancerAddress,
  isDnsObstacle,
  type Obstacle,
  OBSTACLES,
  routeCaFact,
} from '../../../products/balancer/ucpRoute.ts'
import {
  findDangerToLoginAddress,
  listManagerCaQueries,
  readUcpAddressUsedForDtrLogins,
  willManagersDifferInCa,
} from '../../../products/dtr/loginAddress.ts'
import type { DtrTopology } from '../../../products/dtr/queries.ts'
import { ucpWebCertificateQuery } from '../../../products/ucp/facts.ts'
import { buildCertificateServedCheck } from '../../../products/ucp/customCertificate.ts'

function listCaQueries(dtrTopology: DtrTopology, address: string) {
  return {
    ofManagers: listManagerCaQueries(dtrTopology),
    viaBalancer: dtrTopology.dtr.replicas.map(({ host }) => factQuery(routeCaFact, host, { address })),
  }
}

export function listWeakPointQueries(dtrTopology: DtrTopology): readonly FactRef[] {
  const address = getUcpBalancerAddress(dtrTopology.topology)
  return address === undefined ? [] : Object.values(listCaQueries(dtrTopology, address)).flat()
}

/** True if the UCP behind the load balancer's address has a CA that none of the playbook's managers has. */
export function leadsToOtherUcp(dtrTopology: DtrTopology, address: string, facts: Facts): boolean {
  const { ofManagers, viaBalancer } = listCaQueries(dtrTopology, address)
  const managerCas = ofManagers.map(query => lookUpAnswer(query, facts))
  const isAnyManagerSilent = managerCas.includes(undefined)
  // While the plan replaces UCP's certificates, an unknown CA proves nothing.
  // The load balancer may have sent us to a manager that is about to be removed and still has the old CA.
  if (isAnyManagerSilent || willChangeCertificate(dtrTopology, facts)) return false
  const isCaOfOtherUcp = (pem: string): boolean => !managerCas.some(ca => ca?.pem.trim() === pem)
  return viaBalancer.flatMap(query => lookUpAnswer(query, facts)?.pem ?? []).some(isCaOfOtherUcp)
}

/** True if `apply` gives a running manager another certificate. */
export function willChangeCertificate({ ucp }: Pick<DtrTopology, 'ucp'>, facts: Facts): boolean {
  return ucp.managers.some(host => {
    const served = lookUpAnswer(ucpWebCertificateQuery(ucp, host), facts)
    if (!served) return false
    return ucp.certificates
      ? !checkHolds(buildCertificateServedCheck(ucp, ucp.certificates, host), facts)
      : served.missing.length > 0
  })
}

const HELP_BY_OBSTACLE: { readonly [obstacle in Obstacle]: string } = {
  unresolved: "add the load balancer's name to DNS",
  'hosts-file': "add the load balancer's name to DNS and remove it from /etc/hosts",
  unreachable: 'point the name at the load balancer, and open the port to the replicas',
  unhealthy: "point the name at the load balancer's port for UCP",
  untrusted: 'give UCP a certificate with this name, and let the load balancer pass TLS through',
}

/** Warns if DTR's logins will be fragile after `runbook apply`: they depend on a single manager, or on an unknown address. */
export function checkLoginWeakPoint(dtrTopology: DtrTopology, facts: Facts): readonly Finding[] {
  const { topology, ucp } = dtrTopology
  const address = getUcpBalancerAddress(topology)
  const current = readUcpAddressUsedForDtrLogins(dtrTopology, facts)
  const staysBalanced =
    !!current && current.manager === undefined && findDangerToLoginAddress(dtrTopology, facts) !== 'closes'
  if (staysBalanced && current.at === address) return []
  const path = topology.loadBalancer?.ucp ? ['loadBalancer', 'ucp', 'name'] : ['dtr']
  const cause = findWhyLoginsCannotUseBalancer(dtrTopology, address, facts)
  if (!cause) return []
  if (staysBalanced) {
    const message = `the registry checks logins at ${current.at}, which is not in the playbook: if that address goes away, pushes and private pulls fail`
    const help = address === undefined ? "name it as 'loadBalancer.ucp'" : `${cause.why}: ${cause.help}`
    return [createFinding('RB1126', path, message, help)]
  }
  if (ucp.managers.length < 2) return []
  const manager = current?.manager === undefined ? 'one manager' : `${current.manager} alone`
  const message =
    current === null && address !== undefined
      ? `the registry may check logins with a single manager, so pushes and private pulls may fail while that manager is down: ${cause.why}`
      : `the registry checks logins with ${manager}, and pushes and private pulls fail while that manager is down: ${cause.why}`
  return [createFinding('RB1125', path, message, cause.help)]
}

function findWhyLoginsCannotUseBalancer(
  dtrTopology: DtrTopology,
  address: string | undefined,
  facts: Facts,
): { readonly why: string; readonly help: string } | undefined {
  const { topology } = dtrTopology
  const thenApply = ', then run `runbook apply FILE`'
  if (address === undefined)
    return {
      why: 'the playbook has no load balancer for UCP',
      help: `set 'loadBalancer.ucp' to a name that is in DNS${thenApply}`,
    }
  if (readUcpAddressUsedForDtrLogins(dtrTopology, facts) === null)
    return {
      why: 'DTR does not report which address it uses to reach UCP',
      help: `run the DTR command \`reconfigure --ucp-url https://${address}\` by hand; see runbook explain RB1125`,
    }
  if (leadsToOtherUcp(dtrTopology, address, facts))
    return { why: `${address} leads to another UCP`, help: `point the name at the load balancer${thenApply}` }
  if (willManagersDifferInCa(dtrTopology, facts))
    return {
      why: 'not all managers get their certificates from the same CA',
      help: `set 'ucp.certificates' to a certificate that names all managers${thenApply}`,
    }
  const isBalancerReady = buildBalancerHealthChecks(topology).every(check => checkHolds(check, facts))
  const outlastsPlan = (obstacle: Obstacle): boolean =>
    isDnsObstacle(obstacle) ||
    (isBalancerReady && !(obstacle === 'untrusted' && willChangeCertificate(dtrTopology, facts)))
  const blocked = listReplicasCutOffFromUcpBalancer(topology, facts).filter(({ obstacle }) =>
    outlastsPlan(obstacle),
  )
  const obstacle = blocked[0]?.obstacle
  if (obstacle === undefined) return undefined
  const hosts = blocked.filter(replica => replica.obstacle === obstacle).map(({ host }) => host)
  return {
    why: `on ${hosts.join(', ')}, ${address} ${OBSTACLES[obstacle]}`,
    help: HELP_BY_OBSTACLE[obstacle] + thenApply,
  }
}
