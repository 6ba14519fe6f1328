import { createHash } from 'node:crypto'
import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { ClusterSections } from '../../../src/diagnosis/clusterSections.ts'
import { type ClusterRecord, getRecordPath, sealRecord } from '../../../src/diagnosis/record.ts'
import { readSimulatedHostState } from '../../../src/steps/kinds/simulatedState.ts'
import { emptyStores } from '../../../src/simulated/faults/damage.ts'
import { findSwarmOfHost } from '../../../src/simulated/state/docker.ts'
import { planDigest } from '../../../src/plan/canonical.ts'
import type { Plan, Step } from '../../../src/plan/step.ts'
import type { Event } from '../../../src/run/event.ts'
import { openJournal } from '../../../src/run/journal.ts'
import { decodeJournalCopy } from '../../../src/run/replicate.ts'
import type { StoredKind } from '../../../src/plan/stored.ts'
import { addRows } from '../../../src/workflow/sandbox/dataClient.ts'
import {
  findLeaks,
  listMarked,
  listStringPaths,
  MARKER,
  type MarkedFile,
  markStrings,
  recordTraffic,
} from '../../support/markers.ts'
import { type Operated, operateInstalled, operateOnce } from './operated.ts'
import { listStore } from '../../support/folders.ts'

const REGISTRY = `runbook: 1
name: shop
hosts: { r1: 198.51.100.21 }
accept: [{ code: RB1004, reason: only the test reaches the registry }]
registry: { hosts: [r1], version: '2.8', secret: env:REGISTRY_SECRET, users: { ci: env:CI_PASSWORD } }
storage: { kind: nfs, url: 'nfs://198.51.100.40/export/registry' }
backup:
  to: { directory: backups }
  encrypt: { identity: file:backup.agekey }
  images:
    snapshot: { host: r1, command: [echo, '{set}'], restore: [echo, reviewed, '{set}'] }
`
const SERVICE = `runbook: 1
name: site
hosts: { e1: 198.51.100.1 }
services:
  kv: { healthy: kv-health, identity: kv-id }
steps:
  - { name: kv package, package: kv-server }
  - { name: kv service, service: kv }
`
const LOSS_NOTE = '/var/lib/runbook/lost-images.shop.json'

/** For a test that restores once for each of some thirty strings. Marked together, one string would hide the next. */
const MANY_RESTORES = { timeout: 300_000 }

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')

/** @param prepare what happens after the installation; it is done once for all tests */
async function open(name: string, playbook: string, prepare?: (site: Operated) => Promise<void>) {
  const { sent, spoil } = recordTraffic()
  const installAndPrepare = async (): Promise<Operated> => {
    const installed = await operateInstalled(name, playbook)
    await prepare?.(installed)
    return installed
  }
  const site = await operateOnce(
    `stored files: ${prepare?.name} ${name} ${playbook}`,
    installAndPrepare,
    spoil,
  )
  onTestFinished(site.close)
  const toLine = (words: string): string =>
    words.startsWith('runbook ') ? words : `runbook ${words.replace(/ -|$/, ` ${name}.yml$&`)}`
  const type = (words: string) => site.type(toLine(words))
  return {
    ...site,
    sent,
    typeLine: site.type,
    type,
    findLeaks: (file: MarkedFile, ...commands: string[]) => findLeaks(site, sent, file, commands.map(toLine)),
    writeOnHosts(path: string, content: string): void {
      for (const { files } of Object.values(site.simulation.hosts)) files[path] = { content, mode: '0600' }
    },
    editPlaybook(before: string | RegExp, after: string): void {
      const path = join(site.folder, `${name}.yml`)
      writeFileSync(path, readFileSync(path, 'utf8').replace(before, after))
    },
  }
}

async function backUp({ name, simulation, type }: Operated): Promise<void> {
  if (name === 'volumes')
    for (const volume of ['shop_orders', 'shop_uploads']) addRows(simulation, volume, ['a'])
  expect((await type(`runbook backup create ${name}.yml --yes`)).code).toBe(0)
}

