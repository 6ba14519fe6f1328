import { scriptCommand } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import { parseOrReport } from '../../plan/stored.ts'
import type { Topology } from '../../playbook/topology.ts'
import { replicaHosts } from '../storage/target.ts'

export const LOSS_NOTE_FORMAT = 'runbook.loss/1'

export type ImageLoss = {
  /** The time at which runbook first saw the loss, in RFC 3339 format. */
  readonly since: string
  readonly symptom: string
  /** The id of DTR's swarm. A DTR in another swarm has not had this loss. */
  readonly swarm?: string
  /** The newest backup set, which this loss has marked. */
  readonly markedSet?: string
  /** A backup set whose restore has not brought everything back. */
  readonly triedSet?: string
}

/**
 * The file in which the registry's hosts remember a loss, since new pushes and test images hide its traces.
 * A note without `loss` ends the loss. Deleting the file would let a host that was off meanwhile bring the loss back.
 */
export type LossNote = {
  readonly format: typeof LOSS_NOTE_FORMAT
  /** Number of the note, raised with each change. The note with the highest one counts. */
  readonly revision: number
  readonly loss?: ImageLoss
  /** The storage of a backup set that was restored into another one. It may come back, with images that the set lacks. */
  readonly formerStorage?: string
}

export function getLossNotePath(cluster: string): string {
  return `/var/lib/runbook/lost-images.${cluster}.json`
}

export const lostImagesNoteFact: Fact<LossNote> = {
  name: 'inventory.loss',
  about:
    'The note of lost images that this host keeps for the playbook args {name}: null, or {revision, loss: {since, symptom}}. Without `loss`, the loss has ended.',
  scope: 'host',
  volatile: true,
  probe: args =>
    scriptCommand('[ ! -e "$1" ] || exec cat "$1"', 'runbook-loss-note', [
      getLossNotePath(requireStringArg(args, 'name')),
    ]),
  parse({ code, stdout }, args, _masked, report) {
    if (code !== 0) return undefined
    if (stdout === '') return null
    const path = getLossNotePath(requireStringArg(args, 'name'))
    return parseOrReport<LossNote>('lossNote', stdout, path, report)
  },
}

export function listLostImagesNoteQueries(topology: Topology) {
  const isMirrorWithNoImagesToLose = topology.registry?.mirrorOf && !topology.dtr
  const hostsWithRecordOfLoss = isMirrorWithNoImagesToLose ? [] : replicaHosts(topology)
  return hostsWithRecordOfLoss.map(host => factQuery(lostImagesNoteFact, host, { name: topology.name }))
}
