import { isAccepted } from '../../compile/accept.ts'
import { findCopy, locateVolumes } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { DATA_LOST } from '../../findings/volumes.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Command, HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { DataPart } from '../../products/backupSets/backupSet.ts'
import { copyScript, snapshotScript } from '../../products/volumes/copyScripts.ts'
import { findDumpCommands, findServer, isDumped } from '../../products/volumes/databases.ts'
import { dumpScript } from '../../products/volumes/dumpScripts.ts'
import {
  findDumpingService,
  getHostRecordOwner,
  getVolumePlaybookPath,
  isBackedUp,
  listDumpSecrets,
  nameVolumeData,
  type Volume,
} from '../../products/volumes/declared.ts'
import {
  type Copy,
  formatFormerHostsOfVolumeRecord,
  type VolumeHostRecord,
  volumeUsageQuery,
} from '../../products/volumes/facts.ts'
import { toPlainName } from '../../products/volumes/folders.ts'
import { listStacksFromDifferentMoments } from '../../products/volumes/moments.ts'
import { buildRecordOp } from '../../products/volumes/ops.ts'
import { checkServicesCanStop } from './anonymousVolumes.ts'
import { buildCaptureStep, type DataBackup, type BackupDestination } from './data.ts'
import { queueVolumeBackupsByNode } from './order.ts'
import { type Capture, chooseStackStop, listSavedAtOneMoment, planStackStop } from './stackStop.ts'

type Located = ReturnType<typeof locateVolumes>[number]

/** A volume to back up, and the host from which it is read. */
interface Source {
  readonly volume: Volume
  readonly host: HostName
  readonly copy: Copy
  readonly record: VolumeHostRecord | undefined
  readonly suspectedLoss?: string
}

/**
 * Plans the copies and dumps of the volumes. Each stack is stopped once for all its volumes with `stop: true`, and its databases
 * are dumped during the same stop. No other copy runs while a stack is stopped, because that would prolong the downtime, and
 * would delay the restart after a failure.
 */
export function planVolumeBackup(topology: Topology, facts: Facts, target: BackupDestination): DataBackup {
  const { manager } = target
  const choices = locateVolumes(topology, facts)
    .filter(({ volume, is }) => isBackedUp(volume.decision) && is !== 'none')
    .map(located => chooseSource(topology, facts, located))
  const sources = choices.filter(choice => 'volume' in choice)
  const refusals = choices.filter(choice => 'code' in choice)
  const stacks = [...Map.groupBy(sources, ({ volume }) => volume.stack.name)].map(([name, ofStack]) => ({
    name,
    ofStack,
    stop: chooseStackStop(ofStack),
  }))
  const inStops = stacks.flatMap(({ stop }) => [...stop.databases, ...stop.copies])
  const atOneMoment = stacks.flatMap(({ stop }) => listSavedAtOneMoment(stop))
  const toPart = (source: Source): DataPart => ({
    ...buildManifestEntry(source),
    ...(atOneMoment.includes(source) && { stopped: true }),
  })
  const toCapture = (source: Source): Capture => {
    const part = toPart(source)
    return {
      part,
      step: buildBackUpVolumeStep(topology, target, source.volume, part, inStops.includes(source)),
    }
  }
  const liveCopies = stacks.map(({ ofStack }) =>
    ofStack.filter(source => !inStops.includes(source)).map(source => toCapture(source).step),
  )
  const pauses = stacks.flatMap(({ name, stop }) =>
    planStackStop(topology, target, name, {
      ...stop,
      databases: stop.databases.map(toCapture),
      copies: stop.copies.map(toCapture),
    }),
  )
  const parts = sources.map(toPart)
  const servicesToStop = stacks.flatMap(({ stop }) => [...stop.writers, ...stop.servers])
  return {
    parts,
    steps: [
      [...buildRecordStep(topology, manager, sources), ...queueVolumeBackupsByNode(liveCopies)],
      ...pauses,
    ],
    findings: [
      ...refusals,
      ...checkServicesCanStop(topology, facts, servicesToStop),
      ...checkMoments(topology, parts),
    ],
  }
}

function checkMoments(topology: Topology, parts: readonly DataPart[]): readonly Finding[] {
  return listStacksFromDifferentMoments(topology, parts).map(({ stack, message }) => ({
    ...createFinding('RB1472', ['stacks', stack, 'volumes'], message),
    severity: 'note',
  }))
}