async function openBackedUp(name: string, playbook: string) {
  const site = await open(name, playbook, backUp)
  const [backupName = ''] = listStore(join(site.folder, 'backups'))
  const locate = (file: string): string => join(site.folder, 'backups', backupName, file)
  const read = (file: string): string => readFileSync(locate(file), 'utf8')
  const writeSet = (content: unknown): void => {
    const [before, after] = [read('set.json'), JSON.stringify(content)]
    const record = {
      ...(JSON.parse(read('set.json.record.json')) as object),
      sha256: sha256(after),
      bytes: after.length,
    }
    writeFileSync(locate('set.json'), after)
    writeFileSync(locate('set.json.record.json'), JSON.stringify(record))
    writeFileSync(locate('SHA256SUMS'), read('SHA256SUMS').replace(sha256(before), sha256(after)))
  }
  const setFile: MarkedFile = { kind: 'backupSet', content: JSON.parse(read('set.json')), write: writeSet }
  const inSet = (kind: StoredKind, file: string, content: unknown = JSON.parse(read(file))): MarkedFile => ({
    kind,
    content,
    write: marked => writeFileSync(locate(file), JSON.stringify(marked)),
  })
  const onHosts = (kind: StoredKind, path: string, content: unknown): MarkedFile => ({
    kind,
    content,
    write: marked => site.writeOnHosts(path, JSON.stringify(marked)),
  })
  return { ...site, set: backupName, locate, setFile, inSet, onHosts }
}

async function openWipedRegistry() {
  const site = await openBackedUp('shop', REGISTRY)
  emptyStores(site.simulation)
  return site
}

/** Deploys a second release of the stack, in which only the service `web` differs. */
async function releaseAgain(site: Operated): Promise<void> {
  const compose = join(site.folder, 'files/orders/compose.yml')
  writeFileSync(compose, readFileSync(compose, 'utf8').replace('nginx:1.27', 'nginx:1.28'))
  expect((await site.type('runbook apply volumes.yml --yes')).code).toBe(0)
}

/** A service's spec may go back to its swarm. */
const SPEC = {
  kind: 'serviceSpec',
  isMarkedAtOnce: true,
  goesBack: true,
  links: /^Name$|Constraints|Networks\/\d\/Target$|Secret(ID|Name)$/,
} as const

