import { isAccepted } from '../../compile/accept.ts'
import { findExpectedClusterId, explainMissingServiceData } from '../../diagnosis/customServices.ts'
import {
  adviseOnSplitOrReplacedCluster,
  compareClusters,
  explainDisagreement,
} from '../../diagnosis/serviceIdentity.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { NOT_ONE_CLUSTER } from '../../findings/customServices.ts'
import { NO_UNDO } from '../../os/steps.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { hasCommand, type CustomService, type ServiceMember } from '../../products/customServices/declared.ts'
import { buildHealthyCheck } from '../../products/customServices/facts.ts'
import {
  buildRecordClusterIdOp,
  identityQuery,
  listHasIdChecks,
  readIdAtRunTime,
} from '../../products/customServices/identity.ts'
import { buildServiceStep } from './steps.ts'

/**
 * Plans recording the cluster id on a member. If the id is unknown at planning time, it is read from the first healthy member.
 */
export function planRecordingClusterId(
  service: CustomService,
  member: ServiceMember,
  facts: Facts,
): readonly Step[] {
  if (!hasCommand(service, 'identity')) return []
  const id = findExpectedClusterId(service, facts)
  const healthy = service.members.find(peer => checkHolds(buildHealthyCheck(service, peer), facts))
  const referenceMember = healthy ?? service.members[0] ?? member
  // Wait for the cluster id to appear, because a member can be healthy before it has replicated the data that contains the id.
  const awaited = new Set(id === undefined ? [referenceMember, member] : [member])
  const hasId = [...awaited].flatMap(one => listHasIdChecks(service, one))
  const recordId = buildRecordClusterIdOp(service, member, id ?? readIdAtRunTime(service, referenceMember))
  const step = buildServiceStep(service, member.host, {
    kind: 'service.note',
    title: `Record the cluster id of ${service.name} on ${member.host}`,
    run: [{ await: hasId, withinSeconds: service.withinSeconds }, recordId],
    goal: [{ ...identityQuery(service, member), is: { isNoted: true, ...(id !== undefined && { id }) } }],
    undo: NO_UNDO,
  })
  return [step]
}

export function checkAgreement(topology: Topology, service: CustomService, facts: Facts): readonly Finding[] {
  const agreement = compareClusters(service, facts)
  const disagreement = explainDisagreement(agreement)
  const isLossAccepted =
    isAccepted(topology, 'RB1427') && explainMissingServiceData(service, facts) !== undefined
  if (disagreement === undefined || isLossAccepted) return []
  const help = adviseOnSplitOrReplacedCluster(service, agreement)
  return [createFinding(NOT_ONE_CLUSTER, service.path, `${service.name} ${disagreement}`, help)]
}
