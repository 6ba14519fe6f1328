import { createFinding, type Finding, tolerateRisk } from '../../findings/finding.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { VolumeDecision } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkStacks } from '../stacks/rules.ts'
import {
  findDumpingService,
  getVolumePlaybookPath,
  isBackedUp,
  isDatabaseServer,
  listVolumes,
  type Volume,
} from './declared.ts'

const KINDS = ['database', 'copy', 'dump', 'elsewhere', 'disposable'] as const
/** Maps each key of a volume's playbook entry to another key that it requires. For example, `dump` requires `load`. */
const COMPANIONS = { stop: 'copy', dump: 'load', load: 'dump', count: 'dump', service: 'dump' } as const

export function checkVolumeDecisions(topology: Topology): readonly Finding[] {
  const stacks = (topology.stacks ?? []).filter(({ volumes, files }) => volumes && files.length > 0)
  // Skip this check if the Compose files have errors, because their volumes are then unknown.
  if (
    stacks.length === 0 ||
    checkStacks(topology)
      .map(tolerateRisk)
      .some(({ severity }) => severity === 'error')
  )
    return []
  return stacks.flatMap(stack => {
    const volumes = listVolumes(topology).filter(volume => volume.stack === stack)
    const violations = Object.entries(stack.volumes ?? {}).flatMap(([key, decision]) => {
      const [message, help] = findViolation(key, decision, volumes) ?? []
      const path = ['stacks', stack.name, 'volumes', key]
      return message === undefined ? [] : createFinding('RB1440', path, `volume ${key} ${message}`, help)
    })
    return violations.length > 0 || !topology.backup ? violations : checkStopIsChosen(volumes)
  })
}

/**
 * If a stack has both files and a database, the playbook must set `stop` explicitly. There is no safe default: stopping the
 * services during the backup causes downtime, and not stopping them may save files that do not match the database.
 */
function checkStopIsChosen(volumesOfStack: readonly Volume[]): readonly Finding[] {
  const database = volumesOfStack.find(({ decision }) => decision?.database ?? decision?.dump)
  if (!database) return []
  const undecided = volumesOfStack.filter(({ decision }) => decision?.copy && decision.stop === undefined)
  return undecided.map(volume => {
    const message = `the files in volume ${volume.key} and the database in ${database.key} would be saved at different times, and may be inconsistent`
    const help =
      "add 'stop: true' beside 'copy' to stop the volume's services during the backup, or 'stop: false' if consistency does not matter"
    return createFinding('RB1472', getVolumePlaybookPath(volume), message, help)
  })
}

type Violation = readonly [message: string, help: string]

function findViolation(
  key: string,
  decision: VolumeDecision,
  volumesOfStack: readonly Volume[],
): Violation | undefined {
  const volume = volumesOfStack.find(candidate => candidate.key === key)
  if (volume) return findContradiction(decision) ?? findBackupObstacle(volume)
  // An entry for an unknown volume may be a typo. That does no harm if the entry just marks the volume as `disposable`.
  if (decision.disposable) return undefined
  const knownKeys = volumesOfStack.map(known => known.key)
  return [
    'is not mounted by any service of the stack, or its backup is defined in another stack',
    knownKeys.length > 0 ? suggestName(key, knownKeys, 'volumes') : 'delete the entry',
  ]
}

const withoutDumpOptions = ({ count: _, service: __, ...rest }: VolumeDecision): VolumeDecision => rest

function findContradiction(decision: VolumeDecision): Violation | undefined {
  const kinds = KINDS.filter(kind => decision[kind] !== undefined)
  if (kinds.length !== 1)
    return [`has ${kinds.join(' and ') || 'no backup setting'}`, `write exactly one of ${KINDS.join(', ')}`]
  if (decision.stop && (decision.database ?? decision.dump))
    return [
      "has 'stop' without 'copy'",
      "put 'stop' beside the 'copy' of the stack's files: its databases are then dumped during that stop",
    ]
  const hasBuiltInDump = isDatabaseServer(decision.database)
  const settings = hasBuiltInDump ? withoutDumpOptions(decision) : decision
  for (const [key, requiredKey] of Object.entries(COMPANIONS))
    if (key in settings && !(requiredKey in settings))
      return [`has '${key}' without '${requiredKey}'`, `add '${requiredKey}', or delete '${key}'`]
  return undefined
}

function findBackupObstacle(volume: Volume): Violation | undefined {
  const { decision: backupPolicy, whyNotLocal: whyNotOnOneNode, users: services } = volume
  if (isBackedUp(backupPolicy) && whyNotOnOneNode)
    return [`${whyNotOnOneNode}, so it cannot be backed up`, "write 'elsewhere' or 'disposable'"]
  const isDumped = backupPolicy?.dump !== undefined || isDatabaseServer(backupPolicy?.database)
  if (!isDumped || findDumpingService(volume)) return undefined
  return [
    'needs one replicated service in which to run its dump',
    `name it under 'service': ${services.map(({ key }) => key).join(', ')}`,
  ]
}