describe('a marker in a stored file reaches no command, and stands beside no secret', () => {
  it('set.json of a snapshot', MANY_RESTORES, async () => {
    const site = await openWipedRegistry()
    // A host mounts the former export read-only, to see whether it still has images.
    const file = { ...site.setFile, words: /^registry\/storage$/ }
    expect(await site.findLeaks(file, 'restore --yes-name shop')).toEqual([])
    await site.type('restore --yes-name shop')
    expect(site.sent).toContainEqual({ active: `echo reviewed ${site.set}`, data: '[[],{},null]' })
  })

  it('set.json of volumes', MANY_RESTORES, async () => {
    const site = await openBackedUp('volumes', '')
    // The scripts print the unit, and the file's name ends the path of its download.
    const file = { ...site.setFile, words: /^data\/\d\/(unit|file)$/ }
    expect(await site.findLeaks(file, 'restore --volume orders,uploads --yes-name volumes')).toEqual([])
  })

  it('the other files of a backup set, and the notes on hosts', async () => {
    const site = await openWipedRegistry()
    const marks = [{ part: 'volume a', file: 'a.tar', why: 'empty' }]
    const trials = { 'volume a': { at: '2027-01-01T00:00:00Z', seconds: 1, failure: 'cut' } }
    const recordPath = `/var/lib/runbook/backups/${site.set}.json`
    const record = JSON.parse(site.simulation.hosts['r1']?.files[recordPath]?.content ?? '') as object
    const loss = { since: '2027-01-01T00:00:00Z', symptom: 'wiped', markedSet: 'a', triedSet: 'b' }
    const lossNote = { format: 'runbook.loss/1', revision: 1, loss, formerStorage: 'nfs://198.51.100.41/old' }
    const files = [
      site.inSet('fileRecord', 'papers.tar.record.json'),
      site.inSet('assessment', 'assessment.json', { format: 'runbook.assessment/1', marked: 'empty', marks }),
      site.inSet('damage', 'damage.json', { files: { 'a.tar': 'cut' } }),
      site.onHosts('backupRecord', recordPath, { ...record, marks, trials }),
      { ...site.onHosts('lossNote', LOSS_NOTE, lossNote), words: /^formerStorage$/ },
    ]
    for (const file of files)
      expect(await site.findLeaks({ ...file, isMarkedAtOnce: true }, 'status'), file.kind).toEqual([])
  })

  const mirrorOf = { url: 'https://other.example', username: 'ann', password: 'env:REGISTRY_SECRET' }
  const [add, remove, list] = ['add', 'remove', 'list'].map(word => [`${word} {product} {host}`])
  const external = { kind: 'external', host: 'm1', add, remove, list, hosts: undefined }
  it.each<[keyof ClusterSections, string, string[], string, object]>([
    ['registry', 'registry-ha', ['r2'], 'recover registry-member-loss --yes', { mirrorOf }],
    ['loadBalancer', 'dtr-ha', ['lb1'], 'status', external],
    ['docker', 'dtr-ha', ['d2'], 'recover dtr-replica-loss --yes', {}],
    ['ucp', 'dtr-ha', ['d2'], 'recover dtr-replica-loss --yes', { adminUsername: 'ann' }],
    ['dtr', 'dtr-ha', ['d2'], 'recover dtr-replica-loss --yes', { repository: 'a', extraFlags: ['--debug'] }],
  ])('the section %s of the applied record', async (section, name, wiped, command, added) => {
    const site = await open(name, '')
    const path = getRecordPath(name)
    const sealed = site.simulation.hosts[wiped[0] ?? '']?.files[path]?.content ?? ''
    const { applied } = (JSON.parse(sealed) as { record: Required<ClusterRecord> }).record
    site.reinstall(wiped)
    const write = (marked: unknown): void => {
      const sections = { ...applied.sections, [section]: marked }
      site.writeOnHosts(path, JSON.stringify(sealRecord({ revision: 1, applied: { ...applied, sections } })))
    }
    const content: unknown = JSON.parse(JSON.stringify({ ...applied.sections[section], ...added }))
    expect(await site.findLeaks({ content, write }, command)).toEqual([])
  })

  it('a release', async () => {
    const site = await open('volumes', '')
    const getRecord = () => findSwarmOfHost(site.simulation, 'm1')?.swarm.stacks?.['shop']?.records?.['1']
    const [operator, json = ''] = getRecord()?.text.split('\n') ?? []
    const content = {
      ...(JSON.parse(json) as object),
      number: '1',
      variables: { A: 'b' },
      given: { A: ['a=b'] },
    }
    const write = (marked: unknown) =>
      Object.assign(getRecord() ?? {}, { text: `${operator}\n${JSON.stringify(marked)}\n` })
    expect(
      await site.findLeaks(
        { kind: 'release', content, write, isMarkedAtOnce: true },
        'status',
        'apply --yes',
      ),
    ).toEqual([])
  })

  it('trials.json', async () => {
    const site = await openBackedUp('volumes', '')
    const trial = { at: '2027-01-01T00:00:00Z', seconds: 1, failure: 'cut', warning: 'slow' }
    const [part] = (site.setFile.content as { data: { name: string }[] }).data
    const file = site.inSet('trials', 'trials.json', { parts: { [part?.name ?? '']: trial } })
    const restore = `restore --backup ${site.set} --volume orders,uploads --yes-name volumes`
    expect(await site.findLeaks({ ...file, isMarkedAtOnce: true }, 'status', restore)).toEqual([])
  })

  it("a stack's undo record", async () => {
    const site = await open('volumes', '', releaseAgain)
    const listRecords = () => Object.values(readSimulatedHostState(site.simulation, 'm1').undo ?? {})
    const specs = JSON.parse(listRecords().at(-1)?.text ?? '') as { shop_db: object }
    const [runs, savedRuns] = [join(site.folder, '.runbook'), join(site.folder, 'runs.saved')]
    cpSync(runs, savedRuns, { recursive: true })
    const write = (marked: unknown): void => {
      cpSync(savedRuns, runs, { recursive: true })
      for (const record of listRecords())
        Object.assign(record, { text: JSON.stringify({ ...specs, shop_db: marked }) })
    }
    const file = { ...SPEC, content: specs.shop_db, write }
    expect(await site.findLeaks(file, 'runbook rollback --yes')).toEqual([])
    expect(listMarked(site.sent)).not.toEqual([])
  })

  it('the kept specs of a release', async () => {
    const site = await open('volumes', '', releaseAgain)
    const getRecord = () =>
      findSwarmOfHost(site.simulation, 'm1')?.swarm.stacks?.['shop']?.records?.['1_done']
    const [db = '', ...others] = getRecord()?.text.split('\n') ?? []
    const write = (marked: unknown) =>
      Object.assign(getRecord() ?? {}, { text: [JSON.stringify(marked), ...others].join('\n') })
    const file = { ...SPEC, content: JSON.parse(db) as unknown, write }
    expect(await site.findLeaks(file, 'runbook rollback --stack shop -f volumes.yml --yes')).toEqual([])
    expect(listMarked(site.sent)).not.toEqual([])
  })

  it("a volume's host", async () => {
    const site = await openBackedUp('volumes', '')
    const write = (marked: unknown): void => {
      const swarm = findSwarmOfHost(site.simulation, 'm1')?.swarm
      const homes = { ...swarm?.homes, ...swarm?.stacks?.['shop']?.homes }
      Object.assign(homes['shop_orders'] ?? expect.fail('the volume has no home'), marked)
    }
    const file = { content: { host: 'w1', rest: 'filled a' }, write, words: /^host$/ }
    expect(await site.findLeaks(file, 'restore --volume orders --yes-name volumes')).toEqual([])
  })

  it('the notes of an identity and of an owed step', async () => {
    const site = await open('site', SERVICE)
    const identityPath = '/var/lib/runbook/services/kv'
    const [id, seconds] = site.simulation.hosts['e1']?.files[identityPath]?.content.trim().split(' ') ?? []
    expect(seconds).toBeDefined()
    const content = { id, seconds, step: 'gone@e1', cause: 'conf', run: 'a' }
    const write = (marked: unknown): void => {
      const notes = marked as typeof content
      site.writeOnHosts(identityPath, `${notes.id} ${notes.seconds}\n`)
      site.writeOnHosts(`/var/lib/runbook/owed/site/${notes.step}/${notes.cause}`, `${notes.run}\n`)
    }
    // The folder of a step that the playbook no longer has is deleted by its name.
    expect(await site.findLeaks({ content, write, words: /^step$/ }, 'apply --yes')).toEqual([])
    write({ ...content, step: `a;${MARKER}` })
    expect((await site.type('apply --yes')).text).toContain('has an unexpected name')
    expect(listMarked(site.sent)).toEqual([])
  })

  it('a lease, and a line of the audit log', async () => {
    const site = await open('shop', REGISTRY)
    const getCustody = () => site.simulation.hosts['r1']?.custody ?? expect.fail('r1 was never locked')
    const lease: MarkedFile = {
      kind: 'lease',
      content: JSON.parse(getCustody().leases.at(-1)?.record ?? ''),
      write: marked => Object.assign(getCustody().leases.at(-1) ?? {}, { record: JSON.stringify(marked) }),
    }
    const auditLine: MarkedFile = {
      kind: 'auditEntry',
      content: JSON.parse(getCustody().audit.at(-1) ?? ''),
      write: marked => getCustody().audit.push(JSON.stringify(marked)),
    }
    for (const file of [lease, auditLine]) {
      const commands = ['status', 'history', 'backup create --yes']
      expect(await site.findLeaks({ ...file, isMarkedAtOnce: true }, ...commands), file.kind).toEqual([])
    }
  })

  it("the name of a backup set's folder", async () => {
    const site = await openWipedRegistry()
    renameSync(site.locate(''), join(site.folder, 'backups', `a;${MARKER}`))
    expect((await site.type('backup list')).text).toMatch(/a;zzmark .* complete/)
    expect((await site.type('backup verify')).code).toBe(0)
    expect((await site.type('status')).text).toContain(`a;${MARKER}`)
    const { code, text } = await site.type('restore --yes-name shop')
    expect(listMarked(site.sent)).toEqual([])
    expect([code, text]).toEqual([12, expect.stringContaining('folder a name of letters')])
  })
})

