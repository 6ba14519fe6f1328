// When a restore creates a new swarm, this recreates the networks, configs and services that were added to the lost swarm by
// hand.
import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { listNodeHosts } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { NOT_BACK } from '../../findings/restore.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { type Facts, factQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  archiveFileName,
  type BackupSet,
  listSavedObjects,
  type ServiceNeeds,
} from '../../products/backupSets/backupSet.ts'
import { buildCreateObjectOp } from '../../products/swarmObjects/saved.ts'
import {
  absentObjectsFact,
  listAbsentObjects,
  splitObject,
  swarmObjectsQuery,
} from '../../products/swarmObjects/listing.ts'
import { copiesFact } from '../../products/volumes/facts.ts'
import { isFolder } from '../../products/volumes/folders.ts'
import { withoutDeclaredObjects } from '../backup/undeclared.ts'
import { reportMissingObjects } from '../status/missingObjects.ts'
import {
  buildFetchArchiveOp,
  buildRecordRestoreOp,
  pickFirstManager,
  restoreFolderOf,
  type RestoreSource,
} from './steps.ts'

/**
 * Volume names come from the backup and become command arguments on a host, so only names that match this pattern are used.
 * A volume with a templated name, such as `data-{{.Task.Slot}}`, is treated as missing.
 */
const PLAIN_VOLUME = /^[\w/][\w./@+-]*$/

function listVolumeCopyQueries(topology: Topology, { swarm: { services = {} } }: BackupSet) {
  const volumes = Object.values(services).flatMap(needs =>
    needs.volumes.filter(one => PLAIN_VOLUME.test(one)),
  )
  const hosts = volumes.length > 0 ? listNodeHosts(topology) : []
  return hosts.map(host => factQuery(copiesFact, host, [...new Set(volumes)]))
}

/**
 * Decides where to recreate a service that was created by hand. Returns `pin` if just one node has its data.
 * Returns `obstacle` if the service must not be started.
 */
function placeService(
  topology: Topology,
  facts: Facts,
  backupSet: BackupSet,
  { volumes, hasOneTask, runsOnce }: ServiceNeeds,
): { readonly pin?: HostName; readonly obstacle?: string } {
  if (topology.original) return { obstacle: "a restored copy must not do the original cluster's work" }
  if (runsOnce) return { obstacle: 'it would run a second time' }
  if (volumes.length === 0) return {}
  const queries = listVolumeCopyQueries(topology, backupSet)
  const hosts = queries
    .filter(query => {
      const copies = lookUpAnswer(query, facts)?.filter(({ name, isFilled }) => isFilled || !isFolder(name))
      return volumes.every(volume => copies?.some(({ name }) => name === volume))
    })
    .map(({ host }) => host)
  const [pin] = hosts
  if (pin === undefined) return { obstacle: `no node has volume ${volumes.join(' and ')}` }
  if (hasOneTask)
    return hosts.length === 1 ? { pin } : { obstacle: `${hosts.join(' and ')} each have a copy of its data` }
  return hosts.length === queries.length ? {} : { obstacle: `only ${hosts.join(', ')} still has its data` }
}

function listSavedServices(topology: Topology, facts: Facts, backupSet: BackupSet) {
  const wanted = withoutDeclaredObjects(topology, listSavedObjects(backupSet))
  return Object.entries(backupSet.swarm.services ?? {})
    .map(([name, needs]) => ({ object: `service ${name}`, needs }))
    .filter(({ object }) => wanted.includes(object))
    .map(service => ({ ...service, ...placeService(topology, facts, backupSet, service.needs) }))
}

export function listSavedDefinitions(backupSet: BackupSet): readonly string[] {
  return listSavedObjects(backupSet).filter(object => splitObject(object).kind !== 'service')
}

const MAX_NAMES = 3

/**
 * Returns the names of the networks, configs and services that these steps recreate in a new swarm, for the restore's summary.
 * Omits services that need a manually created secret, because creating them may fail.
 */
export function nameCreatedObjects(steps: readonly Step[], { swarm }: BackupSet): string | undefined {
  const needsLostSecret = (object: string): boolean => {
    const { kind, name } = splitObject(object)
    const secrets = kind === 'service' ? (swarm.services?.[name]?.secrets ?? []) : []
    return secrets.some(secret => swarm.undeclared?.includes(`secret ${secret}`))
  }
  const checks = steps.filter(({ kind }) => kind === 'restore.objects').flatMap(step => step.onlyFor ?? [])
  const objects = checks.flatMap(check => Object.keys(check.is ?? {})).filter(one => !needsLostSecret(one))
  return objects.length > 0 ? joinFirstNames(objects, MAX_NAMES) : undefined
}

