import { factQuery, lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { type CopySource, createComparisonFact } from '../storage/copy.ts'
import { type DirectStorage, toDirectlyAccessibleStorage } from '../storage/target.ts'
import { registryPaths } from './paths.ts'
import type { MemberState } from './rollout.ts'
import { runningQuery } from './running.ts'
import { FIND_REGISTRY_STORAGE, writeAsUser } from './storageScripts.ts'

const source: CopySource = { product: 'registry', findOld: FIND_REGISTRY_STORAGE }

export const comparisonFact = createComparisonFact('registry.copied', 'target', () => source)

export function getCopySource({ uid }: RegistrySpec): CopySource {
  return { ...source, findOld: `${source.findOld}\n${writeAsUser(uid)}` }
}

/**
 * Returns how a registry host can access the playbook's storage directly, bypassing the registry. Undefined
 * if that is impossible.
 */
export function getNewStorage({ storage }: Topology): DirectStorage | undefined {
  if (storage.kind === 'local') return { kind: 'path', path: registryPaths.data }
  return toDirectlyAccessibleStorage(storage)
}

export function comparisonQuery(target: DirectStorage, host: HostName) {
  return factQuery(comparisonFact, host, { target: { ...target } })
}

export interface StorageChange {
  /** The registry hosts from which to copy images: one host for each old storage that is still in use. */
  readonly sources: readonly MemberState[]
  /** True if a registry host already runs on the new storage. Clients may then have pushed newer images for existing tags. */
  readonly hasSwitched: boolean
}

export function readStorageChange(
  spec: RegistrySpec,
  facts: Facts,
  members: readonly MemberState[],
): StorageChange {
  const usesOldStorage = ({ oldStorage }: MemberState): boolean => oldStorage !== undefined
  const running = members.filter(({ host }) => lookUpAnswer(runningQuery(spec, host), facts))
  // Prefer the hosts whose registry is running, since their storage has the images.
  // A new host may have mounted some other NFS export and never used it.
  const runningOrElseAll = running.length > 0 ? running : members
  const byLocation = Map.groupBy(
    runningOrElseAll.filter(usesOldStorage),
    ({ oldStorage }) => oldStorage ?? '',
  )
  const onePerOldStorage = [...byLocation.values()].flatMap(group => group.slice(0, 1))
  return { sources: onePerOldStorage, hasSwitched: running.some(member => !usesOldStorage(member)) }
}

/** Builds the check that every file in the old storage of `host` also exists in the new storage. */
export function buildNewStorageHasAllImagesCheck(
  target: DirectStorage,
  host: HostName,
  hasSwitched: boolean,
): Check {
  const noTagHasOtherDigest = { moved: 0 }
  return { ...comparisonQuery(target, host), is: { missing: 0, ...(!hasSwitched && noTagHasOtherDigest) } }
}
