import { listCompleteSetsBestFirst, type SetSummary } from '../../adapters/stores/sets.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { listMissingVolumes, locateVolumes } from '../../diagnosis/volumes.ts'
import { createFinding } from '../../findings/finding.ts'
import { DATA_LOST } from '../../findings/volumes.ts'
import type { Topology } from '../../playbook/topology.ts'
import { assessData } from '../../products/backupSets/assessment.ts'
import { getVolumePath, isBackedUp, nameHolding } from '../../products/volumes/declared.ts'
import type { Connection } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import { listSets, prependOrReplaceFinding, type Restorable } from './restorable.ts'
import type { Survey } from './survey.ts'

/** Looks for a backup of the volumes that are lost, or that lie on a silent host. Only a seen loss refuses the plan. */
export async function addLostVolumeFinding(
  { topology, without, folder, file }: ValidPlaybook,
  survey: Survey,
  connection: Connection,
  io: Io,
): Promise<Survey> {
  const { facts, findings, restorable: other } = survey
  if (!topology.backup || isAccepted(topology, DATA_LOST) || (other && other.data.is !== 'intact'))
    return survey
  const silent = [...without, ...survey.unreachable.keys()]
  const lost = listMissingVolumes(topology, facts)
  const unseen = locateVolumes(topology, facts).flatMap(one =>
    'host' in one && silent.includes(one.host)
      ? { ...one, why: `lies on ${one.host}, which does not answer` }
      : [],
  )
  const missing = lost.length > 0 ? lost : unseen
  if (missing.length === 0) return survey
  const sets = await listSets(topology.backup.store, folder, connection, io)
  const withFinding = (restorable: Restorable): Survey => ({
    ...survey,
    restorable,
    findings: prependOrReplaceFinding(findings, restorable.finding),
  })
  if ('unreadable' in sets) {
    const seen = lost.find(({ volume, host }) => host !== undefined && isBackedUp(volume.decision))
    if (!seen) return survey
    const message = `volume ${seen.volume.name} ${seen.why}, and the backup store cannot be read: ${sets.unreadable}`
    const help = `\`${formatCommand({ verb: 'backup list', file })}\` must work first`
    return withFinding({
      finding: createFinding(DATA_LOST, getVolumePath(seen.volume), message, help),
      data: { is: 'unknown' },
    })
  }
  const listIn = ({ data }: SetSummary) =>
    missing.filter(({ volume }) => data.some(({ name, doubt }) => name === nameHolding(volume) && !doubt))
  const source = chooseSet(
    topology,
    sets,
    missing.map(({ volume }) => nameHolding(volume)),
  )
  const [first] = source ? listIn(source) : []
  if (!source || !first) return survey
  // A whole restore also brings a wiped node or a removed stack back, but needs every host.
  const needsNode = silent.length === 0 && missing.some(({ host }) => !host || !isActiveNode(facts, host))
  const volumes = needsNode ? undefined : listIn(source).map(({ volume }) => volume.name)
  const restore = formatCommand({ verb: 'restore', file, flags: { set: source.name, volume: volumes } })
  const finding = createFinding(
    DATA_LOST,
    getVolumePath(first.volume),
    `volume ${first.volume.name} ${first.why}, and backup set ${source.name} has it`,
    `\`${restore}\` brings it back`,
  )
  return withFinding({
    finding: silent.length > 0 ? { ...finding, severity: 'warning' } : finding,
    data: {
      is: 'lost',
      part: 'volume',
      wayBack: { set: source.name, ...(volumes && { volumes }) },
      ...(lost.length === 0 && { isUnseen: true }),
    },
    source,
  })
}

/** Returns the newest set that has this data. A mark counts against a set only if it may be for that data. */
function chooseSet(topology: Topology, sets: readonly SetSummary[], names: readonly string[]) {
  const listParts = ({ data }: SetSummary) => data.filter(({ name, doubt }) => names.includes(name) && !doubt)
  const complete = listCompleteSetsBestFirst(topology, sets)
  const best = complete.find(set => listParts(set).length > 0)
  if (!best) return undefined
  return sets.find(
    set =>
      set === best ||
      (complete.includes(set) &&
        set.set?.swarm.clusterId === best.set?.swarm.clusterId &&
        listParts(set).length === names.length &&
        assessData(listParts(set), [best]) === undefined),
  )
}
