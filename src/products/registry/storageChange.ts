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

/** Returns the playbook's storage as a member reaches it without the registry. Undefined if it cannot. */
export function getNewStorage({ storage }: Topology): DirectStorage | undefined {
  if (storage.kind === 'local') return { kind: 'path', path: registryPaths.data }
  return toDirectlyAccessibleStorage(storage)
}

export function comparisonQuery(target: DirectStorage, host: HostName) {
  return factQuery(comparisonFact, host, { target: { ...target } })
}

export interface StorageChange {
  /** One member for each storage that the playbook no longer names. */
  readonly sources: readonly MemberState[]
  /** True if a member runs on the new storage already, so that clients may have moved tags there. */
  readonly hasSwitched: boolean
}

export function readStorageChange(
  spec: RegistrySpec,
  facts: Facts,
  members: readonly MemberState[],
): StorageChange {
  const usesOldStorage = ({ oldStorage }: MemberState): boolean => oldStorage !== undefined
  const running = members.filter(({ host }) => lookUpAnswer(runningQuery(spec, host), facts))
  // A new member may have mounted another export and never started. The running members know where the images are.
  const runningOrElseAll = running.length > 0 ? running : members
  const byLocation = Map.groupBy(
    runningOrElseAll.filter(usesOldStorage),
    ({ oldStorage }) => oldStorage ?? '',
  )
  const onePerOldStorage = [...byLocation.values()].flatMap(group => group.slice(0, 1))
  return { sources: onePerOldStorage, hasSwitched: running.some(member => !usesOldStorage(member)) }
}

/** Builds the check that the new storage has all that `host` has in the old one. */
export function buildNewStorageHasAllImagesCheck(
  target: DirectStorage,
  host: HostName,
  hasSwitched: boolean,
): Check {
  const noTagHasOtherDigest = { moved: 0 }
  return { ...comparisonQuery(target, host), is: { missing: 0, ...(!hasSwitched && noTagHasOtherDigest) } }
}
