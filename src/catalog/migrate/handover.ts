import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { FactRef, ImageRegistry, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { readOnlyModeStep } from '../dtr/plays/readOnly.ts'
import { askPing, chooseDonorReplica, type DtrTopology } from '../dtr/questions.ts'
import { askServiceImages } from '../dtr/serviceImages.ts'
import { type CutoverSteps, planCutover } from '../loadBalancer/cutover.ts'
import { stepDefaults } from '../os/steps.ts'
import type { Context } from '../product.ts'
import { askAnsweredBy, askNote, formatNote, type MigrationNote, NOTE_PATH } from './facts.ts'
import { withDtrBackend } from './led.ts'
import type { Selection } from './names.ts'
import { closeDtrStep, copyImagesStep, finalStepIds, SECTIONS, trustRegistrySteps } from './plays.ts'
import { describeDtrEndpoint, TEST_IMAGE_REPOSITORY } from './registries.ts'

/** Time that the operator has for changing DNS or the balancer. `resume` waits as long again. */
const ARRIVAL_SECONDS = 3600

/** A migration after which DTR stays read-only, because some clients may still reach it. */
export interface Handover {
  readonly way: 'copy' | 'cutover' | 'back'
  readonly target: ImageRegistry
  readonly selection: Selection
  /**
   * Addresses of the servers that take over DTR's host name, by server name.
   * Absent if clients switch to the new registry's own name.
   */
  readonly servers?: { readonly [name: string]: string }
  /** When migrating back to DTR, copying ends once the new registry has received no new image for this long. */
  readonly quietSeconds: number
}

/** True if the plan itself changes the balancer. Otherwise it tells the operator what to change. */
export function switchesBalancer({ loadBalancer }: Topology, { servers }: Handover): boolean {
  return servers !== undefined && loadBalancer?.dtr !== undefined && loadBalancer.kind !== 'external'
}

export function listHandoverQueries(
  wanted: DtrTopology,
  { way, servers, target }: Handover,
): readonly FactRef[] {
  return [
    ...wanted.dtr.replicas.map(({ host }) => askNote(host)),
    ...(way !== 'copy' && servers
      ? wanted.topology.docker.hosts.map(host => askAnsweredBy(wanted, host))
      : []),
    ...(way === 'back' ? [askServiceImages(wanted, target.url)] : []),
  ]
}

/**
 * Builds the cutover steps: copy the images, make DTR permanently read-only, and copy the images pushed meanwhile.
 * If clients keep using DTR's host name, that name is then pointed at the new registry.
 */
export function buildHandoverSteps(
  context: Context,
  wanted: DtrTopology,
  handover: Handover,
): readonly Step[] {
  const { target, selection, servers } = handover
  const donor = chooseDonorReplica(wanted, context.facts)
  const also = lookUpAnswer(askServiceImages(wanted), context.facts) ?? []
  const transfer = { copy: describeDtrEndpoint(wanted, donor), into: target, also, ...selection }
  // If an earlier cutover left its marker file, clients may have pushed to the new registry. Copy nothing then.
  const isCopied = listNotes(wanted, context.facts).length > 0
  const first = isCopied ? [] : [copyImagesStep(donor.host, transfer, context.after)]
  const trusted = servers ? trustRegistrySteps(context, wanted, target.ca) : []
  const { before, then } = planNameSwitch({ ...context, after: finalStepIds(first) }, wanted, handover)
  const closed = closeDtrStep(wanted, donor, finalStepIds([...first, ...trusted, ...before]))
  const last = isCopied ? [] : [copyImagesStep(donor.host, { ...transfer, last: true }, [closed.id])]
  const noted = noteSteps(wanted, handover, finalStepIds([closed, ...last]))
  return [...first, ...trusted, ...before, closed, ...last, ...noted, ...then(finalStepIds(noted))]
}

/**
 * Builds the steps that move clients back to DTR.
 * The other registry cannot be made read-only in a standard way, so its images are copied until no new ones arrive.
 * Tags that clients have pushed to DTR meanwhile are kept.
 */
export function buildReturnSteps(context: Context, wanted: DtrTopology, handover: Handover): readonly Step[] {
  const { target, selection, quietSeconds } = handover
  const donor = chooseDonorReplica(wanted, context.facts)
  const transfer = {
    ...{ copy: target, into: describeDtrEndpoint(wanted, donor), ...selection },
    also: listReturningImages(wanted, handover, context.facts),
    except: [...selection.except, TEST_IMAGE_REPOSITORY],
    ...({ reverse: true, keepNewer: true } as const),
  }
  const isClosed = listNotes(wanted, context.facts).some(({ way }) => way === 'cutover')
  const { goal, run, withinSeconds } = readOnlyModeStep(wanted, donor, true, [])
  const opened = {
    ...readOnlyModeStep(wanted, donor, false, context.after),
    ...{
      title: 'Have DTR take pushes again',
      section: SECTIONS.images,
      takes: { p50Seconds: 2, p90Seconds: 30 },
    },
    ...(isClosed && { undo: { goal, run, withinSeconds } }),
  }
  const first = copyImagesStep(donor.host, transfer, [opened.id])
  const { before, then } = planNameSwitch({ ...context, after: [first.id] }, wanted, handover)
  const noted = noteSteps(wanted, handover, finalStepIds([first, ...before]))
  const switched = then(finalStepIds(noted))
  const rest = copyImagesStep(
    donor.host,
    { ...transfer, quietSeconds },
    finalStepIds([...noted, ...switched]),
  )
  const cleared = wanted.dtr.replicas.map(({ host }): Step => ({
    ...stepDefaults,
    id: `migrate.clear@${host}`,
    kind: 'migrate.clear',
    title: `Remove the note of the cutover from ${host}`,
    section: SECTIONS.afterwards,
    host,
    needs: [rest.id],
    run: [{ exec: { argv: ['rm', '-f', NOTE_PATH] }, timeoutSeconds: 30 }],
    goal: [{ ...askNote(host), is: null }],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }))
  return [opened, first, ...before, ...noted, ...switched, rest, ...cleared]
}

/** Lists the new registry's images that swarm services reference by digest, under either registry's host name. */
function listReturningImages(
  wanted: DtrTopology,
  { target, servers }: Handover,
  facts: Facts,
): readonly string[] {
  const questions = [askServiceImages(wanted, target.url), ...(servers ? [askServiceImages(wanted)] : [])]
  return [...new Set(questions.flatMap(question => lookUpAnswer(question, facts) ?? []))].sort()
}

/**
 * Builds the steps that write the migration's marker file.
 * They have no undo, because clients may push to the other registry afterwards.
 */
function noteSteps(wanted: DtrTopology, handover: Handover, needs: readonly StepId[]): readonly Step[] {
  const note = {
    way: handover.way === 'back' ? 'back' : 'cutover',
    target: describeTarget(handover),
  } as const
  const destination = note.way === 'back' ? 'DTR' : new URL(handover.target.url).host
  return wanted.dtr.replicas.map(({ host }) => ({
    ...stepDefaults,
    id: `migrate.note@${host}`,
    kind: 'migrate.note',
    title: `Note on ${host} that clients now push to ${destination}`,
    section: SECTIONS.cutover,
    host,
    needs,
    run: [{ write: NOTE_PATH, content: formatNote(note), mode: '0644' }],
    goal: [{ ...askNote(host), is: note }],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }))
}

/** Plans pointing DTR's host name at the other registry, and waiting until every Docker host reaches that registry. */
function planNameSwitch(context: Context, wanted: DtrTopology, handover: Handover): CutoverSteps {
  const { servers, way } = handover
  if (servers === undefined) return { before: [], then: () => [] }
  const { topology, dtr } = wanted
  const [atDtr, atTarget] = [withDtrBackend(topology), withDtrBackend(topology, servers)]
  const isManaged = switchesBalancer(topology, handover)
  const dtrAnswers = dtr.replicas.map(replica => ({ ...askPing(replica), is: { code: 200 } }))
  const balancer: CutoverSteps = !isManaged
    ? { before: [], then: () => [] }
    : planCutover(
        context,
        way === 'back'
          ? { from: atTarget, to: atDtr, requires: dtrAnswers }
          : { from: atDtr, to: atTarget, requires: [] },
      )
  // Wait only for hosts that can reach DTR's host name now. Other hosts are not clients.
  const clients = topology.docker.hosts.filter(
    host => lookUpAnswer(askAnsweredBy(wanted, host), context.facts)?.by !== 'nobody',
  )
  const hosts = clients.length > 0 ? clients : topology.docker.hosts
  const goal = hosts.map(host => ({
    ...askAnsweredBy(wanted, host),
    is: { by: way === 'back' ? 'DTR' : 'another registry' },
  }))
  const donor = chooseDonorReplica(wanted, context.facts)
  const addresses = (
    way === 'back' ? describeDtrEndpoint(wanted, donor).members : Object.values(servers)
  ).join(', ')
  const name = new URL(dtr.externalUrl).host
  return {
    before: balancer.before,
    then(needs) {
      const switched = balancer.then(needs).map(step => ({ ...step, section: SECTIONS.cutover }))
      const arrived: Step = {
        ...stepDefaults,
        id: `migrate.arrive@${donor.host}`,
        kind: 'migrate.arrive',
        title: isManaged
          ? `Wait until every engine reaches ${addresses} as ${name}`
          : `Wait for you to point ${name} at ${addresses}, in DNS or at your balancer`,
        section: SECTIONS.cutover,
        host: donor.host,
        needs: switched.length > 0 ? finalStepIds(switched) : needs,
        run: [{ await: goal, withinSeconds: ARRIVAL_SECONDS }],
        goal,
        withinSeconds: 60,
        takes: isManaged ? { p50Seconds: 2, p90Seconds: 30 } : { p50Seconds: 120, p90Seconds: 900 },
      }
      return [...switched, arrived]
    },
  }
}

/** Returns the target URL and flags of a cutover. Migrating back must use the same ones. */
function describeTarget({ target, selection: { map }, servers }: Handover): string {
  return [target.url, ...(map ? [`--map ${map.join(',')}`] : []), ...(servers ? ['--keep-name'] : [])].join(
    ' ',
  )
}

function listNotes({ dtr }: DtrTopology, facts: Facts): readonly MigrationNote[] {
  return dtr.replicas.flatMap(({ host }) => lookUpAnswer(askNote(host), facts) ?? [])
}

export const handoverPages: readonly RulePage[] = [
  {
    code: 'RB1250',
    severity: 'error',
    title: 'Clients were already switched to another registry, so this migration is refused',
    why: `Clients were already switched from DTR to another registry, as recorded in the file ${NOTE_PATH} on the DTR hosts. Copying from DTR again would overwrite newer images with older ones. To switch back, use the same registry names as in that cutover.`,
    fix: 'Return to DTR with `--back` and the same `--to`, `--map` and `--keep-name` as in the cutover. If DTR was installed again since, delete the note on its hosts.',
  },
]

/** Refuses a migration that contradicts the marker file left by an earlier cutover. */
export function checkNotes(wanted: DtrTopology, handover: Handover, facts: Facts): readonly Finding[] {
  const found = { code: 'RB1250', severity: 'error', path: ['dtr'] } as const
  if (wanted.dtr.replicas.every(({ host }) => lookUpAnswer(askNote(host), facts) === undefined))
    return [
      {
        ...found,
        message: `runbook cannot tell whether clients were already switched to another registry, because it could not read the file ${NOTE_PATH} on any DTR host`,
        help: 'check the hosts with `runbook status FILE`',
      },
    ]
  const conflict = listNotes(wanted, facts).find(({ way, target }) =>
    handover.way === 'copy'
      ? target.split(' ')[0] === handover.target.url
      : target !== describeTarget(handover) || (way === 'back' && handover.way === 'cutover'),
  )
  if (conflict === undefined) return []
  return [
    {
      ...found,
      message: `DTR's clients ${conflict.way === 'back' ? 'have not finished returning from' : 'were moved to'} ${conflict.target}`,
      help: "to move the clients and their new images back to DTR, repeat your 'runbook migrate' command with --back instead of --cutover",
    },
  ]
}
