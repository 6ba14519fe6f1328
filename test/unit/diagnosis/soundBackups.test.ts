import { expect, it } from 'vitest'
import { chooseRestoreOptions, type MissingData } from '../../../src/diagnosis/dataItems.ts'
import {
  explainDamage,
  type ListedBackup,
  listBackupsWithLastPassedTrial,
  listMarks,
  isSoundBackup,
  showsDataLossOf,
} from '../../../src/diagnosis/soundBackups.ts'
import type { Assessment } from '../../../src/products/backupSets/assessment.ts'
import {
  archiveFileName,
  type BackupSet,
  type StoredDataPart,
} from '../../../src/products/backupSets/backupSet.ts'
import { loadExample } from '../../support/answers.ts'
import { chooseRestore, withSwarmOf } from '../../../src/diagnosis/chooseRestore.ts'
import { isBackupOf } from '../../../src/diagnosis/backupOwner.ts'

type Sets = readonly Partial<ListedBackup>[]

const topology = loadExample('volumes')
const swarm = { host: 'm1', address: '198.51.100.11', clusterId: 'ours' }
const worker = { host: 'w1', address: '198.51.100.31' }
const manifest = (changes = {}) => ({
  set: { cluster: 'volumes', parts: ['swarm'], swarm, dtr: {}, ...changes } as unknown as BackupSet,
})
const copy = (name: string) => ({ name, file: name, count: 100, unit: 'rows' }) as StoredDataPart
const withDb = (changes: Partial<StoredDataPart>) => ({ data: [{ ...copy('db'), ...changes }, copy('web')] })
const marked = (more = {}) => ({ assessment: { marked: 'why', ...more } as Assessment })
const markedFor = (part: string, more = {}) => marked({ marks: [{ part }], ...more })
const damaged = (file: string) => ({ damage: { [file]: 'differs' } })
const tried = (result = {}, part = 'db') => ({ trials: { [part]: { at: '', seconds: 1, ...result } } })
const failed = tried({ failure: 'corrupt' })
const incomplete = { missing: ['SHA256SUMS'] }
const ofOtherSwarm = manifest({ swarm: { ...swarm, clusterId: 'theirs' } })
const withoutDb = { data: [copy('web')] }
const sound: ListedBackup = { name: '', ...manifest(), ...withDb({}), missing: [], damage: {}, trials: {} }
const list = (backupSets: Sets) =>
  backupSets.map((changes, i) => ({ ...sound, name: i === 0 ? 'new' : 'old', ...changes }))

it.each<[string, string, Sets]>([
  ['is incomplete', 'old', [incomplete, {}]],
  ['is of another playbook', 'old', [manifest({ cluster: 'other' }), {}]],
  ['is of another swarm', 'old', [ofOtherSwarm, {}]],
  ['lacks it', 'old', [withoutDb, {}]],
  ['doubts it', 'old', [withDb({ doubt: 'new' }), {}]],
  ['is marked for it', 'old', [markedFor('db'), {}]],
  ['is marked for another', 'new', [markedFor('web'), {}]],
  ['has shrunk, and its mark names no part', 'old', [{ ...marked(), ...withDb({ count: 1 }) }, {}]],
  ['has it damaged', 'old', [damaged('db'), {}]],
  ['has a damaged manifest', 'old', [damaged('set.json'), {}]],
  ['has another damaged', 'new', [damaged('web'), {}]],
  ['has failed its trial', 'old', [failed, {}]],
  ['has failed the trial of another', 'new', [tried({ failure: 'corrupt' }, 'web'), {}]],
  ['is marked, and the old one damaged', 'old', [markedFor('db'), damaged('db')]],
  ['is damaged, and the old one has failed its trial', 'old', [damaged('db'), failed]],
])('if the new backup set %s, a volume comes from the %s one', (_, name, backupSets) => {
  const wanted = { parts: ['db'], isAlone: true, swarmIds: ['ours'] }
  expect(chooseRestore(topology, list(backupSets), { wanted })?.source.name).toBe(name)
})

it.each<[string, Sets]>([
  ['any damaged file', [damaged('swarm.tar'), {}]],
  ['a mark for one of its parts', [markedFor('web'), {}]],
  ['a mark and only one of its parts', [{ ...marked(), ...withoutDb }, {}]],
  ['the address of another manager', [manifest({ swarm: { host: 'm1', address: '198.51.100.99' } }), {}]],
])('a whole restore passes over a backup set with %s', (_, backupSets) => {
  expect(chooseRestore(topology, list(backupSets), { wanted: { parts: ['db', 'web'] } })?.source.name).toBe(
    'old',
  )
})

