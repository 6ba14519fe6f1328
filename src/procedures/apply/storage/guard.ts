/**
 * Installs a "guard": a systemd unit that keeps a DTR replica from serving while its shared storage folder is not mounted.
 * The open-source registry does not need it, because its own unit makes that check.
 */
import type { Context, StepPlanner } from '../../../compile/product.ts'
import { findShareFolder, shareQuery } from '../../../diagnosis/lostShare.ts'
import { findDtrSettings } from '../../../diagnosis/lostStorage.ts'
import { scriptOp } from '../../../os/scriptCall.ts'
import { stepDefaults } from '../../../os/steps.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { asDtrTopology } from '../../../products/dtr/queries.ts'
import {
  enableGuardScript,
  guardPaths,
  guardScript,
  guardUnit,
  removeGuardScript,
} from '../../../products/storage/share.ts'
import { replicaHosts } from '../../../products/storage/target.ts'
import { draftWorldReadableFile } from '../../../steps/kinds/paths.ts'

const guardStep = {
  ...stepDefaults,
  section: 'Shared storage',
  withinSeconds: 10,
  takes: { p50Seconds: 1, p90Seconds: 5 },
} as const

const removeGuardOp = scriptOp(removeGuardScript, 'runbook-share-unguard', [], 60)

/**
 * If DTR keeps its images in a shared folder, installs the systemd unit that keeps a replica from serving without that folder.
 * Removes the unit when DTR switches to another kind of storage.
 * @param needs the steps that test the shared folder, which must run first
 */
export function planShareGuard({ topology, facts }: Context, needs: readonly StepId[]): readonly Step[] {
  if (!asDtrTopology(topology)) return []
  const folder = findShareFolder(topology)
  if (folder === undefined)
    return usesFolderNow(topology, facts)
      ? replicaHosts(topology).map(host => buildRemoveGuardStep(host, needs))
      : []
  return replicaHosts(topology).map((host): Step => {
    const files = [
      draftWorldReadableFile(guardPaths.script, guardScript, host),
      draftWorldReadableFile(guardPaths.unit, guardUnit, host),
    ]
    return {
      ...guardStep,
      id: `storage.guard@${host}`,
      kind: 'storage.guard',
      title: `Keep DTR on ${host} stopped whenever ${folder} is not mounted`,
      host,
      needs,
      run: [
        ...files.flatMap(({ run }) => run),
        scriptOp(enableGuardScript, 'runbook-share-guard', [folder, topology.name, host], 60),
      ],
      goal: [
        ...files.flatMap(({ goal }) => goal),
        { ...shareQuery(topology, folder, host), is: { isGuarded: true } },
      ],
    }
  })
}

export const removeShareGuard: StepPlanner = ({ topology, after }) =>
  topology.dtr && topology.storage.kind === 'path'
    ? replicaHosts(topology).map(host => buildRemoveGuardStep(host, after))
    : []

/** Removes the guard from those of `hosts` that the playbook no longer lists as replicas. */
export function listRemoveGuardOps(
  topology: Topology,
  facts: Facts,
  hosts: readonly HostName[],
): readonly Op[] {
  if (findShareFolder(topology) === undefined && !usesFolderNow(topology, facts)) return []
  return hosts.filter(host => !replicaHosts(topology).includes(host)).map(on => ({ ...removeGuardOp, on }))
}

function usesFolderNow(topology: Topology, facts: Facts): boolean {
  const dtrTopology = asDtrTopology(topology)
  return dtrTopology !== undefined && findDtrSettings(dtrTopology, facts)?.storage?.['kind'] === 'path'
}

function buildRemoveGuardStep(host: HostName, needs: readonly StepId[]): Step {
  return {
    ...guardStep,
    id: `storage.unguard@${host}`,
    kind: 'storage.unguard',
    title: `Remove the mount check for DTR's shared folder on ${host}`,
    host,
    needs,
    run: [removeGuardOp],
    goal: [{ fact: 'os.file', host, args: { path: guardPaths.script }, is: null }],
  }
}
