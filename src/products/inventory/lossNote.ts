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
  /** The id of the swarm in which DTR ran when the images were lost. The loss does not apply to a DTR in another swarm. */
  readonly swarm?: string
  /** The name of the newest backup that runbook has flagged as incomplete because of this loss. */
  readonly markedSet?: string
  /** The name of a backup that was already restored, but did not bring back all lost images. */
  readonly triedSet?: string
}

/**
 * A file on each registry host which records that images were lost. It is needed because later pushes, including those of
 * runbook's test images, hide the signs of the loss.
 * When the loss is resolved, the file is rewritten without `loss`. If it were deleted instead, the outdated file of a host that
 * was off at that time would make runbook report the loss again.
 */
export type LossNote = {
  readonly format: typeof LOSS_NOTE_FORMAT
  /** Increases with each change of the file. If the hosts have different files, the highest revision wins. */
  readonly revision: number
  readonly loss?: ImageLoss
  /**
   * The storage that the registry used before a backup was restored into a different storage. The old storage may become
   * available again, and may hold images that the backup lacks.
   */
  readonly formerStorage?: string
}

export function getLossNotePath(cluster: string): string {
  return `/var/lib/runbook/lost-images.${cluster}.json`
}

export const lostImagesNoteFact: Fact<LossNote> = {
  name: 'inventory.loss',
  about:
    "This host's record of lost images for the playbook args {name}: null, or {revision, loss: {since, symptom}}. A record without `loss` means that the loss has been resolved.",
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