/**
 * Builds the step that recreates swarm objects from the backup. An object that cannot be created must not fail the restore, so
 * the step has no success check. It saves a list of the missing objects, which `runbook status` reports.
 */
function buildCreateStep(
  source: RestoreSource,
  { host, needs }: Pick<Step, 'host' | 'needs'>,
  name: string,
  requests: readonly { readonly object: string; readonly pin?: HostName }[],
): readonly Step[] {
  if (requests.length === 0) return []
  const objects = requests.map(({ object }) => object)
  const archive = `${restoreFolderOf(source)}/${archiveFileName('papers')}`
  const absent = factQuery(absentObjectsFact, host, source.set.swarm.undeclared ?? [])
  return [
    {
      ...stepDefaults,
      id: `restore.objects@${host}:${name}`,
      kind: 'restore.objects',
      title: `Create ${joinFirstNames(objects, MAX_NAMES)} from the backup`,
      ...(objects.length > MAX_NAMES && { notes: [objects.join(', ')] }),
      section: 'Restore',
      host,
      needs,
      run: [
        buildFetchArchiveOp(source, 'papers'),
        ...requests.map(({ object, pin }) =>
          buildCreateObjectOp(host, { archive, object, ...(pin && { pin }) }),
        ),
        scriptOp('rm -f "$1"', 'runbook-backup-discard', [archive], 60),
        buildRecordRestoreOp(source.set, [], { fact: absent, pick: 'json' }),
      ],
      goal: [],
      onlyFor: [{ ...swarmObjectsQuery(host), is: Object.fromEntries(objects.map(object => [object, {}])) }],
      withinSeconds: 30,
      takes: { p50Seconds: 5, p90Seconds: 60 },
    },
  ]
}

/** Creates the networks and configs early, while the networks' subnets are still free. The playbook's stacks may need both. */
export function buildCreateDefinitionsStep(
  topology: Topology,
  source: RestoreSource,
  after: Step,
): readonly Step[] {
  const definitions = withoutDeclaredObjects(topology, listSavedDefinitions(source.set))
  const place = { host: after.host, needs: [after.id] }
  return buildCreateStep(
    source,
    place,
    'definitions',
    definitions.map(object => ({ object })),
  )
}

function forecastMissingObjects(topology: Topology, facts: Facts, backupSet: BackupSet): readonly Finding[] {
  const present = lookUpAnswer(swarmObjectsQuery(pickFirstManager(topology, backupSet)), facts) ?? {}
  const absent = listAbsentObjects(
    withoutDeclaredObjects(topology, backupSet.swarm.undeclared ?? []),
    present,
  )
  const services = listSavedServices(topology, facts, backupSet)
  const restorable = [
    ...listSavedObjects(backupSet),
    ...Object.keys(backupSet.swarm.networks ?? {}).map(name => `network ${name}`),
  ]
  const missing = absent.flatMap(object => {
    if (!restorable.includes(object)) return object
    const { needs, obstacle } = services.find(service => service.object === object) ?? {}
    const secret = needs?.secrets.find(name => absent.includes(`secret ${name}`))
    const why = obstacle ?? (secret && `it needs secret ${secret}`)
    return why ? `${object} (${why})` : []
  })
  if (missing.length === 0) return []
  const message = `the new swarm will not have ${missing.join(', ')}`
  if (!topology.original) return [reportMissingObjects(topology, backupSet.set, message)]
  return [
    createFinding(
      NOT_BACK,
      ['backup'],
      message,
      'if the copy needs these objects, declare them in the playbook',
    ),
  ]
}

/**
 * The plugin that recreates the manually created services of a lost swarm.
 * It runs last, because those services may depend on the playbook's stacks, or on secrets that the user's own steps create.
 */
export function createUndeclaredServicesProduct(source: RestoreSource): Product {
  const { set: backupSet } = source
  const isDue = (topology: Topology, facts: Facts): boolean => needsNewSwarm(topology, facts, backupSet)
  return {
    ...emptyProduct,
    name: 'undeclared services',
    wanted: () => Boolean(backupSet.swarm.undeclared?.length),
    followsCustomSteps: true,
    listPlanningQueries: (topology, facts = new Map()) =>
      isDue(topology, facts)
        ? [
            swarmObjectsQuery(pickFirstManager(topology, backupSet)),
            ...listVolumeCopyQueries(topology, backupSet),
          ]
        : [],
    planners: {
      converge({ topology, facts, after }) {
        if (!isDue(topology, facts)) return []
        const services = listSavedServices(topology, facts, backupSet).filter(({ obstacle }) => !obstacle)
        return buildCreateStep(
          source,
          { host: pickFirstManager(topology, backupSet), needs: after },
          'services',
          services,
        )
      },
    },
    findings: (topology, facts) =>
      isDue(topology, facts) ? forecastMissingObjects(topology, facts, backupSet) : [],
  }
}
