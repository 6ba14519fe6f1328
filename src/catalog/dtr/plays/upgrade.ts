import type { Step, StepId } from '../../../plan/step.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { steerDtrTraffic } from '../../loadBalancer/steering.ts'
import { contentTrustOffCheck } from '../../ucp/trust.ts'
import { maxWaitSeconds, BOOTSTRAPPER_TIMEOUT_SECONDS, upgradeCommand } from '../commands.ts'
import { noSurroundingHops, type SurroundingHops, minorVersionOf } from '../../hops.ts'
import { blobLinksDoneCheck } from '../blobLinks.ts'
import { withDtrVersion } from '../upgradePath.ts'
import {
  askMember,
  askPing,
  clusterHealthyCheck,
  replicaUpChecks,
  replicaMinVersionChecks,
} from '../questions.ts'
import type { DtrContext } from './converge.ts'
import { hostRestartedLast } from './reconfigure.ts'
import {
  pullImageIfMissing,
  BOOTSTRAPPER_LANE,
  bootstrapperPreconditions,
  DTR_SECTION,
} from './preconditions.ts'

/** Timeout for the job that relinks blobs in a large registry. */
const BLOB_RELINK_TIMEOUT_SECONDS = 6 * 3600

/** Plans one irreversible upgrade step per minor version. Each step can be rerun after a failure. */
export function planDtrUpgrade(
  context: DtrContext,
  needs: readonly StepId[],
  /** Ids of the replicas that are members when the upgrade starts. */
  present: ReadonlySet<string>,
  part: SurroundingHops = noSurroundingHops,
): readonly Step[] {
  const { way, census } = context.intent
  if (way?.kind !== 'hops') return []
  const { dtr } = context.wanted
  const presentDtr = { ...dtr, replicas: dtr.replicas.filter(({ id }) => present.has(id)) }
  const stepContext: DtrContext = { ...context, wanted: { ...context.wanted, dtr: presentDtr } }
  const steps: Step[] = []
  let from = census.version ?? ''
  way.versions.forEach((version, i) => {
    const after = steps.at(-1)
    steps.push(
      upgradeStep(
        stepContext,
        from,
        version,
        [part.before + i + 1, part.before + way.versions.length + part.after],
        after ? [after.id] : needs,
      ),
    )
    from = version
  })
  return steps
}

function upgradeStep(
  context: DtrContext,
  from: string,
  version: string,
  [hopNumber, hopCount]: readonly [number, number],
  needs: readonly StepId[],
): Step {
  const { donor, ucp, wanted } = context
  const dtr = withDtrVersion(wanted.dtr, version)
  const stepContext: DtrContext = { ...context, dtr, run: { ...context.run, dtr } }
  const count = dtr.replicas.length
  const upgradedChecks = dtr.replicas.flatMap(replica =>
    hopNumber === hopCount
      ? replicaUpChecks(stepContext, replica)
      : replicaMinVersionChecks(stepContext, replica, version),
  )
  const limitSeconds = (BOOTSTRAPPER_TIMEOUT_SECONDS + maxWaitSeconds(dtr)) * count
  const steering = steerDtrTraffic(
    context.topology,
    context.facts,
    hostRestartedLast(stepContext),
    limitSeconds + 600 * count,
  )
  const hops = hopCount === 1 ? '' : ` (hop ${hopNumber} of ${hopCount})`
  return {
    id: `dtr.upgrade@${donor.host}:${version}`,
    kind: 'dtr.upgrade',
    title: `Upgrade the registry from ${from} to ${version} with ${dtr.image}${hops}`,
    section: DTR_SECTION,
    host: donor.host,
    needs,
    requires: [
      ...bootstrapperPreconditions(stepContext),
      contentTrustOffCheck(ucp, context.run.manager, context.facts),
      ...dtr.replicas.map(replica => ({
        ...askMember(stepContext, donor, replica.id),
        is: { ok: true, fresh: true },
      })),
    ],
    // One replica restarts at a time. With fewer than three replicas, every restart interrupts service.
    during: count < 3 ? [] : [{ ...askPing(donor), is: { code: 503, healthy: false, database: false } }],
    run: [
      { await: [clusterHealthyCheck(stepContext, donor)], withinSeconds: 600 },
      ...(hopNumber > 1 && minorVersionOf(from) === '2.6'
        ? [{ await: [blobLinksDoneCheck(stepContext, donor)], withinSeconds: BLOB_RELINK_TIMEOUT_SECONDS }]
        : []),
      pullImageIfMissing(stepContext),
      ...steering.begin,
      {
        exec: upgradeCommand(stepContext.run, donor),
        timeoutSeconds: limitSeconds,
        failsOn: FATAL_LINE,
      },
      { await: [...upgradedChecks, clusterHealthyCheck(stepContext, donor)], withinSeconds: 600 * count },
      ...steering.end,
    ],
    goal: upgradedChecks,
    withinSeconds: 600,
    risk: 'irreversible',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 240 * count, p90Seconds: 900 * count },
  }
}
