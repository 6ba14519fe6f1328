import { isAccepted } from '../../../compile/accept.ts'
import type { Context, StepPlanner } from '../../../compile/product.ts'
import { installByFamilyOp } from '../../../os/packages.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { checkHolds } from '../../../plan/check.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Check, HostName, Step } from '../../../plan/step.ts'
import {
  storageMarkersQuery,
  buildHostSeesMarkerFilesCheck,
  storageToolsQuery,
} from '../../../products/storage/facts.ts'
import { markerText } from '../../../products/storage/markers.ts'
import {
  toDirectlyAccessibleStorage,
  replicaHosts,
  type DirectStorage,
  writeMarkerFileCommand,
} from '../../../products/storage/target.ts'
import { planShareGuard } from './guard.ts'

const section = 'Shared storage'

export const convergeStorage: StepPlanner = context => {
  const tests = planStorageTest(context)
  const proofs = tests.filter(({ kind }) => kind === 'storage.prove').map(({ id }) => id)
  return [...tests, ...planShareGuard(context, proofs.length > 0 ? proofs : context.after)]
}

/**
 * Plans a test that all registry hosts share one storage. Each host writes a marker file, and must then see all the marker files.
 * If runbook cannot access the storage directly, a test push checks it later.
 */
const planStorageTest: StepPlanner = context => {
  const { topology } = context
  const target = toDirectlyAccessibleStorage(topology.storage)
  const hosts = replicaHosts(topology)
  if (!target || hosts.length === 0 || !canTestStorage(context, target)) return []
  const clients = target.kind === 'nfs' ? hosts.map(host => installNfsClientStep(context, host)) : []
  const needs = clients.length > 0 ? clients.map(step => step.id) : context.after
  const marks = hosts.map(host => writeMarkerStep(context, target, host, needs))
  const markIds = marks.map(step => step.id)
  return [...clients, ...marks, ...hosts.map(host => verifyMarkersStep(context, target, host, markIds))]
}

/** False if the storage is S3 and a host's curl is known to be too old to sign requests. */
export function canTestStorage(
  { topology, facts }: Pick<Context, 'topology' | 'facts'>,
  target: DirectStorage,
): boolean {
  if (target.kind !== 's3') return true
  return !replicaHosts(topology).some(host => {
    const tools = lookUpAnswer(storageToolsQuery(host), facts)
    const isCurlTooOldForS3 = tools?.curl && !tools.sigv4
    return isCurlTooOldForS3
  })
}

export function installNfsClientStep(context: Context, host: HostName): Step {
  return {
    ...stepDefaults,
    id: `storage.client@${host}`,
    kind: 'storage.client',
    title: `Install an NFS client on ${host}`,
    section,
    host,
    needs: context.after,
    run: [installByFamilyOp({ debian: ['nfs-common'], redHat: ['nfs-utils'], suse: ['nfs-client'] }, 600)],
    goal: [{ ...storageToolsQuery(host), is: { nfs: true } }],
    withinSeconds: 10,
    takes: { p50Seconds: 15, p90Seconds: 90 },
  }
}

function writeMarkerStep(
  context: Context,
  target: DirectStorage,
  host: HostName,
  needs: readonly string[],
): Step {
  const { name, registry } = context.topology
  const isShared = isAccepted(context.topology, 'RB0872')
  return {
    ...stepDefaults,
    id: `storage.mark@${host}`,
    kind: 'storage.mark',
    title: `Write a test file to the shared storage on ${host}`,
    section,
    host,
    needs,
    requires: buildSharedFolderIsMountedChecks(context, target, host),
    run: [{ exec: writeMarkerFileCommand(target, name, host, isShared, registry?.uid), timeoutSeconds: 60 }],
    goal: [
      {
        ...storageMarkersQuery(context.topology, target, host),
        is: { marks: { [host]: markerText(name, host) } },
      },
    ],
    withinSeconds: 30,
    takes: { p50Seconds: 2, p90Seconds: 10 },
  }
}

/**
 * Checks that a new registry host has really mounted the shared folder, by looking for another host's marker file there.
 * Without the mount, pushed images would go to the local disk, where a later mount would hide them.
 * The host's own marker file, which lets its registry start, is written only after this check.
 */
function buildSharedFolderIsMountedChecks(
  { topology, facts }: Context,
  target: DirectStorage,
  host: HostName,
): readonly Check[] {
  if (target.kind !== 'path') return []
  const buildSeesMarkerCheck = (reader: HostName, writer: HostName): Check =>
    buildHostSeesMarkerFilesCheck(topology, target, reader, [writer])
  const seesOwnMarker = (member: HostName) => checkHolds(buildSeesMarkerCheck(member, member), facts)
  const hostsKnownToHaveMount = replicaHosts(topology).filter(seesOwnMarker)
  const [referenceHost] = hostsKnownToHaveMount
  const isFolderNew = referenceHost === undefined
  if (isFolderNew || hostsKnownToHaveMount.includes(host)) return []
  return [buildSeesMarkerCheck(host, referenceHost)]
}

function verifyMarkersStep(
  context: Context,
  target: DirectStorage,
  host: HostName,
  needs: readonly string[],
): Step {
  const goal = [buildHostSeesMarkerFilesCheck(context.topology, target, host, replicaHosts(context.topology))]
  return {
    ...stepDefaults,
    id: `storage.prove@${host}`,
    kind: 'storage.prove',
    title: `Check that ${host} sees the same storage as all replicas`,
    section,
    host,
    needs,
    // An NFS client may cache a directory listing for up to a minute.
    run: [{ await: goal, withinSeconds: 90 }],
    goal,
    withinSeconds: 10,
    takes: { p50Seconds: 2, p90Seconds: 60 },
  }
}