it.each<[Partial<ListedBackup>, string]>([
  [damaged('web'), 'new'],
  [markedFor('web'), 'new'],
  [damaged('db'), 'old'],
  [markedFor('db'), 'old'],
  [tried({ warning: 'has less' }), 'old'],
  [tried({}, 'web'), 'old'],
])('if the new backup set has %j, pruning spares the %s one as the last that passed', (changes, name) => {
  expect(listBackupsWithLastPassedTrial(list([{ ...tried(), ...changes }, tried()]), ['db'])).toMatchObject([
    { name },
  ])
})

it.each<[string, string, Partial<ListedBackup>]>([
  ['nothing else', 'new', {}],
  ['tags', 'old', marked()],
  ['a volume', 'old', markedFor('db', { keepsTags: true })],
  ['a file', 'old', incomplete],
  ['is damaged', 'old', damaged('dtr.tar')],
  ['has failed a trial', 'old', failed],
  ['DTR', 'old', manifest({ dtr: undefined })],
  ['has a snapshot', 'old', manifest({ images: { kind: 'snapshot' } })],
  ['is of another swarm', 'old', ofOtherSwarm],
])('if the new backup set lacks layers and %s, DTR comes from the %s one', (_, name, changes) => {
  const best = { ...sound, name: 'old' }
  const later = { ...sound, name: 'new', ...marked({ keepsTags: true }), ...changes }
  const loss = { isRestorableFrom: () => true }
  expect(chooseRestore(topology, [later, best, { ...later, name: 'oldest' }], { loss })?.source.name).toBe(
    name,
  )
})

it.each<[string, Sets]>([
  ['is incomplete', [incomplete]],
  ['has its unlock key damaged', [{ ...markedFor('db'), ...damaged(archiveFileName('papers')) }]],
  ['is of another swarm', [{ ...markedFor('db'), ...ofOtherSwarm }]],
  ['is from a former address', [{ ...markedFor('db'), ...manifest({ swarm: { ...swarm, address: 'a' } }) }]],
  ['is from a worker of today', [{ ...markedFor('db'), ...manifest({ swarm: { ...swarm, ...worker } }) }]],
  ['is sound, and so was passed over on purpose', [{}]],
])('does not take the swarm from a later backup set that %s', (_, later) => {
  const find = (sets: Sets) => chooseRestore(topology, list([...sets, {}]), { name: 'old' })?.laterSwarm?.name
  expect([find([markedFor('db')]), find(later)]).toEqual(['new', undefined])
})

it.each([
  ['http://a:5000/', 'local', true],
  ['https://b', 'nfs://export', true],
  ['https://b', 'local', false],
])('backup sets of https://a and %s, both on %s, are of one registry: %s', (externalUrl, storage, isSame) => {
  const { set: backupSet } = manifest({ registry: { externalUrl: 'https://a', storage } })
  expect(isBackupOf(backupSet, manifest({ registry: { externalUrl, storage } }).set, 'registry')).toBe(isSame)
})

it('counts damaged images against a restore of images alone', () => {
  const backupSet = { ...sound, ...damaged(archiveFileName('images')) }
  expect(explainDamage(backupSet, { parts: [], isAlone: true, hasImages: true })).toBe('differs')
})

const shrunk = withDb({ count: 9 })

it.each<[string, boolean, Sets]>([
  ['has a tenth left', false, [withDb({ count: 10 }), {}]],
  ['has less than a tenth left', true, [shrunk, {}]],
  ['is counted in another unit', false, [withDb({ count: 9, unit: 'files' }), {}]],
  ['was larger in the swarm before', true, [shrunk, ofOtherSwarm]],
  ['was larger only in a swarm beside its own', false, [shrunk, ofOtherSwarm, shrunk]],
  [
    'was larger before a reset',
    false,
    [{ ...shrunk, ...manifest({ swarm: { clusterId: 'new', followsReset: true } }) }, {}],
  ],
  ['was larger in another playbook', false, [shrunk, manifest({ cluster: 'other' })]],
  ['stays small after its mark', true, [shrunk, { ...shrunk, ...markedFor('db') }, {}]],
  ['stays small after a mark that names no part', true, [shrunk, { ...shrunk, ...marked() }, {}]],
  ['stays small after an incomplete set', true, [shrunk, { ...shrunk, ...incomplete }, {}]],
  ['stays small after an accepted loss', false, [shrunk, shrunk, {}]],
  ['shrinks after the mark of another', true, [shrunk, markedFor('web')]],
  ['is doubted in the first set', true, [withDb({ doubt: 'new' })]],
  ['stays absent after its mark', true, [withoutDb, { ...withoutDb, ...markedFor('db') }, {}]],
  ['stays absent after an accepted loss', false, [withoutDb, withoutDb, {}]],
])('a volume that %s is marked: %s', (_, isMarked, backupSets) => {
  const [created = sound, ...older] = list(backupSets)
  expect(listMarks(created, older, ['db', 'web']).map(({ part }) => part)).toEqual(isMarked ? ['db'] : [])
})

