import type { Step, StepId } from '../../../plan/step.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { steer } from '../../loadBalancer/steer.ts'
import { trustIsOff } from '../../ucp/trust.ts'
import { maxWaitSeconds, RUN_LIMIT_SECONDS, upgradeCommand } from '../commands.ts'
import { alone, type HopsBeside, lineOf } from '../../hops.ts'
import { linksAreDone } from '../blobLinks.ts'
import { atVersion } from '../hops.ts'
import { askMember, askPing, clusterIsWhole, replicaIsUp, replicaRuns } from '../questions.ts'
import type { Making } from './converge.ts'
import { lastToCome } from './reconfigure.ts'
import { haveImage, lane, readyForBootstrapper, section } from './ready.ts'

/** Timeout for the job that relinks blobs in a large registry. */
const LINK_SECONDS = 6 * 3600

/** Plans one irreversible upgrade step per minor version. Each step can be rerun after a failure. */
export function upgrade(
  context: Making,
  needs: readonly StepId[],
  /** Ids of the replicas that are members when the upgrade starts. */
  present: ReadonlySet<string>,
  part: HopsBeside = alone,
): readonly Step[] {
  const { way, census } = context.intent
  if (way?.kind !== 'hops') return []
  const { dtr } = context.wanted
  const presentDtr = { ...dtr, replicas: dtr.replicas.filter(({ id }) => present.has(id)) }
  const stepContext: Making = { ...context, wanted: { ...context.wanted, dtr: presentDtr } }
  const steps: Step[] = []
  let from = census.version ?? ''
  way.versions.forEach((version, i) => {
    const after = steps.at(-1)
    steps.push(
      hop(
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

function hop(
  context: Making,
  from: string,
  version: string,
  [hopNumber, hopCount]: readonly [number, number],
  needs: readonly StepId[],
): Step {
  const { donor, ucp, wanted } = context
  const dtr = atVersion(wanted.dtr, version)
  const stepContext: Making = { ...context, dtr, run: { ...context.run, dtr } }
  const count = dtr.replicas.length
  const upgradedChecks = dtr.replicas.flatMap(replica =>
    hopNumber === hopCount ? replicaIsUp(stepContext, replica) : replicaRuns(stepContext, replica, version),
  )
  const limitSeconds = (RUN_LIMIT_SECONDS + maxWaitSeconds(dtr)) * count
  const steering = steer(context.topology, context.facts, lastToCome(stepContext), limitSeconds + 600 * count)
  const hops = hopCount === 1 ? '' : ` (hop ${hopNumber} of ${hopCount})`
  return {
    id: `dtr.upgrade@${donor.host}:${version}`,
    kind: 'dtr.upgrade',
    title: `Upgrade the registry from ${from} to ${version} with ${dtr.image}${hops}`,
    section,
    host: donor.host,
    needs,
    requires: [
      ...readyForBootstrapper(stepContext),
      trustIsOff(ucp, context.run.manager, context.facts),
      ...dtr.replicas.map(replica => ({
        ...askMember(stepContext, donor, replica.id),
        is: { ok: true, fresh: true },
      })),
    ],
    // One replica restarts at a time. With fewer than three replicas, every restart interrupts service.
    during: count < 3 ? [] : [{ ...askPing(donor), is: { code: 503, healthy: false, database: false } }],
    run: [
      { await: [clusterIsWhole(stepContext, donor)], withinSeconds: 600 },
      ...(hopNumber > 1 && lineOf(from) === '2.6'
        ? [{ await: [linksAreDone(stepContext, donor)], withinSeconds: LINK_SECONDS }]
        : []),
      haveImage(stepContext),
      ...steering.begin,
      {
        exec: upgradeCommand(stepContext.run, donor),
        timeoutSeconds: limitSeconds,
        failsOn: FATAL_LINE,
      },
      { await: [...upgradedChecks, clusterIsWhole(stepContext, donor)], withinSeconds: 600 * count },
      ...steering.end,
    ],
    goal: upgradedChecks,
    withinSeconds: 600,
    risk: 'irreversible',
    inDoubt: 'repeat',
    lane,
    takes: { p50Seconds: 240 * count, p90Seconds: 900 * count },
  }
}
