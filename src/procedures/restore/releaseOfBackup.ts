// A new swarm has no releases. Its stacks come from the Compose files, with the versions that fit their data.
import { managesSwarmOf, needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { observeStack } from '../apply/stacks/observation.ts'
import { isSwarmLost } from './volumeTargets.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import type { Facts } from '../../plan/fact.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { filterByName } from '../../products/stacks/compose/spec.ts'
import { findValidStack, readDeclaredStack } from '../../products/stacks/declared.ts'
import { getOwn } from '../../plan/collections.ts'
import { listPreservedVariables } from '../apply/stacks/preservedValues.ts'
import { pinImages } from '../../products/stacks/deployOps.ts'

/** The images of a service's tasks that have outlived the managers. */
interface SurvivingService {
  readonly service: string
  readonly runningImages: readonly string[]
}

/** An image's repository, the last part of that, and its tag and digest. */
const IMAGE = /^((?:.*\/)?([^/:@]+))((?::\w[\w.-]*)?(?:@sha256:[0-9a-f]{64})?)$/

export function isMissingFromNewSwarm(
  topology: Topology,
  facts: Facts,
  backupSet: BackupSet,
  stack: StackSpec,
): boolean {
  if (!needsNewSwarm(topology, facts, backupSet)) return false
  const { manager, releases } = observeStack(topology, facts, stack)
  const hasComeUp = releases?.some(({ outcome }) => outcome === 'done')
  return isSwarmLost(topology, facts) || (managesSwarmOf(facts, manager, backupSet) && hasComeUp === false)
}

/** Gives a stack the tags of its surviving tasks, or else of the set. Only the playbook says where an image is pulled from. */
export function withReleaseOfBackup(
  topology: Topology,
  written: StackSpec,
  { services: backedUp = {}, variables: keptValues = {} }: BackupSet,
  survivors: readonly SurvivingService[],
): StackSpec {
  const kept = filterByName(getOwn(keptValues, written.name) ?? {}, name =>
    listPreservedVariables(written).includes(name),
  )
  const withKept = { ...written, variables: { ...written.variables, ...kept } }
  const stack = findValidStack(topology, withKept) ? withKept : written
  const pins = readDeclaredStack(topology, stack).services.flatMap(({ spec, imageAt }) => {
    const inSet = getOwn(backedUp, spec.Name) ?? ''
    const [running = inSet] = survivors.find(({ service }) => service === spec.Name)?.runningImages ?? []
    const [, repository, name] = IMAGE.exec(spec.TaskTemplate.ContainerSpec.Image) ?? []
    const [, , releasedName, version] = IMAGE.exec(inSet.startsWith(`${running}@`) ? inSet : running) ?? []
    return name !== undefined && name === releasedName ? { ...imageAt, image: `${repository}${version}` } : []
  })
  const files = stack.files.map(({ path, text }) => ({
    path,
    text: pinImages(
      text,
      pins.filter(({ file }) => file === path),
    ),
  }))
  return { ...stack, files }
}
