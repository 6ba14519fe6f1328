import { findAgreedRecord } from '../../diagnosis/record.ts'
import { findReplacedMembers } from '../../diagnosis/replacedMembers.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { getRecordOfLastApplyByHost } from './checkRecord.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'
import { getEffects, isRemoval } from '../../products/stepEffects.ts'

/**
 * Warns that managers or DTR replicas must not come back after a recovery has dropped them from the cluster.
 * This covers machines that are no longer in the playbook, which the recovery procedure does not know about.
 */
export function warnOfReplacedMembers(playbook: ValidPlaybook, observation: Observation): readonly Finding[] {
  const { plan, facts } = observation
  const record = findAgreedRecord(getRecordOfLastApplyByHost(playbook, observation))
  const { managers, replicas } = findReplacedMembers({ topology: playbook.topology, facts, lost: [], record })
  const rebuiltRoles = plan.steps.filter(step => !isRemoval(step)).map(step => getEffects(step).givesUp)
  const dropped = [
    ...(rebuiltRoles.includes('manager') ? managers : []),
    ...(rebuiltRoles.includes('dtr') ? replicas : []),
  ]
  if (dropped.length === 0) return []
  const message = `${dropped.join(', ')} must not come back with the old state, which could form a second cluster`
  const help = 'keep Docker stopped on each such host'
  return [createFinding('RB0865', ['hosts'], message, help)]
}
