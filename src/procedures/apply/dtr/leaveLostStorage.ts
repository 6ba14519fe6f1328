// Switches DTR from a storage that has failed to a new storage.
// No replica can be healthy until the switch is done, so the steps before the switch do not wait for healthy replicas.
import { type ObservedMember, readDtrMembership } from '../../../diagnosis/dtrMembers.ts'
import { findDtrSettings, SWITCH_BEGUN } from '../../../diagnosis/lostStorage.ts'
import { execOp } from '../../../os/steps.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import {
  buildOpToMarkHandlersPending,
  buildOpToClearPendingHandler,
  markerAbsentCheck,
} from '../../../plan/markers.ts'
import type { Step, Op } from '../../../plan/step.ts'
import { buildRemoveHelperStep } from './clear.ts'
import { type DtrContext, hasId, createDtrContext } from './context.ts'
import { storageSwitchCommands, buildObjectStoreSwitchOp } from './migrate.ts'
import { buildPullInstallerImageOp } from './preconditions.ts'
import { buildSetReadOnlyCommand } from './readOnly.ts'
import { reconfigureStepDefaults, buildReconfigureOp, buildWaitForHealthyReplicasOp } from './reconfigure.ts'
import { buildRemoveReplicasStep } from './remove.ts'
import { nameStorage } from '../../../products/backupSets/backupSet.ts'
import {
  type DtrTopology,
  dtrHelperContainerQuery,
  getReplicaRunState,
  dtrSettingsQuery,
} from '../../../products/dtr/queries.ts'
import { startScript } from '../../../products/dtr/scripts.ts'
import { buildStorageLocationSettings } from '../../../products/dtr/storageLocation.ts'

/**
 * Starting a whole replica fails if some of its containers mount the lost storage. In that case, start just the database
 * container. That is enough for DTR's `reconfigure` command, which recreates the other containers.
 */
const START_WHAT_CAN = `${startScript} || docker start "dtr-rethinkdb-$1"`

/**
 * Creates the planning context for the storage switch.
 * Replicas whose containers are missing or whose host is unreachable cannot be switched, so they are left out.
 */
export function createSwitchContext(dtrTopology: DtrTopology, facts: Facts): DtrContext {
  const { members, reportingReplica } = readDtrMembership(dtrTopology, facts)
  const intact = members.filter(({ state }) => state !== 'ghost' && state !== 'half')
  const replicas = dtrTopology.dtr.replicas.filter(({ id }) => hasId(intact, id))
  if (replicas.length === 0) return createDtrContext(dtrTopology, facts)
  return createDtrContext({ ...dtrTopology, dtr: { ...dtrTopology.dtr, replicas } }, facts, reportingReplica)
}

/**
 * Plans DTR's switch to the new storage.
 * DTR's `reconfigure` command visits every replica, so the plan first starts the stopped replicas and removes the lost replicas.
 */
export function planLeavingLostStorage(context: DtrContext): readonly Step[] {
  const { dtr, facts, changes } = context
  const withHelper = dtr.replicas.filter(
    replica => lookUpAnswer(dtrHelperContainerQuery(replica), facts)?.left,
  )
  const lost = changes.membership.members.filter(
    ({ id, state }) =>
      !hasId(dtr.replicas, id) && (state === 'half' || !hasId(changes.membership.installed, id)),
  )
  return [
    ...withHelper.map(replica => buildRemoveHelperStep(replica, [])),
    ...(lost.length > 0 ? [buildRemoveLostReplicasStep(context, lost)] : []),
    buildSwitchStep(context),
  ]
}

function buildRemoveLostReplicasStep(context: DtrContext, lost: readonly ObservedMember[]): Step {
  const step = buildRemoveReplicasStep(context, lost, [], [])
  return { ...step, run: [...buildStartStoppedReplicasOps(context), ...step.run] }
}

function buildStartStoppedReplicasOps({ dtr, facts }: DtrContext): readonly Op[] {
  return dtr.replicas
    .filter(replica => getReplicaRunState(replica, facts) !== 'running')
    .map(({ id, host }) => execOp(['sh', '-c', START_WHAT_CAN, 'runbook-dtr-start', id], 300, host))
}

function buildSwitchStep(context: DtrContext): Step {
  const {
    topology: { storage },
    dtr,
    ucp,
    contactReplica,
    facts,
  } = context
  const hosts = dtr.replicas.map(({ host }) => host)
  const setReadOnly = (isReadOnly: boolean): Op => ({
    exec: buildSetReadOnlyCommand(ucp, contactReplica, isReadOnly),
    timeoutSeconds: 180,
  })
  const commands = storageSwitchCommands(context, storage, findDtrSettings(context, facts)?.storage)
  const objectStoreOp = buildObjectStoreSwitchOp(context)
  return {
    ...reconfigureStepDefaults(context, []),
    id: `storage.leave@${contactReplica.host}`,
    kind: 'storage.leave',
    title: `Switch DTR to ${nameStorage(storage)}, and keep its tags`,
    run: [
      buildPullInstallerImageOp(context),
      ...buildStartStoppedReplicasOps(context),
      ...hosts.map(on => ({ ...buildOpToMarkHandlersPending('restore', [SWITCH_BEGUN]), on })),
      setReadOnly(true),
      ...(objectStoreOp ? [objectStoreOp] : commands.map(command => buildReconfigureOp(context, command))),
      buildWaitForHealthyReplicasOp(context),
      setReadOnly(false),
      ...hosts.map(host => buildOpToClearPendingHandler(host, SWITCH_BEGUN)),
    ],
    goal: [
      {
        ...dtrSettingsQuery(context, contactReplica),
        is: { storage: buildStorageLocationSettings(storage), readOnly: false },
      },
      ...hosts.map(host => markerAbsentCheck(host, SWITCH_BEGUN)),
    ],
    withinSeconds: 60,
    risk: 'irreversible',
  }
}
