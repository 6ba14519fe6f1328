// Stops a stack's services once, so that its files are copied and its databases are dumped at the same point in time.
import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { HostName, Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { DataPart } from '../../products/backupSets/backupSet.ts'
import { ARCHIVE_TIMEOUT_SECONDS, STOPPED_STALL_SECONDS } from '../../products/backupSets/limits.ts'
import { buildResticCommand } from '../../products/restic/commands.ts'
import { isDumped } from '../../products/volumes/databases.ts'
import { findDumpingService, type Volume } from '../../products/volumes/declared.ts'
import {
  listReadyChecks,
  listServicesToStop,
  pauseServices,
  type ServiceToStop,
} from '../../products/volumes/ops.ts'
import { type BackupDestination, nameStoredFile } from './data.ts'

interface VolumeOnHost {
  readonly volume: Volume
  readonly host: HostName
}

export interface StackStop<Source = VolumeOnHost> {
  /** The services that stop first. */
  readonly writers: readonly ServiceToStop[]
  /** The databases that are backed up while the application's services (`writers`) are stopped. */
  readonly databases: readonly Source[]
  /**
   * The database services that must stop too, because they mount a volume with `stop: true`. They stop after the dumps are done.
   */
  readonly servers: readonly ServiceToStop[]
  readonly copies: readonly Source[]
}

const TEST_FILE = 'store-test.json'

/**
 * Sorts a stack's volumes and services into the phases of a consistent backup: stop the application, dump the databases, stop the
 * database servers, and copy the volumes.
 */
export function chooseStackStop<Source extends VolumeOnHost>(ofStack: readonly Source[]): StackStop<Source> {
  const copies = ofStack.filter(({ volume }) => volume.decision?.stop)
  const dumps = ofStack.filter(({ volume }) => isDumped(volume.decision))
  const dumpingNames = dumps.map(({ volume }) => findDumpingService(volume)?.spec.Name)
  const services = listServicesToStop(copies)
  const servers = services.filter(({ spec }) => dumpingNames.includes(spec.Name))
  const writers = services.filter(service => !servers.includes(service))
  const databases =
    writers.length === 0
      ? []
      : ofStack.filter(source => dumps.includes(source) || source.volume.decision?.database)
  return { writers, databases, servers, copies }
}

/**
 * Lists the volumes whose backups all show the same point in time. A user-defined `dump` may not qualify: if its service stops
 * only after the dumps, that service can keep writing files until then.
 */
export function listSavedAtOneMoment<Source extends VolumeOnHost>(
  stop: StackStop<Source>,
): readonly Source[] {
  const { databases, servers, copies } = stop
  const mayKeepWriting = ({ volume }: Source): boolean =>
    volume.decision?.dump !== undefined &&
    servers.some(({ spec }) => spec.Name === findDumpingService(volume)?.spec.Name)
  return [...databases.filter(source => !mayKeepWriting(source)), ...copies]
}

/** One file of the backup, together with the step that creates it. */
export interface Capture {
  readonly part: DataPart
  readonly step: Step
}

export function planStackStop(
  topology: Topology,
  destination: BackupDestination,
  name: string,
  { writers, databases, servers, copies }: StackStop<Capture>,
): readonly Step[] {
  const { manager } = destination
  const group = `backup ${destination.set.set} ${name}`
  const captures = [...databases, ...copies]
  const services = [...writers, ...servers]
  const pause = (id: string, stopped: readonly ServiceToStop[], during: readonly Capture[]) => {
    const steps = during.map(({ step }) => step)
    return pauseServices(topology, { manager, section: 'Backup', name: id, group, services: stopped, steps })
  }
  if (services.length === 0) return copies.map(({ step }) => step)
  const stopFor = (
    id: string,
    stopped: readonly ServiceToStop[],
    during: readonly Capture[],
    until = during,
  ) => {
    const interrupts = [`until the backup store has ${listNames(until)}`]
    // Require that the services are ready.
    // If a rollout is unfinished, stopping the service would end its old, healthy tasks, and they would not come back.
    const requires = listReadyChecks(manager, stopped)
    return pause(id, stopped, during)
      .filter(({ kind }) => kind !== 'volume.start')
      .map(step => (step.kind === 'volume.stop' ? { ...step, interrupts, requires } : step))
  }
  const stopsTwice = writers.length > 0 && servers.length > 0
  const body = stopsTwice
    ? [...stopFor(name, writers, databases, captures), ...stopFor(`${name}:servers`, servers, copies)]
    : stopFor(name, services, captures)
  const test = { ...buildTestStoreStep(destination, name, captures), within: [group] }
  const startAll = pause(name, services, [])
  return [test, ...body, ...startAll]
}

const listNames = (captures: readonly Capture[]): string => captures.map(({ part }) => part.name).join(', ')

/**
 * Builds the step that tests the backup store before any service is stopped.
 * It uploads a file, and opens the restic repository from each host. The step also clears the "uploaded" markers.
 * A resumed run therefore saves all of the stack's data again, so that everything is from one point in time.
 */
function buildTestStoreStep(
  { spec, set, folder, manager }: BackupDestination,
  name: string,
  captures: readonly Capture[],
): Step {
  const { store, restic } = spec
  const hosts = [...new Set(captures.map(({ part }) => part.host))]
  const openRepository = (on: HostName): Op => ({
    exec: buildResticCommand(restic, 'open', ['write']),
    on,
    timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
  })
  const forgetUpload = ({ part }: Capture): Op => ({
    ...scriptOp('rm -f "$1"', 'runbook-backup-discard', [`${folder}/${nameStoredFile(spec, part)}.kept`], 60),
    on: part.host,
  })
  const limits = { timeoutSeconds: 600, stallSeconds: STOPPED_STALL_SECONDS }
  return {
    ...stepDefaults,
    id: `backup.testStore@${manager}:${name}`,
    kind: 'backup.testStore',
    title: `Test the backup store before stack ${name} is stopped`,
    section: 'Backup',
    host: manager,
    needs: [],
    run: [
      ...captures.map(forgetUpload),
      ...(restic ? hosts.map(openRepository) : []),
      { write: `${folder}/${TEST_FILE}`, content: '{}\n', mode: '0600' },
      { keep: `${folder}/${TEST_FILE}`, as: `${set.set}/${TEST_FILE}`, store, ...limits },
    ],
    goal: [],
    withinSeconds: 10,
    takes: { p50Seconds: 2, p90Seconds: 30 },
  }
}
