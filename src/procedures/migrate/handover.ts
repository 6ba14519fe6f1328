import type { Context } from '../../compile/product.ts'
import type { Finding } from '../../findings/finding.ts'
import { stepDefaults } from '../../os/steps.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, ImageRegistry, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type CutoverSteps, planCutover } from '../../products/balancer/cutover.ts'
import { dtrPingQuery, chooseContactReplica, type DtrTopology } from '../../products/dtr/queries.ts'
import { queryImagesUsedBySwarmServices } from '../../products/dtr/serviceImages.ts'
import type { Selection } from '../../products/repositoryNames.ts'
import { buildReadOnlyModeStep } from '../apply/dtr/readOnly.ts'
import { withDtrFrontendServers } from './activeBackend.ts'
import {
  registryBehindDtrNameQuery,
  cutoverMarkerQuery,
  formatCutoverMarker,
  type CutoverMarker,
  CUTOVER_MARKER_PATH,
} from './facts.ts'
import {
  buildDtrReadOnlyStep,
  buildCopyImagesStep,
  listLeafStepIds,
  SECTIONS,
  buildTrustRegistrySteps,
} from './planners.ts'
import { buildDtrEndpoint, TEST_IMAGE_REPOSITORY } from './registries.ts'

/** Time that the operator has to point DNS or the load balancer at the other registry. */
const DNS_CHANGE_TIMEOUT_SECONDS = 3600

/** A migration from DTR to another registry. Afterwards, DTR is left read-only, because some clients may still reach it. */
export interface Handover {
  readonly way: 'copy' | 'cutover' | 'back'
  readonly target: ImageRegistry
  readonly selection: Selection
  /** The new registry's servers (name to address), if they take over DTR's host name. Undefined if clients switch to a new name. */
  readonly servers?: { readonly [name: string]: string }
  /** When migrating back to DTR, copying ends once the new registry has received no new image for this long. */
  readonly quietSeconds: number
}

const takesOverDtrName = ({ servers: newServersBehindDtrName }: Handover): boolean =>
  newServersBehindDtrName !== undefined

/** True if runbook can switch the load balancer to the new registry. Otherwise the operator has to redirect the clients. */
export function switchesBalancerToNewRegistry({ loadBalancer }: Topology, handover: Handover): boolean {
  return takesOverDtrName(handover) && loadBalancer?.dtr !== undefined && loadBalancer.kind !== 'external'
}

export function listDtrMigrationQueries(dtrTopology: DtrTopology, handover: Handover): readonly FactRef[] {
  const { way, target: newRegistry } = handover
  const returnsToDtr = way === 'back'
  const switchesClients = way === 'cutover' || returnsToDtr
  const queries: FactRef[] = dtrTopology.dtr.replicas.map(({ host }) => cutoverMarkerQuery(host))
  const engineHosts = dtrTopology.topology.docker.hosts
  if (switchesClients && takesOverDtrName(handover))
    queries.push(...engineHosts.map(host => registryBehindDtrNameQuery(dtrTopology, host)))
  if (returnsToDtr) queries.push(queryImagesUsedBySwarmServices(dtrTopology, newRegistry.url))
  return queries
}

/**
 * Builds the cutover steps: copy the images, make DTR permanently read-only, and copy the images pushed meanwhile.
 * If clients keep using DTR's host name, that name is then pointed at the new registry.
 */
export function buildHandoverSteps(
  context: Context,
  dtrTopology: DtrTopology,
  handover: Handover,
): readonly Step[] {
  const { target, selection, servers: takeoverServers } = handover
  const replica = chooseContactReplica(dtrTopology, context.facts)
  const also = lookUpAnswer(queryImagesUsedBySwarmServices(dtrTopology), context.facts) ?? []
  const transfer = {
    copy: buildDtrEndpoint(dtrTopology, replica),
    into: target,
    also,
    ...selection,
    ...(takeoverServers === undefined && { changesName: true as const }),
  }
  // Skip the copy if clients were already switched to the new registry, since it could overwrite what they have pushed there.
  const hasMarker = listCutoverMarkers(dtrTopology, context.facts).length > 0
  const first = hasMarker ? [] : [buildCopyImagesStep(replica.host, transfer, context.after)]
  const trusted = takeoverServers ? buildTrustRegistrySteps(context, dtrTopology, target.ca) : []
  const afterFirstCopy = { ...context, after: listLeafStepIds(first) }
  const { before, then } = planNameSwitch(afterFirstCopy, dtrTopology, handover)
  const afterPreparation = listLeafStepIds([...first, ...trusted, ...before])
  const closed = buildDtrReadOnlyStep(dtrTopology, replica, afterPreparation)
  const last = hasMarker ? [] : [buildCopyImagesStep(replica.host, { ...transfer, last: true }, [closed.id])]
  const markerSteps = buildMarkerSteps(dtrTopology, handover, listLeafStepIds([closed, ...last]))
  return [
    ...first,
    ...trusted,
    ...before,
    closed,
    ...last,
    ...markerSteps,
    ...then(listLeafStepIds(markerSteps)),
  ]
}