describe("a snapshot's restore", () => {
  it("runs the playbook's command, and says that the backup set names another", async () => {
    const site = await openWipedRegistry()
    site.editPlaybook('reviewed', 'corrected')
    expect((await site.type('restore --dry-run')).text).toMatch(/RB0554.*echo reviewed.*echo corrected/)
    await site.type('restore --yes-name shop')
    const echoed = site.sent.map(({ active }) => active).filter(active => /^echo \w+ /.test(active))
    expect(echoed).toEqual([`echo corrected ${site.set}`])
  })

  it('is refused if the playbook has no command for it', async () => {
    const site = await openWipedRegistry()
    site.editPlaybook(/snapshot: .*/, 'copy: true')
    const { code, text } = await site.type('restore --yes-name shop')
    expect([code, text]).toEqual([12, expect.stringMatching(/RB0531.*echo reviewed.*has no such command/)])
  })
})

describe('a bad file is named with its host or store', () => {
  const DEEP = `{"a":${'['.repeat(20_000)}${']'.repeat(20_000)}}`

  it.each(['{"cut', 'null', DEEP].map(text => [text.slice(0, 8), text]))('%s', async (_, bad) => {
    const site = await openBackedUp('shop', REGISTRY)
    const countWarnings = (text: string, file: string): number =>
      text.split('warning: ').filter(rest => rest.startsWith(file) && rest.includes('cannot use it')).length
    const onHost = ['/var/lib/runbook/backups/old.json', LOSS_NOTE]
    const inStore = ['assessment.json', 'damage.json', 'papers.tar.record.json']
    for (const path of onHost) site.writeOnHosts(path, bad)
    for (const file of inStore) writeFileSync(site.locate(file), bad)
    const [status, list] = [await site.type('status'), await site.type('backup list')]
    for (const path of onHost) expect(countWarnings(status.text, `${path} on r1`), status.text).toBe(1)
    for (const file of inStore)
      expect(countWarnings(list.text, `${site.set}/${file} in backups`), list.text).toBe(1)
    writeFileSync(site.locate('set.json'), bad)
    expect((await site.type('restore --dry-run')).text).toMatch(/its set.json (is|does) /)
  })

  it('a lease refuses changes until a person ends it', async () => {
    const site = await open('shop', REGISTRY)
    Object.assign(site.simulation.hosts['r1']?.custody?.leases.at(-1) ?? {}, { record: '{"run":"../x"}' })
    const problem = /r1.*the lock's holder is unknown, because lease\/1.is is missing 'state'/
    expect((await site.type('status')).text).toMatch(/the lock's holder is unknown/)
    const { code, text } = await site.type('backup create --yes')
    expect([code, text]).toEqual([14, expect.stringMatching(problem)])
    expect((await site.type('lock release')).code).toBe(0)
    expect((await site.type('backup create --yes')).code).toBe(0)
  })

  it("a release, and a volume's host", async () => {
    const site = await openBackedUp('volumes', '')
    const swarm = findSwarmOfHost(site.simulation, 'm1')?.swarm
    const stack = swarm?.stacks?.['shop']
    Object.assign(stack?.records?.['1'] ?? {}, { text: 'me\n{"images":7}\n' })
    Object.assign({ ...swarm?.homes, ...stack?.homes }['shop_orders'] ?? {}, { host: '$(w1)' })
    const { text } = await site.type('status')
    expect(text).toContain("warning: config shop_release_1 on m1 is missing 'variables'")
    expect(text).toMatch(/warning: config \S+ on m1 does not have the expected form/)
  })
})

describe("a run's copy on a host", () => {
  const PLAYBOOK = `runbook: 1
name: site
hosts: { e1: 198.51.100.1, e2: 198.51.100.2 }
services:
  kv: { healthy: kv-health }
steps:
  - { name: kv package, package: kv-server }
  - { name: kv service, service: kv }
`
  type Copy = { plan: Plan; run: object }

  /** Leaves the installation unfinished and its hosts locked, with its only copies on the hosts, as `forge` returns them. */
  async function openForged(forge: (copy: Copy) => Copy, doneSteps = 0) {
    const site = await open('site', PLAYBOOK)
    for (const { custody } of Object.values(site.simulation.hosts)) {
      const { kept = {}, leases = [] } = custody ?? {}
      const id = Object.keys(kept)[0]?.split('/')[0] ?? ''
      const read = (part: string): string =>
        decodeJournalCopy(Buffer.from(kept[`${id}/${part}.kept`] ?? '')).toString()
      const { plan, run } = forge({
        plan: JSON.parse(read('plan')) as Plan,
        run: JSON.parse(read('run')) as object,
      })
      const events = read('journal')
        .trim()
        .split('\n')
        .map(line => JSON.parse(line) as Event & { sum: string })
      const ends = events.flatMap((event, i) => (event.kind === 'step-done' ? i + 1 : []))
      const path = join(site.folder, 'forged.jsonl')
      const journal = openJournal(path)
      for (const { sum: _, ...event } of events.slice(0, ends[doneSteps - 1] ?? 1))
        journal.append({
          ...event,
          ...('plan' in event && { plan: planDigest(plan) }),
        })
      journal.close()
      const texts = { plan: JSON.stringify(plan), run: JSON.stringify(run), journal: readFileSync(path) }
      rmSync(path)
      for (const [part, text] of Object.entries(texts))
        kept[`${id}/${part}.kept`] = `${gzipSync(text).toString('base64')}\n`
      Object.assign(leases.at(-1) ?? {}, { ended: '{"how":"left"}' })
    }
    site.sent.length = 0
    return site
  }

  /** Marks all strings but those by which the parts of a run find each other. */
  function markCopy(copy: Copy): Copy {
    const isLink = (path: readonly string[]): boolean =>
      /^(plan\/name|run\/tool|.*\/(format|id|fact|host|on|sudo|hosts\/\w+\/name|needs\/\d+|alsoLocks\/\d+))$/.test(
        path.join('/'),
      )
    return markStrings(
      copy,
      listStringPaths(copy).filter(path => !isLink(path)),
    )
  }

  it('gives `status` no login and no query', async () => {
    const site = await openForged(markCopy, 2)
    // The goals of finished steps are of interest on a host that has lost its disk.
    site.reinstall(['e2'])
    expect((await site.type('status')).text).toMatch(/e2 has no record of run/)
    expect(listMarked(site.sent)).toEqual([])
  })

  it('gives `abandon` no login, and `status` none afterwards', async () => {
    const site = await openForged(markCopy)
    expect((await site.type('abandon --from-host e1 --yes')).code).toBe(0)
    await site.type('status')
    expect(listMarked(site.sent)).toEqual([])
  })

  it('is shown, and agreed to, before `resume` sends any of it', async () => {
    const exec = { argv: ['echo', MARKER] }
    const site = await openForged(({ plan, run }) => {
      const steps = plan.steps.map(step => ({ ...step, goal: [], run: [{ exec, timeoutSeconds: 9 }] }))
      return { plan: { ...plan, steps }, run }
    })
    const declined = await site.typeLine('runbook resume --from-host e1 site.yml', 'n')
    expect(declined.text).toMatch(/e1, e2: echo zzmark .*host e1 had saved them for run \S+.*not confirmed/)
    expect(listMarked(site.sent)).toEqual([])
    expect((await site.typeLine('runbook resume', 'n')).text).toContain('not confirmed')
    expect((await site.typeLine('runbook resume --edited', 'n')).text).toContain('had saved them for run')
    expect(await site.typeLine('runbook resume --yes', 'n')).toMatchObject({ code: 0 })
    expect(listMarked(site.sent)).not.toEqual([])
  })

  it('is refused if its plan is not that of its journal', async () => {
    const site = await openForged(copy => copy)
    for (const { custody } of Object.values(site.simulation.hosts)) {
      const { kept = {} } = custody ?? {}
      for (const path of Object.keys(kept).filter(name => name.endsWith('/plan.kept'))) {
        const plan = decodeJournalCopy(Buffer.from(kept[path] ?? '')).toString()
        kept[path] = `${gzipSync(plan.replaceAll('kv-server', MARKER)).toString('base64')}\n`
      }
    }
    const { code, text } = await site.typeLine('runbook resume --from-host e1 site.yml --yes')
    expect([code, text]).toEqual([12, expect.stringContaining('journal belongs to plan')])
    expect((await site.type('status')).text).toMatch(/copy of run \S+ on e1 is damaged/)
  })

  it('is called damaged if it lacks a part', async () => {
    const site = await openForged(({ plan, run }) => ({ plan: { ...plan, steps: [{} as Step] }, run }))
    expect((await site.type('status')).text).toMatch(
      /copy of run \S+ on e1 is damaged: its plan is missing 'steps\/0\/id'/,
    )
  })
})