const lost = (part: string, more = {}) =>
  ({ part, volume: { name: part }, canComeAlone: true, ...more }) as MissingData
const [db, web] = [lost('db'), lost('web')]
const wiped = lost('db', { canComeAlone: false })

it.each<[string, MissingData[], Sets, string[], string[]?]>([
  ['volumes of one set', [db, web], [{}], ['db,web from new', 'db,web from new']],
  ['volumes of two sets', [db, web], [failed, {}], ['db from old', 'web from new']],
  ['volumes of which one is doubted', [db, web], [withDb({ doubt: 'new' })], ['web from new']],
  ['volumes of which one needs its node', [wiped, web], [{}], ['all from new', 'all from new']],
  ['such a volume while a host is silent', [wiped], [{}], ['db from new'], ['w2']],
  ['a lost volume with a damaged set', [db], [damaged('db')], ['db from new']],
  ['an unseen volume with a damaged set', [lost('db', { isUnseen: true })], [damaged('db')], []],
  [
    'a service whose last dump is empty',
    [lost('db', { volume: undefined })],
    [withDb({ count: 0 }), {}],
    ['all from old'],
  ],
])('chooses the restore for %s', (_, missing, backupSets, restores, silent = []) => {
  const ways = chooseRestoreOptions({ topology, facts: new Map(), lost: silent }, missing, list(backupSets))
  expect(ways.map(({ volumes, source }) => `${volumes?.join() ?? 'all'} from ${source.name}`)).toEqual(
    restores,
  )
})

const listBeforeNamed = (later: Sets, named = {}) => [...list(later), { ...sound, ...named, name: 'named' }]

it.each<[string, string[], Sets]>([
  ['is sound', [], [{}]],
  ['is marked for one volume', ['db'], [markedFor('web')]],
  ['has one volume damaged', ['web'], [damaged('db')]],
  ['is marked, and a sound one is passed over too', [], [markedFor('web'), {}]],
])('a later set that %s gives a restore the volumes %j', (_, volumes, later) => {
  const choice = chooseRestore(topology, listBeforeNamed(later), { name: 'named' })
  expect([choice?.source.name, [...(choice?.laterData.keys() ?? [])]]).toEqual(['named', volumes])
})

it.each<[string, string | undefined, Sets]>([
  ['copy', 'new', [marked()]],
  ['copy', 'old', [damaged('db'), marked()]],
  ['copy', undefined, [{}]],
  ['snapshot', undefined, [marked()]],
])('images kept as a %s have been overwritten by a later marked set: %s', (kind, name, later) => {
  const sets = listBeforeNamed(later, manifest({ images: { kind } }))
  const withRegistry = { ...loadExample('registry-ha'), ...topology }
  expect(chooseRestore(withRegistry, sets, { name: 'named' })?.laterImages?.name).toBe(name)
})

it('a set from other hosts is restored if it is the only one, but never one that lacks what was lost', () => {
  const sets = list([manifest({ swarm: { ...swarm, host: 'gone' } })])
  expect(chooseRestore(topology, sets)?.source.name).toBe('new')
  expect(chooseRestore(topology, sets, { loss: { isRestorableFrom: () => false } })).toBeUndefined()
})

it("a later set's swarm comes with its versions", () => {
  const { set } = manifest()
  const later = { ...sound, name: 'new', ...manifest({ versions: { engine: '23' } }) }
  expect(withSwarmOf(undefined, set)).toBe(set)
  expect(withSwarmOf(later, set)).toEqual({ ...later.set, swarm: { ...swarm, laterSet: 'new' } })
})

it('an incomplete set is not sound, and one of two marks is enough to show a loss', () => {
  expect(isSoundBackup({ ...sound, ...incomplete })).toBe(false)
  expect(showsDataLossOf({ ...sound, ...marked({ marks: [{ part: 'web' }, { part: 'db' }] }) }, ['db'])).toBe(
    true,
  )
})
