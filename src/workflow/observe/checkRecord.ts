import {
  type PlaybookVersion,
  findAgreedRecord,
  getRecordPath,
  listDissentingHosts,
  listEditedKeys,
  listRecordHosts,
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
  return readRecordCopies(topology.name, listRecordHosts(topology), firstRound?.facts ?? new Map())
}

export const describeRun = ({ at, by }: PlaybookVersion): string => `on ${formatUtcTime(at)} by ${by}`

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
  const lastVersion = record?.begun ?? record?.applied
  if (lastVersion) findings.push(...checkCommitIsNotOlder(playbook, lastVersion))
  return findings
}

function checkCommitIsNotOlder(
  { cluster, folder }: ValidPlaybook,
  playbookVersion: PlaybookVersion,
): readonly Finding[] {
  const edits = cluster ? listEditedKeys(playbookVersion.sections, cluster.sections) : []
  if (edits.length === 0 || !playbookVersion.commit) return []
  const head = readHeadCommit(folder)
  if (!head || head.seconds >= playbookVersion.commit.seconds) return []
  const message = `this checkout (${head.id.slice(0, 8)}) is older than commit ${playbookVersion.commit.id.slice(0, 8)}, which was applied ${describeRun(playbookVersion)}, and differs in ${edits.join(', ')}`
  return [createFinding('RB1281', [], sanitizeOutput(message), 'run `git pull`, unless you mean to go back')]
}
