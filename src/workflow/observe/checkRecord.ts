import {
  type Edition,
  findAgreedRecord,
  getRecordPath,
  listDissentingHosts,
  listEditedKeys,
  listRecordKeepers,
  readRecordCopies,
  type RecordCopies,
} from '../../diagnosis/record.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatUtcTime } from '../../views/layout.ts'
import { readHeadCommit } from './headCommit.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'

type FirstRound = Pick<Observation, 'firstRound'>

export function getRecordCopies(
  { topology }: Pick<ValidPlaybook, 'topology'>,
  { firstRound }: FirstRound,
): RecordCopies {
  return readRecordCopies(topology.name, listRecordKeepers(topology), firstRound?.facts ?? new Map())
}

export const describeRun = ({ at, by }: Edition): string => `on ${formatUtcTime(at)} by ${by}`

/** Warns of copies of the record that are not used, and of a playbook that is older than the applied one. */
export function checkRecord(playbook: ValidPlaybook, observation: FirstRound): readonly Finding[] {
  const copies = getRecordCopies(playbook, observation)
  const path = getRecordPath(playbook.topology.name)
  const findings: Finding[] = []
  for (const [host, recordOrDefect] of copies) {
    const isUnusable = typeof recordOrDefect === 'string'
    if (!isUnusable) continue
    findings.push(
      createFinding('RB1282', [], `${path} is ${recordOrDefect}, and is not used`, undefined, host),
    )
  }
  for (const host of listDissentingHosts(copies))
    findings.push(
      createFinding(
        'RB1283',
        [],
        `${path} differs from the other hosts' copies, and is not used`,
        undefined,
        host,
      ),
    )
  const record = findAgreedRecord(copies)
  const lastEdition = record?.begun ?? record?.applied
  if (lastEdition) findings.push(...checkCommitIsNotOlder(playbook, lastEdition))
  return findings
}

function checkCommitIsNotOlder({ cluster, folder }: ValidPlaybook, edition: Edition): readonly Finding[] {
  const edits = cluster ? listEditedKeys(edition.sections, cluster.sections) : []
  if (edits.length === 0 || !edition.commit) return []
  const head = readHeadCommit(folder)
  if (!head || head.seconds >= edition.commit.seconds) return []
  const message = `this checkout (${head.id.slice(0, 8)}) is older than commit ${edition.commit.id.slice(0, 8)}, which was applied ${describeRun(edition)}, and differs in ${edits.join(', ')}`
  return [createFinding('RB1281', [], sanitizeOutput(message), 'run `git pull`, unless you mean to go back')]
}
