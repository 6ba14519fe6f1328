// Test restore for the services under `services:`.
// Each dump is loaded into a throwaway server on one member, and its rows are counted.
import { disableProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { listLeaders } from '../../diagnosis/customServices.ts'
import { NO_UNDO } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import { withoutStrictness } from '../../plan/strictScript.ts'
import { describeDataPart } from '../../products/backupSets/assessment.ts'
import type { StoredDataPart } from '../../products/backupSets/backupSet.ts'
import { listServicesWithRestoreTrial, nameServiceData } from '../../products/customServices/data.ts'
import type { CustomService, ServiceMember } from '../../products/customServices/declared.ts'
import { healthQuery } from '../../products/customServices/facts.ts'
import { buildServiceRestoreTrialOp } from '../../products/customServices/trial.ts'
import { customServices } from '../catalog/customServices.ts'
import { buildServiceStep } from '../customServices/steps.ts'
import { buildFetchDataOp } from './download.ts'
import type { RestoreSource } from './steps.ts'

export function buildServiceTrial(source: RestoreSource, names: readonly string[]): Product {
  const planService = (service: CustomService, facts: Facts): readonly Step[] => {
    const part = source.data?.find(({ name }) => name === nameServiceData(service))
    if (!part || !names.includes(service.name)) return []
    return buildSteps(service, chooseMemberForRestoreTrial(service, facts), source, part)
  }
  return {
    ...disableProduct(customServices),
    wanted: () => names.length > 0,
    listPlanningQueries: topology => customServices.listPlanningQueries(topology),
    planners: {
      converge({ topology, facts, after }) {
        const steps = listServicesWithRestoreTrial(topology).flatMap(service => planService(service, facts))
        return chainSteps(after, steps)
      },
    },
  }
}

/** Prefers an installed follower: the test needs the service's programs, and its CPU and memory use should not hit the leader. */
function chooseMemberForRestoreTrial(service: CustomService, facts: Facts): ServiceMember {
  const leaders = listLeaders(service, facts)
  const installed = service.members.filter(member => lookUpAnswer(healthQuery(service, member), facts))
  const followers = installed.filter(({ host }) => !leaders.includes(host))
  return (followers.at(-1) ?? installed[0] ?? service.members[0]) as ServiceMember
}

function buildSteps(
  service: CustomService,
  member: ServiceMember,
  source: RestoreSource,
  part: StoredDataPart,
) {
  const { 'data.trial': trial = '', 'data.load': load = '', 'data.count': count = '' } = member.commands
  const scratch = `${source.spool}/service-${service.name}.trial`
  const megabytes = String(Math.ceil(part.bytes / 1024 ** 2))
  const live = service.data?.live ? 'live' : ''
  // If the backup has no row count to compare with, require at least one restored row.
  const expected = part.unit === 'rows' ? String(part.count) : '1'
  const trialArgs = [member.address, trial, String(service.withinSeconds), load, live, count, expected]
  const group = `trial ${part.name}`
  const common = { section: 'Trial', goal: [], undo: NO_UNDO }
  return [
    buildServiceStep(service, member.host, {
      ...common,
      kind: 'service.trial',
      title: `Test-restore ${describeDataPart(part)} next to the live data`,
      notes: [`started by: ${withoutStrictness(trial)}`, `loaded by: ${withoutStrictness(load)}`],
      run: [
        buildServiceRestoreTrialOp('prepare', service, member, scratch, megabytes),
        buildFetchDataOp(source, part, `${scratch}/tmp/dump`),
        buildServiceRestoreTrialOp('try', service, member, scratch, ...trialArgs),
      ],
      within: [group],
      takes: { p50Seconds: 30, p90Seconds: 1800 },
    }),
    buildServiceStep(service, member.host, {
      ...common,
      kind: 'service.discard',
      title: `Remove the test copy of ${part.name}`,
      run: [buildServiceRestoreTrialOp('discard', service, member, scratch)],
      cleanup: { group, part: 'always' },
    }),
  ]
}
