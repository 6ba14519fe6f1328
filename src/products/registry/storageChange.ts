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
  /** For each old storage from which images must be copied, one registry host that still uses that storage. */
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
  // Prefer the hosts with a running registry, since their storage is the one with the images. A new host may have mounted a
  // different NFS export without ever starting the registry.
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
