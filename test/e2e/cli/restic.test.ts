import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { exit } from '../../../src/os/exit.ts'
import type { Plan } from '../../../src/plan/step.ts'
import { readEngineState } from '../../../src/simulated/state/docker.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { editPlaybook, operateInstalled, operateOnce, type Operated } from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'
import { listStore } from '../../support/folders.ts'

const RESTIC = '  restic: { repository: /mnt/restic, password: env:S3_SECRET }\n'

let site: Operated
afterEach(() => site.close())

async function type(command: string, code = 0): Promise<string> {
  const screen = await site.type(`runbook ${command} volumes.yml`)
  expect(screen.code, screen.text).toBe(code)
  return screen.text
}
const findRepositoryKey = (): string =>
  Object.keys(site.simulation.shared).find(key => key.startsWith('restic ')) ?? ''
const getSnapshots = () =>
  (site.simulation.shared[findRepositoryKey()] as { snapshots: { [id: string]: { tags: string } } }).snapshots

async function openShop(spoil?: SimulationOptions['spoil']): Promise<void> {
  site = await operateInstalled('volumes', '', spoil)
  addRows(site.simulation, 'shop_orders', ['order'])
  addRows(site.simulation, 'shop_uploads', ['photo'])
  editPlaybook(site, 'backup:\n', `backup:\n${RESTIC}`)
}

async function openBackedUpShop(spoil?: SimulationOptions['spoil']): Promise<void> {
  const prepare = async () => {
    await openShop()
    await type('backup create')
    return site
  }
  site = await operateOnce('shop in restic', prepare, spoil)
}