/**
 * Builds the steps that move clients back to DTR. There is no standard way to make the other registry read-only, so we keep
 * copying until no new images arrive. Tags that clients have pushed to DTR meanwhile are kept.
 */
export function buildReturnSteps(
  context: Context,
  dtrTopology: DtrTopology,
  handover: Handover,
): readonly Step[] {
  const { target, selection, quietSeconds } = handover
  const replica = chooseContactReplica(dtrTopology, context.facts)
  const transfer = {
    ...{ copy: target, into: buildDtrEndpoint(dtrTopology, replica), ...selection },
    also: listImagesToCopyBack(dtrTopology, handover, context.facts),
    except: [...selection.except, TEST_IMAGE_REPOSITORY],
    ...({ reverse: true, keepNewer: true } as const),
  }
  const wasCutOver = listCutoverMarkers(dtrTopology, context.facts).some(({ way }) => way === 'cutover')
  const { goal, run, withinSeconds } = buildReadOnlyModeStep(dtrTopology, replica, true, [])
  const opened = {
    ...buildReadOnlyModeStep(dtrTopology, replica, false, context.after),
    title: 'Allow pushes to DTR again',
    section: SECTIONS.images,
    takes: { p50Seconds: 2, p90Seconds: 30 },
    ...(wasCutOver && { undo: { goal, run, withinSeconds } }),
  }
  const first = buildCopyImagesStep(replica.host, transfer, [opened.id])
  const { before, then } = planNameSwitch({ ...context, after: [first.id] }, dtrTopology, handover)
  const markerSteps = buildMarkerSteps(dtrTopology, handover, listLeafStepIds([first, ...before]))
  const switched = then(listLeafStepIds(markerSteps))
  const afterSwitch = listLeafStepIds([...markerSteps, ...switched])
  const rest = buildCopyImagesStep(replica.host, { ...transfer, quietSeconds }, afterSwitch)
  const cleared = dtrTopology.dtr.replicas.map(({ host }): Step => ({
    ...stepDefaults,
    id: `migrate.clear@${host}`,
    kind: 'migrate.clear',
    title: `Delete the record of the cutover on ${host}`,
    section: SECTIONS.afterwards,
    host,
    needs: [rest.id],
    run: [{ exec: { argv: ['rm', '-f', CUTOVER_MARKER_PATH] }, timeoutSeconds: 30 }],
    goal: [{ ...cutoverMarkerQuery(host), is: null }],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }))
  return [opened, first, ...before, ...markerSteps, ...switched, rest, ...cleared]
}

/** Lists the images that swarm services reference by digest and that must therefore be copied back to DTR. */
function listImagesToCopyBack(dtrTopology: DtrTopology, handover: Handover, facts: Facts): readonly string[] {
  const urlsOfNewRegistry = [handover.target.url]
  if (takesOverDtrName(handover)) urlsOfNewRegistry.push(dtrTopology.dtr.externalUrl)
  const queries = urlsOfNewRegistry.map(url => queryImagesUsedBySwarmServices(dtrTopology, url))
  return [...new Set(queries.flatMap(query => lookUpAnswer(query, facts) ?? []))].sort()
}

/** Builds the steps that record on DTR's hosts which registry clients use. There is no undo, since clients may already push there. */
function buildMarkerSteps(
  dtrTopology: DtrTopology,
  handover: Handover,
  needs: readonly StepId[],
): readonly Step[] {
  const note = {
    way: handover.way === 'back' ? 'back' : 'cutover',
    target: formatMigrationTargetArgs(handover),
  } as const
  const destination = note.way === 'back' ? 'DTR' : new URL(handover.target.url).host
  return dtrTopology.dtr.replicas.map(({ host }) => ({
    ...stepDefaults,
    id: `migrate.note@${host}`,
    kind: 'migrate.note',
    title: `Record on ${host} that clients now push to ${destination}`,
    section: SECTIONS.cutover,
    host,
    needs,
    run: [{ write: CUTOVER_MARKER_PATH, content: formatCutoverMarker(note), mode: '0644' }],
    goal: [{ ...cutoverMarkerQuery(host), is: note }],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }))
}

const NO_SWITCH: CutoverSteps = { before: [], then: () => [] }

