import { chainSteps } from '../../../plan/dependencies.ts'
import type { Step, StepId } from '../../../plan/step.ts'
import { steerDtrTraffic } from '../../../products/balancer/steering.ts'
import { FATAL_LINE } from '../../../products/docker/api.ts'
import { buildMetadataMigrationDoneCheck } from '../../../products/dtr/blobLinks.ts'
import {
  parseMaxWaitSeconds,
  BOOTSTRAPPER_TIMEOUT_SECONDS,
  buildUpgradeCommand,
} from '../../../products/dtr/commands.ts'
import {
  dtrMemberQuery,
  dtrPingQuery,
  buildClusterHealthyCheck,
  buildReplicaUpChecks,
  buildReplicaMinVersionChecks,
} from '../../../products/dtr/queries.ts'
import { withDtrVersion } from '../../../products/dtr/upgradePath.ts'
import { noSurroundingHops, type SurroundingHops, minorVersionOf } from '../../../products/hops.ts'
import { buildContentTrustOffCheck } from '../../../products/ucp/trust.ts'
import type { DtrContext } from './context.ts'
import {
  buildPullInstallerImageOp,
  BOOTSTRAPPER_LANE,
  listInstallerPreconditions,
  DTR_SECTION,
} from './preconditions.ts'
import { guessHostRestartedLast } from './reconfigure.ts'

/** Timeout for the metadata migration that a large DTR runs after an upgrade to 2.6. */
const BLOB_RELINK_TIMEOUT_SECONDS = 6 * 3600

/** Plans one irreversible DTR upgrade step per minor version. Each step can be rerun after a failure. */
export function planDtrUpgrade(
  context: DtrContext,
  needs: readonly StepId[],
  memberIds: ReadonlySet<string>,
  otherHops: SurroundingHops = noSurroundingHops,
): readonly Step[] {
  const { upgradePath, membership } = context.changes
  if (upgradePath?.kind !== 'hops') return []
  const { dtr } = context.requested
  const currentDtr = { ...dtr, replicas: dtr.replicas.filter(({ id }) => memberIds.has(id)) }
  const stepContext: DtrContext = { ...context, requested: { ...context.requested, dtr: currentDtr } }
  const { versions } = upgradePath
  const hopCount = otherHops.before + versions.length + otherHops.after
  const steps = versions.map((version, i) => {
    const from = versions[i - 1] ?? membership.version ?? ''
    return buildUpgradeStep(stepContext, from, version, otherHops.before + i + 1, hopCount)
  })
  return chainSteps(needs, steps)
}

function buildUpgradeStep(
  context: DtrContext,
  from: string,
  version: string,
  hopNumber: number,
  hopCount: number,
): Step {
  const { contactReplica, ucp, requested } = context
  const dtr = withDtrVersion(requested.dtr, version)
  const stepContext: DtrContext = { ...context, dtr, installer: { ...context.installer, dtr } }
  const count = dtr.replicas.length
  const upgradedChecks = dtr.replicas.flatMap(replica =>
    hopNumber === hopCount
      ? buildReplicaUpChecks(stepContext, replica)
      : buildReplicaMinVersionChecks(stepContext, replica, version),
  )
  const timeoutSeconds = (BOOTSTRAPPER_TIMEOUT_SECONDS + parseMaxWaitSeconds(dtr)) * count
  const trafficShift = steerDtrTraffic(
    context.topology,
    context.facts,
    guessHostRestartedLast(stepContext),
    timeoutSeconds + 600 * count,
  )
  const followsUpgradeTo26 = hopNumber > 1 && minorVersionOf(from) === '2.6'
  const metadataMigrated = buildMetadataMigrationDoneCheck(stepContext, contactReplica)
  const hopSuffix = hopCount === 1 ? '' : ` (hop ${hopNumber} of ${hopCount})`
  return {
    id: `dtr.upgrade@${contactReplica.host}:${version}`,
    kind: 'dtr.upgrade',
    title: `Upgrade the registry from ${from} to ${version} with ${dtr.image}${hopSuffix}`,
    section: DTR_SECTION,
    host: contactReplica.host,
    needs: [],
    requires: [
      ...listInstallerPreconditions(stepContext),
      buildContentTrustOffCheck(ucp, context.installer.manager, context.facts),
      ...dtr.replicas.map(replica => ({
        ...dtrMemberQuery(stepContext, contactReplica, replica.id),
        is: { ok: true, fresh: true },
      })),
    ],
    // Tell the planner that the upgrade takes one DTR replica down at a time, so it can verify that the rest keep a quorum.
    // With fewer than three replicas the quorum is always lost, so leave this out; the planner would reject the upgrade.
    during:
      count < 3
        ? []
        : [{ ...dtrPingQuery(contactReplica), is: { code: 503, healthy: false, database: false } }],
    run: [
      { await: [buildClusterHealthyCheck(stepContext, contactReplica)], withinSeconds: 600 },
      ...(followsUpgradeTo26
        ? [{ await: [metadataMigrated], withinSeconds: BLOB_RELINK_TIMEOUT_SECONDS }]
        : []),
      buildPullInstallerImageOp(stepContext),
      ...trafficShift.begin,
      {
        exec: buildUpgradeCommand(stepContext.installer, contactReplica),
        timeoutSeconds,
        failsOn: FATAL_LINE,
      },
      {
        await: [...upgradedChecks, buildClusterHealthyCheck(stepContext, contactReplica)],
        withinSeconds: 600 * count,
      },
      ...trafficShift.end,
    ],
    goal: upgradedChecks,
    withinSeconds: 600,
    risk: 'irreversible',
    inDoubt: 'repeat',
    lane: BOOTSTRAPPER_LANE,
    takes: { p50Seconds: 240 * count, p90Seconds: 900 * count },
  }
}
