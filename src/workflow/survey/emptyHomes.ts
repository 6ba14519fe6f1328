import type { Io } from '../../adapters/terminal/io.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import { listMissingVolumes } from '../../diagnosis/volumes.ts'
import type { Finding } from '../../findings/finding.ts'
import { listVolumeQueries } from '../../procedures/apply/volumes/converge.ts'
import { getVolumePath } from '../../products/volumes/declared.ts'
import type { Connection } from './hostSessions.ts'
import { readMissingFacts } from './knownLoss.ts'
import type { ValidPlaybook } from './load.ts'
import { addLostHoldings } from './lostHoldings.ts'
import type { Survey } from './survey.ts'

/** A pin names its node, so a wiped host that a recovery lets join would start the service empty. Reports such a loss as `apply` does. */
export async function checkJoiningHomes(
  playbook: ValidPlaybook,
  survey: Survey,
  connection: Connection,
  io: Io,
): Promise<readonly Finding[]> {
  const { topology, without } = playbook
  const joins = survey.plan.steps.filter(({ kind }) => /^(swarm|ucp)\.(re)?join/.test(kind))
  const wiped = joins.map(({ host }) => host).filter(host => diagnoseHost(survey.facts, host).is === 'empty')
  if (wiped.length === 0) return []
  const silent = [...without, ...survey.unreachable.keys()]
  const facts = await readMissingFacts(
    listVolumeQueries(topology, survey.facts),
    survey.facts,
    silent,
    connection,
  )
  const lost = listMissingVolumes(topology, facts).filter(({ host = '' }) => wiped.includes(host))
  if (lost.length === 0) return []
  const paths = lost.map(({ volume }) => getVolumePath(volume).join())
  const { findings } = await addLostHoldings(playbook, { ...survey, facts, findings: [] }, connection, io)
  return findings.filter(({ path }) => paths.includes(path.join()))
}
