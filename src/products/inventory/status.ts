import { isRefusal } from '../../compile/accept.ts'
import type { StatusRow } from '../../compile/product.ts'
import { IMAGES_LOST } from '../../findings/backups.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findImageSample, listImageSampleQueries } from './facts.ts'
import { formatTagShare, listBrokenTags, nameSomeTags } from './inventory.ts'

export const SAMPLE_ITEM = 'own images'

function describeFailedSamplePulls(topology: Topology, facts: Facts): string | undefined {
  const { tags = [] } = findImageSample(topology, facts) ?? {}
  const broken = listBrokenTags({ tags })
  if (broken.length === 0) return undefined
  return `${formatTagShare(broken.length, tags.length)} that were tested cannot be pulled: ${nameSomeTags(broken)}`
}

/** Returns why the users' images cannot be pulled. Undefined if they can be pulled, or if the playbook accepts that error. */
export function explainBrokenImages(topology: Topology, facts: Facts): string | undefined {
  return checkSampledImagesCanBePulled(topology, facts).find(finding => isRefusal(topology, finding))?.message
}

export function checkSampledImagesCanBePulled(topology: Topology, facts: Facts): readonly Finding[] {
  const reason = findImageSample(topology, facts)?.unlisted
  if (reason !== undefined)
    return [createFinding('RB1124', [], `your own images were not checked: ${reason}`)]
  const message = describeFailedSamplePulls(topology, facts)
  if (message === undefined) return []
  const help =
    'check that the storage is mounted and has its files. If it does, push these tags again or delete them'
  return [createFinding(IMAGES_LOST, ['storage'], message, help)]
}

export function buildImageSamplePullStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  const [query] = listImageSampleQueries(topology, facts)
  const triedCount = findImageSample(topology, facts)?.tags?.length
  if (!query || triedCount === undefined) return []
  const allOfThem = formatTagShare(triedCount, triedCount)
  const detailIfNoneBroken = triedCount === 0 ? 'none found' : `${allOfThem} that were tested can be pulled`
  const state = explainBrokenImages(topology, facts) === undefined ? 'ok' : 'degraded'
  const detail = describeFailedSamplePulls(topology, facts) ?? detailIfNoneBroken
  return [{ item: SAMPLE_ITEM, host: query.host, state, detail }]
}