function chooseSource(topology: Topology, facts: Facts, located: Located): Source | Finding {
  const { volume, runsOn, record } = located
  const refuse = (why: string): Finding => {
    const message = `volume ${volume.name} cannot be backed up: ${why}`
    const help = 'run `runbook status FILE` for the next step'
    return createFinding('RB1445', getVolumePlaybookPath(volume), message, help)
  }
  const isDump = isDumped(volume.decision)
  if (located.is === 'unknown') return refuse('no manager reports which node has it')
  if (located.is === 'stranded')
    return refuse(`it is on ${located.host}, but its service runs on ${runsOn.join(', ')}`)
  if (located.is === 'spread' && !isDump) return refuse('several nodes each have their own copy')
  const host = runsOn[0] ?? ('host' in located ? located.host : undefined)
  const copy = host === undefined ? null : findCopy(topology, facts, volume, host)
  if (copy === undefined) return refuse(`${host ?? ''} does not answer`)
  if (host === undefined || !copy || (isDump && runsOn.length === 0))
    return refuse(located.is === 'lost' ? `it ${located.why}` : 'its service does not run')
  const source = { volume, host, copy, record }
  if (located.is !== 'lost' || isAccepted(topology, DATA_LOST)) return source
  return { ...source, suspectedLoss: `volume ${volume.name} ${located.why}` }
}

function buildManifestEntry({ volume, host, copy, suspectedLoss }: Source): DataPart {
  const { decision: backupSettings } = volume
  const { born: volumeCreatedAt } = copy
  const database = backupSettings?.database
  const dumpCommands = findDumpCommands(backupSettings)
  return {
    name: nameVolumeData(volume),
    file: `volume-${toPlainName(volume.name)}.${dumpCommands ? 'dump' : 'tar'}`,
    how: dumpCommands ? 'dump' : 'copy',
    ...(database && { database }),
    host,
    unit: dumpCommands?.unit ?? (database ? 'rows' : 'files'),
    born: volumeCreatedAt,
    ...(suspectedLoss && { doubt: suspectedLoss }),
  }
}

const listCopyArgs = ({ name, decision }: Volume): readonly string[] => [
  name,
  decision?.stop ? 'stopped' : '',
]

function buildCaptureCommand(volume: Volume, service: string): Command {
  const { name, decision } = volume
  const commands = findDumpCommands(decision)
  const server = findServer(decision?.database)
  if (commands) {
    const { tests = '', versionFile = '' } = server?.settings ?? {}
    const ofServer = server ? [commands.inventory, server.commentMark, tests, versionFile] : []
    const args = [name, service, commands.dump, decision?.count ?? '', ...ofServer]
    return scriptCommand(dumpScript, 'runbook-volume-dump', args)
  }
  if (decision?.database) return scriptCommand(snapshotScript, 'runbook-volume-snapshot', [name])
  return scriptCommand(copyScript, 'runbook-volume-copy', listCopyArgs(volume))
}

function buildBackUpVolumeStep(
  topology: Topology,
  destination: BackupDestination,
  volume: Volume,
  manifestEntry: DataPart,
  isInStop: boolean,
): Step {
  const { decision: backupSettings } = volume
  const { dump: customDumpCommand, database } = backupSettings ?? {}
  const service = findDumpingService(volume)?.spec.Name ?? ''
  const isDump = manifestEntry.how === 'dump'
  const canResticReadFilesItself = !isDump && !database
  const resticArgs = canResticReadFilesItself ? listCopyArgs(volume) : undefined
  const command = buildCaptureCommand(volume, service)
  const step = buildCaptureStep(destination, manifestEntry, command, { volumeArgs: resticArgs, isInStop })
  if (!isDump) return step
  const whatIsDumped = customDumpCommand ?? `all data and users of ${database ?? ''}`
  const secretsToMaskInOutput = listDumpSecrets(topology, volume)
  return { ...step, notes: [`in ${service}: ${whatIsDumped}`], mayPrint: secretsToMaskInOutput }
}

const isRecorded = ({ host, copy, record }: Source): boolean =>
  record?.host === host && record.born === copy.born && record.wasFilled === copy.isFilled

/**
 * Builds the step that records in the swarm which node has each volume.
 * It is a separate step, because a copy step that did this would block the manager for the whole copy.
 */
function buildRecordStep(topology: Topology, manager: HostName, sources: readonly Source[]): readonly Step[] {
  // Do not update the saved location of a volume whose data seems lost, so that `runbook status` keeps reporting the loss.
  const due = sources.filter(source => !isRecorded(source) && !source.suspectedLoss)
  if (due.length === 0) return []
  const lines = due.map(
    ({ volume, host, copy, record }) =>
      `${volume.name} ${getHostRecordOwner(volume)} ${host} ${copy.born} ${copy.isFilled ? 'filled' : 'empty'}${formatFormerHostsOfVolumeRecord(record?.formerHosts)}\n`,
  )
  const volumeHosts = due.map(
    ({ volume, host, copy }) =>
      [volume.name, { home: { host, born: copy.born, wasFilled: copy.isFilled } }] as const,
  )
  return [
    {
      ...stepDefaults,
      id: `volume.record@${manager}`,
      kind: 'volume.record',
      title: 'Record which node has each volume',
      section: 'Backup',
      host: manager,
      needs: [],
      run: lines.map(line => buildRecordOp(manager, line)),
      goal: [{ ...volumeUsageQuery(topology, manager), is: { volumes: Object.fromEntries(volumeHosts) } }],
      withinSeconds: 10,
      takes: { p50Seconds: 1, p90Seconds: 30 },
    },
  ]
}
