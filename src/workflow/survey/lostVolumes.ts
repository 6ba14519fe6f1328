import { listCompleteSetsBestFirst } from '../../adapters/stores/sets.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { locateVolumes } from '../../diagnosis/volumes.ts'
import { createFinding } from '../../findings/finding.ts'
import { DATA_LOST } from '../../findings/volumes.ts'
import { getVolumePath, nameHolding } from '../../products/volumes/declared.ts'
import type { Connection } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import { listSets, type Restorable } from './restorable.ts'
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
  const located = locateVolumes(topology, facts).flatMap(one => ('host' in one ? one : []))
  const lost = located.flatMap(one => (one.is === 'lost' ? one : []))
  const missing = lost.length > 0 ? lost : located.filter(({ host }) => silent.includes(host))
  if (missing.length === 0) return survey
  const sets = await listSets(topology.backup.store, folder, connection, io)
  const listIn = ({ data }: NonNullable<Restorable['source']>) =>
    missing.filter(({ volume }) => data.some(({ name, doubt }) => name === nameHolding(volume) && !doubt))
  const source =
    'unreadable' in sets
      ? undefined
      : listCompleteSetsBestFirst(topology, sets).find(set => listIn(set).length > 0)
  const [first] = source ? listIn(source) : []
  if (!source || !first) return survey
  // A whole restore also brings a wiped node back, but needs every host.
  const needsNode = silent.length === 0 && missing.some(({ host }) => !isActiveNode(facts, host))
  const volumes = needsNode ? undefined : listIn(source).map(({ volume }) => volume.name)
  const restore = formatCommand({ verb: 'restore', file, flags: { set: source.name, volume: volumes } })
  const why = first.is === 'lost' ? first.why : `lies on ${first.host}, which does not answer`
  const finding = createFinding(
    DATA_LOST,
    getVolumePath(first.volume),
    `volume ${first.volume.name} ${why}, and backup set ${source.name} has it`,
    `\`${restore}\` brings it back`,
  )
  const restorable: Restorable = {
    finding: silent.length > 0 ? { ...finding, severity: 'warning' } : finding,
    data: {
      is: 'lost',
      part: 'volume',
      wayBack: { set: source.name, ...(volumes && { volumes }) },
      ...(lost.length === 0 && { isUnseen: true }),
    },
    source,
  }
  return {
    ...survey,
    restorable,
    findings: [restorable.finding, ...findings.filter(({ code }) => code !== DATA_LOST)],
  }
}
