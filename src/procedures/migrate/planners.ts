import type { Context, StepPlanner } from '../../compile/product.ts'
import { NO_UNDO, stepDefaults } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { ImageCopy, Step, StepId, Value } from '../../plan/step.ts'
import type { RegistrySpec, ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { planCutover } from '../../products/balancer/cutover.ts'
import {
  dtrPingQuery,
  chooseContactReplica,
  type DtrTopology,
  asDtrTopology,
} from '../../products/dtr/queries.ts'
import { queryImagesUsedBySwarmServices } from '../../products/dtr/serviceImages.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import type { Selection } from '../../products/repositoryNames.ts'
import { buildFileContentCheck } from '../../steps/kinds/paths.ts'
import { buildReadOnlyModeStep } from '../apply/dtr/readOnly.ts'
import {
  listMembersInClosingOrder,
  refusePushesStep,
  buildReenablePushesSteps,
} from '../apply/registry/collect.ts'
import { withDtrFrontendServers } from './activeBackend.ts'
import {
  TEST_IMAGE_REPOSITORY,
  buildDtrEndpoint,
  buildRegistryEndpoint,
  mapRegistryHostsToEndpoints,
} from './registries.ts'

export const SECTIONS = {
  images: 'Images',
  closed: 'Read-only moment',
  cutover: 'Cutover',
  afterwards: 'Afterwards',
} as const
/** Timeout of a migration's first image copy, during which clients can still push. */
const FIRST_COPY_TIMEOUT_SECONDS = 48 * 3600
/** Timeout of a migration's final image copy, during which pushes are blocked. */
const FINAL_COPY_TIMEOUT_SECONDS = 3600

/** The options of a migration. The plan is based on DTR's playbook, extended by the hosts of the new registry. */
export interface Migration extends Omit<Selection, 'map' | 'reverse'> {
  /** Whether to only copy images ('copy'), to also switch clients to the new registry ('cutover'), or to return to DTR ('back'). */
  readonly way: 'copy' | 'cutover' | 'back'
  /** The playbook of the new registry. Its file paths are made relative to DTR's playbook. */
  readonly registryTopology: Topology
  readonly spec: RegistrySpec
  /** Untagged images to copy too, such as 'team/app@sha256:…'. */
  readonly also: readonly string[]
}

/**
 * Moves clients from DTR to the open-source registry, or back: copies the images, makes the source read-only, copies the
 * remaining images, switches the load balancer, and makes the source writable again.
 */
export function createMigrationPlanner(migration: Migration): StepPlanner {
  return context => {
    const dtrTopology = asDtrTopology(context.topology)
    if (!dtrTopology || migration.way === 'copy') return []
    return migration.way === 'cutover'
      ? buildCutoverSteps(context, dtrTopology, migration)
      : buildSwitchBackSteps(context, dtrTopology, migration)
  }
}

function buildCutoverSteps(
  context: Context,
  dtrTopology: DtrTopology,
  { way, registryTopology, spec, also, ...selection }: Migration,
): readonly Step[] {
  const replica = chooseContactReplica(dtrTopology, context.facts)
  const transfer = {
    copy: buildDtrEndpoint(dtrTopology, replica),
    into: buildRegistryEndpoint(registryTopology, spec),
    also: withImagesInUse(also, dtrTopology, context.facts),
    ...selection,
  }
  const first = buildCopyImagesStep(replica.host, transfer, context.after)
  const trusted = buildTrustRegistrySteps(context, dtrTopology, spec.certificates?.ca)
  const { before, then } = planCutover(
    { ...context, after: [first.id] },
    {
      from: withDtrFrontendServers(context.topology),
      to: withDtrFrontendServers(context.topology, mapRegistryHostsToEndpoints(registryTopology, spec)),
      requires: spec.hosts.map(host => ({
        ...registryMemberQuery(spec, host),
        is: { serves: true, readOnly: false },
      })),
    },
  )
  const closed = buildDtrReadOnlyStep(dtrTopology, replica, listLeafStepIds([first, ...trusted, ...before]))
  const last = buildCopyImagesStep(replica.host, { ...transfer, last: true }, [closed.id])
  const switched = withSection(SECTIONS.cutover, then([last.id]))
  const opened = {
    ...buildReadOnlyModeStep(dtrTopology, replica, false, listLeafStepIds([last, ...switched])),
    title: 'Turn off read-only mode in DTR, now that its clients have moved',
    section: SECTIONS.afterwards,
    takes: { p50Seconds: 2, p90Seconds: 30 },
  }
  return [first, ...trusted, ...before, closed, last, ...switched, opened]
}

export function buildDtrReadOnlyStep(
  dtrTopology: DtrTopology,
  replica: ReplicaSpec,
  needs: readonly StepId[],
): Step {
  return {
    ...buildReadOnlyModeStep(dtrTopology, replica, true, needs),
    title: 'Make DTR read-only',
    section: SECTIONS.closed,
    risk: 'interrupts',
    takes: { p50Seconds: 2, p90Seconds: 30 },
  }
}

/** Builds steps that make all Docker hosts trust the new registry's CA, before that registry takes over DTR's host name. */
export function buildTrustRegistrySteps(
  context: Context,
  { topology, dtr }: DtrTopology,
  ca: Value | undefined,
): readonly Step[] {
  if (ca === undefined) return []
  if (typeof ca === 'object' && 'sha256' in ca && ca.sha256 === dtr.certificates?.ca.sha256) return []
  const name = new URL(dtr.externalUrl).host
  const folder = `/etc/docker/certs.d/${name}`
  const place = { path: `${folder}/open-registry.crt`, mode: '0644' }
  return topology.docker.hosts.map(host => ({
    ...stepDefaults,
    id: `registry.trust@${host}`,
    kind: 'registry.trust',
    title: `Make ${host} trust the new registry as ${name}`,
    section: SECTIONS.images,
    host,
    needs: context.after,
    run: [
      { exec: { argv: ['install', '-d', '-m', '0755', folder] }, timeoutSeconds: 30 },
      { write: place.path, content: ca, mode: place.mode },
    ],
    goal: [buildFileContentCheck(place, ca, host)],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 5 },
    undo: NO_UNDO,
  }))
}

