// A swarm that a restore has created from scratch has no history of deployments.
// So its stacks are deployed from the Compose files, but with the image versions that match the restored data.
import { managesSwarmOf, needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { observeStack, pickStackManager } from '../apply/stacks/observation.ts'
import { isSwarmLost } from './volumeTargets.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { filterByName } from '../../products/stacks/compose/spec.ts'
import { findValidStack, readDeclaredStack } from '../../products/stacks/declared.ts'
import { getOwn, mapValues } from '../../plan/collections.ts'
import { selectUnkeptVariables } from '../../products/stacks/variables.ts'
import { listPreservedVariables } from '../apply/stacks/preservedValues.ts'
import { pinImages } from '../../products/stacks/deployOps.ts'
import { allServicesQuery } from '../../products/stacks/allServices.ts'
import { isSameImage } from '../../products/stacks/releases.ts'
import { formatCommandLine } from '../apply/stacks/beforeRelease.ts'

/** A service whose tasks still run on workers although all managers are lost, and the images that those tasks run. */
interface SurvivingService {
  readonly service: string
  readonly runningImages: readonly string[]
}

/** Captures an image's repository, the repository's last segment, and the tag with the digest. */
const IMAGE = /^((?:.*\/)?([^/:@]+))((?::\w[\w.-]*)?(?:@sha256:[0-9a-f]{64})?)$/

/** A placeholder tag. Substituted for a variable, it shows which images use that variable. */
const MARKER_TAG = 'runbook-marker'

const getTag = (image = ''): string | undefined => /^[^@]*:(\w[\w.-]*)(?:@|$)/.exec(image)?.[1]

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

/** Finds a still running service whose image tag is set by the given Compose variable, and returns the tag that it runs. */
function findRunningTag(
  topology: Topology,
  stack: StackSpec,
  variable: string,
  survivors: readonly SurvivingService[],
): string | undefined {
  const withMarker = { ...stack, variables: { ...stack.variables, [variable]: MARKER_TAG } }
  const tagged = (findValidStack(topology, withMarker)?.services ?? [])
    .filter(({ spec }) => getTag(spec.TaskTemplate.ContainerSpec.Image) === MARKER_TAG)
    .map(({ spec }) => spec.Name)
  return getTag(survivors.find(({ service }) => tagged.includes(service))?.runningImages[0])
}

/**
 * Returns the stack with the image tags that it ran before the loss.
 * The tags come from surviving tasks if possible, or else from the backup. The repository names always come from the playbook.
 */
export function withReleaseOfBackup(
  topology: Topology,
  written: StackSpec,
  { services: backedUp = {}, variables: keptValues = {}, overridden = {} }: BackupSet,
  survivors: readonly SurvivingService[],
): StackSpec {
  const released = filterByName(getOwn(overridden, written.name) ?? {}, name =>
    Object.hasOwn(selectUnkeptVariables(written), name),
  )
  const kept = filterByName(
    getOwn(keptValues, written.name) ?? {},
    name => listPreservedVariables(written).includes(name) || Object.hasOwn(released, name),
  )
  const current = mapValues(
    kept,
    (value, name) => findRunningTag(topology, written, name, survivors) ?? value,
  )
  // Remember the playbook's value of each overridden variable.
  // That lets the next `runbook apply` recognize and keep the override.
  const ownValues = mapValues(
    filterByName(released, name => Object.hasOwn(current, name)),
    (value, name) => value || (written.variables[name] ?? ''),
  )
  const withKept = {
    ...written,
    variables: { ...written.variables, ...current },
    ownValues: { ...written.ownValues, ...ownValues },
  }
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

export const DUE_AGAIN = 'must run again:'

/**
 * Names the `beforeRelease` commands, such as migrations,
 * that must run again because a service runs a different image than at the time of the backup.
 */
export function describeCommandsDueAfterRestore(
  topology: Topology,
  facts: Facts,
  { services: backedUp }: BackupSet,
  stack: StackSpec,
): readonly string[] {
  const running = lookUpAnswer(allServicesQuery(pickStackManager(topology, facts)), facts) ?? []
  return Object.entries(stack.beforeRelease ?? {}).flatMap(([key, command]) => {
    const service = running.find(({ name }) => name === `${stack.name}_${key}`)
    if (!backedUp || !service || isSameImage(getOwn(backedUp, service.name) ?? '', service.image)) return []
    return `${DUE_AGAIN} \`${formatCommandLine(command)}\` of ${service.name}, which \`runbook repair\` runs`
  })
}