describe('a backup set with restic', () => {
  it('has pointers in place of its data, and is listed, verified, tried and restored', async () => {
    await openShop()
    expect(await type('backup create --backup one')).toContain('Install restic, from the distribution')
    const folder = join(site.folder, 'backups/one')
    expect(readdirSync(folder).filter(file => /^volume.*(tar|dump)$/.test(file))).toEqual([])
    expect(readFileSync(join(folder, 'set.json'), 'utf8')).toContain('"runbook.backup/2"')
    expect(await type('backup list')).toMatch(/\([1-9][\d.]* k?B added to restic\)/)
    await type('backup verify')
    expect(await type('backup trial')).toContain('volume shop_orders')

    site.reinstall(['w1', 'w2'])
    await type('restore')
    expect([listRows(site.simulation, 'shop_orders'), listRows(site.simulation, 'shop_uploads')]).toEqual([
      ['order'],
      ['photo'],
    ])
    await type('status')
  })

  it('is opened by the hosts of a restore side by side', async () => {
    await openBackedUpShop()
    site.reinstall(['w1', 'w2'])
    const { stdout } = await site.type('runbook restore volumes.yml --dry-run --json')
    const { steps } = (JSON.parse(stdout) as { plan: Plan }).plan
    const findNeeds = (id: string) => steps.find(step => step.id.startsWith(id))?.needs
    expect(findNeeds('restic.install@w2')).toEqual(findNeeds('restic.install@w1'))
    expect(findNeeds('volume.restore@')).toEqual(
      expect.arrayContaining(['restic.open@w1:volumes', 'restic.open@w2:volumes']),
    )
  })

  it('is downloaded before its service stops, or gives back one path', async () => {
    await openBackedUpShop()
    addRows(site.simulation, 'shop_uploads', ['later photo'])
    expect(await type('restore --volume uploads --path photo')).toContain(
      'photo is now in volume shop_uploads.restored-',
    )
    expect(await type('restore --volume uploads --verbose')).toMatch(
      /Download volume shop_uploads.*Stop shop_web/,
    )
    expect(listRows(site.simulation, 'shop_uploads')).toEqual(['photo'])
  })

  it('loses its snapshots when it is pruned, unless the repository is append-only', async () => {
    await openShop()
    editPlaybook(site, 'backup:\n', 'backup:\n  keep: 1\n')
    const listSets = () => [...new Set(Object.values(getSnapshots()).map(({ tags }) => tags.split(',')[0]))]
    await type('backup create --backup one')
    await type('backup create --backup two')
    expect(listSets()).toEqual(['set=two'])
    editPlaybook(site, '/mnt/restic,', '/mnt/restic, prune: false,')
    await type('backup create --backup three')
    expect(listSets()).toEqual(['set=two', 'set=three'])
  })

  it('keeps its snapshots while a copy of its folder names them', async () => {
    await openShop()
    editPlaybook(site, 'backup:\n', 'backup:\n  keep: 1\n')
    await type('backup create --backup one')
    const saved = Object.keys(getSnapshots())
    cpSync(join(site.folder, 'backups/one'), join(site.folder, 'backups/one (keep!)'), { recursive: true })
    expect(await type('backup create --backup two')).toContain('removed the old backup one')
    expect(Object.keys(getSnapshots())).toEqual(expect.arrayContaining(saved))
  })

  it.each([
    { printed: 'unreadable ID', code: 0, problem: 'cannot be read completely', isDamaged: true },
    { printed: 'errors', code: 0, problem: 'the restic repository has errors', isDamaged: false },
    { printed: '', code: 3, problem: 'its snapshots could not be checked', isDamaged: false },
  ])('is not verified if the check finds: $problem', async ({ printed, code, problem, isDamaged }) => {
    await openBackedUpShop(
      wrapSessions(session => {
        const stream: typeof session.stream = async (line, output, timeoutMs) => {
          if (line.argv[3] !== 'runbook-restic-check')
            return (await session.stream?.(line, output, timeoutMs)) ?? exit(1)
          output.write(printed.replace('ID', line.argv.at(-1) ?? ''))
          return exit(code)
        }
        return { stream }
      }),
    )
    expect(await type('backup verify', 12)).toContain(problem)
    expect((await site.type('runbook backup list volumes.yml')).text.includes('damaged')).toBe(isDamaged)
  })

  it('is damaged by the loss of a snapshot, until all is read again', async () => {
    await openShop()
    await type('backup create --backup one')
    const saved = { ...getSnapshots() }
    for (const id of Object.keys(saved)) Reflect.deleteProperty(getSnapshots(), id)
    expect(await type('restore --volume uploads', 15)).toContain('has no snapshot')
    expect(readEngineState(site.simulation, 'w2').volumes['shop_uploads']).toBeDefined()
    expect(await type('backup verify', 12)).toContain('is not in the restic repository')
    Object.assign(getSnapshots(), saved)
    expect(await type('restore --volume uploads --backup one', 12)).toContain(
      'is not in the restic repository',
    )
    await type('backup verify --read-data 10', 12)
    expect(await type('backup verify')).toContain('reading 100 %')
    expect(await type('backup list')).not.toContain('damaged')
  })

  it.each([
    ['with restic', RESTIC],
    ['without restic', ''],
  ])('that is marked no longer counts as a loss after a restore from a set %s', async (_, section) => {
    await openShop()
    editPlaybook(site, RESTIC, section)
    expect((await type('backup create --backup good')).includes('RB0578')).toBe(section === '')
    if (section === '') editPlaybook(site, 'backup:\n', `backup:\n${RESTIC}`)
    Object.assign(readEngineState(site.simulation, 'w1').volumes['shop_orders'] ?? {}, {
      files: { setup: '' },
    })
    expect(await type('backup create --backup bad')).toContain('backup bad is marked')
    await type('restore --volume orders')
    expect(await type('status')).not.toContain('RB1443')
  })

  it('is not pruned by its own backup, although another set is dated later', async () => {
    await openShop()
    editPlaybook(site, 'backup:\n', 'backup:\n  keep: { daily: 1 }\n')
    await type('backup create --backup future')
    const record = join(site.folder, 'backups/future/set.json.record.json')
    writeFileSync(record, readFileSync(record, 'utf8').replace(/("keptAt": ")\d{4}/, '$12999'))
    await type('backup create --backup new')
    expect(listStore(join(site.folder, 'backups'))).toEqual(['future', 'new'])
  })

  it('is refused by a playbook that names no repository', async () => {
    await openBackedUpShop()
    editPlaybook(site, RESTIC, '')
    expect(await type('restore --volume uploads', 12)).toContain('RB0571')
    expect(await type('backup trial', 12)).toContain('RB0571')
    expect(await type('backup verify', 12)).toContain("has no 'backup.restic'")
    expect(await type('backup list')).not.toContain('damaged')
  })
})

describe('a restic repository', () => {
  it('has its password asked for before anything runs', async () => {
    await openBackedUpShop()
    editPlaybook(site, 'env:S3_SECRET', 'env:UNSET')
    for (const command of ['backup create', 'backup trial', 'restore --volume uploads'])
      expect(await type(command, exits.unanswered)).toMatch(/^(?!.*Open the restic).*a secret is missing/)
  })

  it('is created by one host only, since another that misses it sees another folder', async () => {
    await openShop()
    const plan = await type('backup create --dry-run --verbose')
    expect(plan.match(/Open the restic repository/g)?.length).toBeGreaterThan(1)
    expect(plan.match(/or create it/g)).toHaveLength(1)
  })

  it('that is gone is not created again, and status does not miss it', async () => {
    await openBackedUpShop()
    Reflect.deleteProperty(site.simulation.shared, findRepositoryKey())
    await type('status')
    expect(await type('backup create', 15)).toContain('finds no restic repository at /mnt/restic')
    expect(findRepositoryKey()).toBe('')
  })
})

describe("a restic repository's health", () => {
  const DAMAGE = 'runbook: data in the restic repository is missing or damaged\n'
  const failScripts = (failures: Map<string, string>) =>
    wrapSessions(session => {
      const fail = ({ argv }: { argv: readonly string[] }) => {
        const message = failures.get(argv[3]?.replace('runbook-restic-', '') ?? '')
        return message === undefined ? undefined : exit(3, '', message)
      }
      return {
        stream: async (line, ...rest) => fail(line) ?? (await session.stream?.(line, ...rest)) ?? exit(1),
        async exec(line, options) {
          const failure = fail(line)
          if (failure) options.onLine('err', failure.stderr.trim())
          return failure ?? session.exec(line, options)
        },
      }
    })

  it('has the damage that a restore meets, through a new backup, until all data is checked', async () => {
    const failures = new Map([['fetch-volume', DAMAGE]])
    await openBackedUpShop(failScripts(failures))
    const [older] = listStore(join(site.folder, 'backups'))
    await type('backup create --backup newer')
    expect(await type('status')).toContain('repository never verified')
    const { next, text } = await site.type('runbook restore volumes.yml --volume uploads')
    expect(next).toEqual([`runbook restore volumes.yml --backup ${older} --volume shop_uploads`])
    expect(text).not.toContain('RB_RESTIC')
    failures.clear()
    expect(await type('restore --volume uploads')).toContain(`Restore of backup ${older}`)
    editPlaybook(site, 'backup:\n', 'backup:\n  keep: 1\n')
    expect(await type('backup create', 15)).not.toContain('removed the old')
    await type('backup verify --read-data 10', 12)
    expect(await type('status', exits.unsteady)).toMatch(/repository DAMAGED.*explain RB0577/)
    await type('backup verify')
    expect(await type('status')).toContain('repository verified')
  })

  it('lets a damaged set be fetched again, also after the new controller has made a backup', async () => {
    const failures = new Map([['print-set', DAMAGE]])
    await openBackedUpShop(failScripts(failures))
    rmSync(join(site.folder, 'backups'), { recursive: true })
    await type('backup create')
    expect(await type('backup fetch')).toContain('cannot be read completely')
    failures.clear()
    expect(await type('backup fetch')).toContain('fetched backup')
    expect(await type('backup list')).not.toMatch(/damaged|incomplete/)
  })

  it('has repeated failures to prune, and a set whose files were not saved', async () => {
    const failures = new Map([['forget', 'locked']])
    await openBackedUpShop(failScripts(failures))
    editPlaybook(site, 'backup:\n', 'backup:\n  keep: 1\n')
    await type('backup create')
    await type('backup create')
    expect(await type('status', exits.unsteady)).toContain('last 2 attempts to prune')
    failures.set('save-set', 'full')
    expect(await type('backup create')).not.toContain('removed the old')
    expect(await type('status', exits.unsteady)).toContain("is missing the last backup's own files")
  })

  it('has the older sets whose snapshots another job has forgotten', async () => {
    await openBackedUpShop()
    const older = Object.keys(getSnapshots())
    expect(await type('backup create --lock-timeout 1h --commands')).toContain('RB_RESTIC_LOCK_WAIT=3600s')
    for (const id of older) Reflect.deleteProperty(getSnapshots(), id)
    await type('backup verify')
    mkdirSync(join(site.folder, 'backups/index'))
    expect(await type('backup list')).toMatch(/^(?!.*index).*damaged/)
    expect(await type('status')).toContain('it had lost 1 backup')
  })
})

describe('a new controller with empty hosts', () => {
  function loseSite(): void {
    for (const folder of ['backups', '.runbook'])
      rmSync(join(site.folder, folder), { recursive: true, force: true })
    site.reinstall(Object.keys(site.topology.hosts))
  }

  it('is pointed to the repository without a change, and one repair brings the data back', async () => {
    await openBackedUpShop()
    loseSite()
    const before = JSON.stringify(site.simulation.hosts)
    const status = await site.type('runbook status volumes.yml')
    expect(status.next).toEqual(['runbook repair volumes.yml'])
    expect(status.text).toContain('may have backups')
    expect(await type('backup list')).toContain('runbook backup fetch volumes.yml')
    expect(await type('repair --dry-run')).toContain('Install restic')
    expect(await type('apply --dry-run')).toContain('RB0576')
    expect(JSON.stringify(site.simulation.hosts)).toBe(before)
    await type('repair')
    expect(listRows(site.simulation, 'shop_orders')).toEqual(['order'])
  })

  it('is not listed again after the stage that has fetched its sets', async () => {
    const scripts: string[] = []
    await openBackedUpShop(
      wrapSessions(session => ({
        probe(lines, options) {
          scripts.push(...lines.map(({ argv }) => argv[3] ?? ''))
          return session.probe(lines, options)
        },
      })),
    )
    loseSite()
    await type('repair')
    // The fetch, and the look after it.
    expect(scripts.filter(name => name === 'runbook-restic-list-sets')).toHaveLength(2)
  })

  it('fetches a set again whose file the folder has lost, before it takes an older one', async () => {
    await openBackedUpShop()
    addRows(site.simulation, 'shop_orders', ['later'])
    await type('backup create --backup noon')
    writeFileSync(join(site.folder, 'backups/noon/volume-shop_orders.restic.json'), '{')
    site.reinstall(['w1'])
    await type('repair')
    expect(listRows(site.simulation, 'shop_orders')).toEqual(['order', 'later'])
  })

  it('gets no empty cluster from apply', async () => {
    await openBackedUpShop()
    loseSite()
    expect(await type('apply --yes', 12)).toMatch(/fetched backup.*RB1120/)
  })

  it('makes a first installation, if there is no repository yet', async () => {
    await openShop()
    loseSite()
    editPlaybook(site, '/mnt/restic', "'s3:https://s3.example.com/new'")
    await type('apply --yes')
  })
})

describe('a host whose distribution has an old restic', () => {
  const SHA256 = 'a'.repeat(64)
  const offerOldVersion = wrapSessions(session => ({
    async probe(lines, options) {
      const exits = await session.probe(lines, options)
      return exits.map(answer =>
        answer.stdout === 'version=\nend=1\n' ? exit(0, 'version=\noffered=0.14.0\nend=1\n') : answer,
      )
    },
  }))

  it('refuses the backup until the playbook names a program, which a bundle must have', async () => {
    await openShop(offerOldVersion)
    expect(await type('backup create', 12)).toContain(
      'w1 needs restic 0.18.0 or later, and its distribution has 0.14.0',
    )
    editPlaybook(
      site,
      '/mnt/restic,',
      `/mnt/restic, program: { url: 'https://example.com/restic.bz2', sha256: ${SHA256} },`,
    )
    editPlaybook(site, 'backup:\n', 'bundle: bundle\nbackup:\n')
    expect(await type('backup create', 12)).toContain('the bundle does not contain restic')
    editPlaybook(site, 'bundle: bundle\n', '')
    expect(await type('backup create')).toContain('Install restic, from https://example.com/restic.bz2')
  })

  it('gets it from a bundle, which takes only the file with the checksum', async () => {
    let served = 'another program'
    const server = createServer((_, response) => response.end(served)).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/restic`
    const sha256 = createHash('sha256').update('restic').digest('hex')
    await openShop(offerOldVersion)
    editPlaybook(site, '/mnt/restic,', `/mnt/restic, program: { url: '${url}', sha256: ${sha256} },`)
    editPlaybook(site, 'backup:\n', 'bundle: bundle\nbackup:\n')
    expect(await type('bundle', 15)).toContain(`and ${sha256} is expected`)
    served = 'restic'
    await type('bundle')
    expect(await type('backup create')).toContain('Install restic, from bundle/restic-')
  })
})