function buildSwitchBackSteps(
  context: Context,
  dtrTopology: DtrTopology,
  { way, registryTopology, spec, also, ...selection }: Migration,
): readonly Step[] {
  const replica = chooseContactReplica(dtrTopology, context.facts)
  const registryContext = { ...context, topology: registryTopology }
  const transfer = {
    copy: buildRegistryEndpoint(registryTopology, spec),
    into: buildDtrEndpoint(dtrTopology, replica),
    also: withImagesInUse(also, dtrTopology, context.facts),
    ...selection,
    except: [...selection.except, TEST_IMAGE_REPOSITORY],
    reverse: true as const,
  }
  const first = buildCopyImagesStep(replica.host, transfer, context.after)
  const { before, then } = planCutover(
    { ...context, after: [first.id] },
    {
      from: withDtrFrontendServers(context.topology, mapRegistryHostsToEndpoints(registryTopology, spec)),
      to: withDtrFrontendServers(context.topology),
      requires: dtrTopology.dtr.replicas.map(replica => ({ ...dtrPingQuery(replica), is: { code: 200 } })),
    },
  )
  const refusals = listMembersInClosingOrder(registryContext, spec).map(({ host }) =>
    refusePushesStep(registryContext, spec, host),
  )
  const closed = chainSteps(listLeafStepIds([first, ...before]), withSection(SECTIONS.closed, refusals))
  const last = buildCopyImagesStep(replica.host, { ...transfer, last: true }, listLeafStepIds(closed))
  const switched = withSection(SECTIONS.cutover, then([last.id]))
  const opened = buildReenablePushesSteps(registryContext, spec, listLeafStepIds([last, ...switched]))
  return [first, ...before, ...closed, last, ...switched, ...withSection(SECTIONS.afterwards, opened)]
}

function withSection(section: string, steps: readonly Step[]): readonly Step[] {
  return steps.map(step => ({ ...step, section }))
}

/**
 * Adds the untagged images that swarm services use to the list of images to copy. Adds nothing if the services could not be read.
 */
function withImagesInUse(
  images: readonly string[],
  dtrTopology: DtrTopology,
  facts: Facts,
): readonly string[] {
  const used = lookUpAnswer(queryImagesUsedBySwarmServices(dtrTopology), facts) ?? []
  return [...new Set([...images, ...used])].sort()
}

export function buildCopyImagesStep(
  host: string,
  transfer: Omit<ImageCopy, 'timeoutSeconds'>,
  needs: readonly StepId[],
): Step {
  const names = `${new URL(transfer.copy.url).host} to ${new URL(transfer.into.url).host}`
  const isLast = transfer.last === true
  const lastOrFirst = isLast ? 'last' : 'first'
  const round = transfer.quietSeconds === undefined ? lastOrFirst : 'rest'
  const { section, title } = {
    first: { section: SECTIONS.images, title: `Copy the missing images from ${names}` },
    last: { section: SECTIONS.closed, title: `Copy the last images from ${names}, and compare every digest` },
    rest: {
      section: SECTIONS.afterwards,
      title: `Copy images from ${names} until clients stop pushing to the old registry`,
    },
  }[round]
  return {
    ...stepDefaults,
    id: `registry.copy@${host}:${round}`,
    kind: 'registry.copy',
    title,
    section,
    host,
    needs,
    run: [{ ...transfer, timeoutSeconds: isLast ? FINAL_COPY_TIMEOUT_SECONDS : FIRST_COPY_TIMEOUT_SECONDS }],
    // This step has no "already done" checks and always runs, because only the copy itself can tell whether images are missing.
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: isLast ? { p50Seconds: 10, p90Seconds: 120 } : { p50Seconds: 30, p90Seconds: 3600 },
    undo: NO_UNDO,
  }
}

export function listLeafStepIds(steps: readonly Step[]): readonly StepId[] {
  return steps.filter(({ id }) => !steps.some(({ needs }) => needs.includes(id))).map(({ id }) => id)
}
