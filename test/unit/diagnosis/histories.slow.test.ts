// Takes every history of up to four backups through fetching, lineage and choice, and compares the result with the rule in histories.ts.
import { expect, it } from 'vitest'
import { chooseRestore } from '../../../src/diagnosis/chooseRestore.ts'
import { withLineage } from '../../../src/diagnosis/lineage.ts'
import { explainDamage, type ListedBackup, mustBeNamed } from '../../../src/diagnosis/soundBackups.ts'
import type { BackupSet } from '../../../src/products/backupSets/backupSet.ts'
import type { Takeover } from '../../../src/products/backupSets/takeover.ts'
import { tagCluster } from '../../../src/products/restic/commands.ts'
import { listSetsToFetch } from '../../../src/workflow/observe/repositorySets.ts'
import { loadExample } from '../../support/answers.ts'
import { chooseByRule, type History, KINDS_OF_BACKUP, listHistories, type Made } from './histories.ts'

const topology = loadExample('volumes')
const describeSwarm = (swarm: BackupSet['swarm']) =>
  ({ cluster: topology.name, parts: [], swarm }) as unknown as BackupSet
const SETS = {
  old: describeSwarm({ host: 'm1', address: '198.51.100.11', clusterId: 'first' }),
  new: describeSwarm({ host: 'n1', address: '203.0.113.11', clusterId: 'second', origin: 'first' }),
}
const TAGS = { old: tagCluster(SETS.old), new: tagCluster(SETS.new) }
/** Backups are made at the odd minutes, and the takeover happens at an even one. */
const TIMES = Array.from({ length: 9 }, (_, minute) => new Date(minute * 60_000).toISOString())
const loss = { isRestorableFrom: () => true }

function toListedBackup({ cluster, state }: Made, position: number): ListedBackup {
  return {
    ...{ name: String(position), set: SETS[cluster], keptAt: TIMES[2 * position + 1] ?? '' },
    ...{ data: [], missing: [], trials: {}, damage: state === 'damaged' ? { 'papers.tar': 'differs' } : {} },
    ...(state === 'marked' && { assessment: { format: 'runbook.assessment/1', marked: 'it has shrunk' } }),
  }
}

function chooseByProgram({ oldestFirst, takeoverAfter }: History, named?: number): number | undefined {
  const namedSet = named === undefined ? undefined : String(named)
  const at = takeoverAfter === undefined ? undefined : TIMES[2 * takeoverAfter]
  const takeover = { cluster: topology.name, set: 'pruned', successor: 'second', replaced: ['first'] }
  const takeovers: Takeover[] = at === undefined ? [] : [{ ...takeover, at }]
  const sets = [...oldestFirst.entries()]
    .filter(([, { isInRestic }]) => isInRestic)
    .map(([position, { cluster }]) => ({
      ...{ snapshot: '', name: String(position), cluster: TAGS[cluster] },
      ...{ madeMs: (2 * position + 1) * 60_000, failedTrials: 0 },
    }))
  const listing = { is: 'read', host: 'm1', sets, takeovers, hasData: true } as const
  const newestFirst = oldestFirst.map(toListedBackup).toReversed()
  const inFolder = oldestFirst.map(({ controller }) => controller === 'here')
  for (;;) {
    const stored = withLineage(
      newestFirst.filter(({ name }) => inFolder[Number(name)]),
      takeovers,
    )
    const wanted = listSetsToFetch(topology, listing, stored, namedSet)
    for (const { name } of wanted) inFolder[Number(name)] = true
    if (wanted.length > 0) continue
    const listed = stored.map(one => (one.name === namedSet ? { ...one, isNamed: true as const } : one))
    const source = chooseRestore(topology, listed, { loss })?.source
    const isRestored = source && !mustBeNamed(source) && explainDamage(source) === undefined
    return isRestored ? Number(source.name) : undefined
  }
}

function listWrongChoices(histories: Iterable<History>, isNamed: boolean) {
  const wrong = []
  let count = 0
  for (const history of histories)
    for (const named of isNamed ? history.oldestFirst.keys() : [undefined]) {
      const [expected, chosen] = [chooseByRule(history, named), chooseByProgram(history, named)]
      if (chosen !== expected) wrong.push({ ...history, named, expected, chosen })
      count++
    }
  return { count, wrongCount: wrong.length, examples: wrong.slice(0, 2) }
}

const ALL_RIGHT = { wrongCount: 0, examples: [] }

it.each(KINDS_OF_BACKUP)('a restore takes the right one of up to four backups, the first being %j', first => {
  const count = first.cluster === 'old' ? 55_815 : 28_850
  expect(listWrongChoices(listHistories([first], 4), false)).toEqual({ count, ...ALL_RIGHT })
})

it.each(KINDS_OF_BACKUP)('a repair takes the named one of up to three backups, the first being %j', first => {
  const count = first.cluster === 'old' ? 6651 : 3554
  expect(listWrongChoices(listHistories([first], 3), true)).toEqual({ count, ...ALL_RIGHT })
})