/** Builds the steps that point DTR's host name at the other registry, and that wait until every Docker host reaches it. */
function planNameSwitch(context: Context, dtrTopology: DtrTopology, handover: Handover): CutoverSteps {
  const { servers: takeoverServers, way } = handover
  if (takeoverServers === undefined) return NO_SWITCH
  const { topology, dtr } = dtrTopology
  const atDtr = withDtrFrontendServers(topology)
  const atTarget = withDtrFrontendServers(topology, takeoverServers)
  const isManaged = switchesBalancerToNewRegistry(topology, handover)
  const dtrAnswers = dtr.replicas.map(replica => ({ ...dtrPingQuery(replica), is: { code: 200 } }))
  const cutover =
    way === 'back'
      ? { from: atTarget, to: atDtr, requires: dtrAnswers }
      : { from: atDtr, to: atTarget, requires: [] }
  const balancer = isManaged ? planCutover(context, cutover) : NO_SWITCH
  // Wait for the switch only on hosts that can reach DTR's host name at planning time. The others do not use the registry.
  const clients = topology.docker.hosts.filter(
    host => lookUpAnswer(registryBehindDtrNameQuery(dtrTopology, host), context.facts)?.by !== 'nobody',
  )
  const hosts = clients.length > 0 ? clients : topology.docker.hosts
  const goal = hosts.map(host => ({
    ...registryBehindDtrNameQuery(dtrTopology, host),
    is: { by: way === 'back' ? 'DTR' : 'another registry' },
  }))
  const replica = chooseContactReplica(dtrTopology, context.facts)
  const addresses = (
    way === 'back' ? buildDtrEndpoint(dtrTopology, replica).members : Object.values(takeoverServers)
  ).join(', ')
  const name = new URL(dtr.externalUrl).host
  return {
    before: balancer.before,
    then(needs) {
      const switched = balancer.then(needs).map(step => ({ ...step, section: SECTIONS.cutover }))
      const arrived: Step = {
        ...stepDefaults,
        id: `migrate.arrive@${replica.host}`,
        kind: 'migrate.arrive',
        title: isManaged
          ? `Wait until every Docker host reaches ${addresses} as ${name}`
          : `Wait for you to point ${name} at ${addresses}, in DNS or your load balancer`,
        section: SECTIONS.cutover,
        host: replica.host,
        needs: switched.length > 0 ? listLeafStepIds(switched) : needs,
        run: [{ await: goal, withinSeconds: DNS_CHANGE_TIMEOUT_SECONDS }],
        goal,
        withinSeconds: 60,
        takes: isManaged ? { p50Seconds: 2, p90Seconds: 30 } : { p50Seconds: 120, p90Seconds: 900 },
      }
      return [...switched, arrived]
    },
  }
}

/** Formats the target URL and flags of a migration as on the command line. Migrating back requires the same ones. */
function formatMigrationTargetArgs({ target, selection, servers: takeoverServers }: Handover): string {
  const args = [target.url]
  if (selection.map) args.push(`--map ${selection.map.join(',')}`)
  if (takeoverServers) args.push('--keep-name')
  return args.join(' ')
}

function listCutoverMarkers({ dtr }: DtrTopology, facts: Facts): readonly CutoverMarker[] {
  return dtr.replicas.flatMap(({ host }) => lookUpAnswer(cutoverMarkerQuery(host), facts) ?? [])
}

/** Refuses a migration that conflicts with an earlier switch of DTR's clients, as recorded in a file on DTR's hosts. */
export function checkCutoverMarkers(
  dtrTopology: DtrTopology,
  handover: Handover,
  facts: Facts,
): readonly Finding[] {
  const finding = { code: 'RB1250', severity: 'error', path: ['dtr'] } as const
  const isUnreadable = (host: HostName) => lookUpAnswer(cutoverMarkerQuery(host), facts) === undefined
  if (dtrTopology.dtr.replicas.every(({ host }) => isUnreadable(host))) {
    const message = `runbook cannot tell whether clients were already switched to another registry, because it could not read the file ${CUTOVER_MARKER_PATH} on any DTR host`
    return [{ ...finding, message, help: 'check the hosts with `runbook status FILE`' }]
  }
  const conflict = listCutoverMarkers(dtrTopology, facts).find(({ way, target: earlierArgs }) => {
    const [earlierUrl] = earlierArgs.split(' ')
    if (handover.way === 'copy') return earlierUrl === handover.target.url
    const interruptsReturn = way === 'back' && handover.way === 'cutover'
    return earlierArgs !== formatMigrationTargetArgs(handover) || interruptsReturn
  })
  if (conflict === undefined) return []
  const state = conflict.way === 'back' ? 'have not finished returning from' : 'were moved to'
  const help =
    "to move the clients and their new images back to DTR, repeat your command with 'migrate back' instead of 'migrate cutover'"
  return [{ ...finding, message: `DTR's clients ${state} ${conflict.target}`, help }]
}
