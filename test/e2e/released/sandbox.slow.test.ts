import { execFileSync, spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { shipped } from '../../support/shipped.ts'
import { unpackReleases } from './versions.ts'
import { listStore } from '../../support/folders.ts'
import { acceptRisksFor, withoutKnownRisk } from './risks.ts'

const releases = unpackReleases()
const releasesWith = (path: string) => releases.filter(([, released]) => existsSync(join(released, path)))

/** Starts a sandbox in a copy of a release's folder. `run` runs a command there, expects its exit code, and returns its output. */
function startSandbox(released: string, folder: string, upLine = 'sandbox up') {
  const copy = mkdtempSync(join(released, 'copy-'))
  cpSync(join(released, folder), copy, { recursive: true })
  const runIn = (cwd: string, line: string, code = 0): string => {
    acceptRisksFor(line, cwd)
    const options = { cwd, env: { PATH: process.env['PATH'] }, encoding: 'utf8' } as const
    const { status, stdout, stderr } = spawnSync(process.execPath, [shipped, ...line.split(' ')], options)
    expect(withoutKnownRisk(status, stderr), `${line}\n${stdout}${stderr}`).toBe(code)
    return stdout
  }
  const greeting = runIn(copy, upLine)
  const cwd = folder.endsWith('sandbox') ? copy : join(copy, 'sandbox')
  onTestFinished(() => void runIn(cwd, 'sandbox down'))
  return { cwd, greeting, run: (line: string, code?: number) => runIn(cwd, line, code) }
}

const listSeries = (metrics: string): readonly string[] => metrics.match(/^runbook_.*\}/gm) ?? []

const parseLines = (text: string): object[] =>
  text
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as object)

it.each(releasesWith('sandbox'))(
  'a sandbox of %s comes up with its stack, and its host still off',
  (version, released) => {
    const { greeting, run } = startSandbox(released, 'sandbox')
    expect(greeting).toMatch(/\d simulated hosts\n +w1: .*off/)
    expect(run('history --json')).toContain('"outcome":"done"')
    run('sandbox repair')
    // That version did not pin a service whose volume has no backup.
    if (version === '62d1fbdd') {
      expect(run('plan stack.yml --detailed-exitcode', 2)).toMatch(
        /1 change on 1 host[^]*Without a restart, pin shop_cache to m1/,
      )
      run('apply stack.yml --yes')
    }
    run('plan stack.yml --detailed-exitcode')
  },
  60_000,
)

it.each(releasesWith('backups-volumes'))(
  'the dumped and the copied volume in a backup set of %s are restored on new hosts',
  (version, released) => {
    const { cwd, run } = startSandbox(released, 'backups-volumes', 'sandbox up stack.yml --bare')
    cpSync(join(released, 'backups-volumes/backups'), join(cwd, 'backups'), { recursive: true })
    const [soundSet = ''] = listStore(join(cwd, 'backups')).sort()
    expect(run(`backup verify stack.yml --backup ${soundSet}`)).toContain('is complete')
    run('restore stack.yml --yes-name stack')
    expect(run('sandbox data shop_orders')).toMatch(/milk[^]*tea|tea[^]*milk/)
    expect(run('sandbox data shop_uploads')).toMatch(/a\.png[^]*b\.png/)
    if (!existsSync(join(cwd, 'backups/damaged'))) return
    // The later backup set has `sugar` too. Its damaged dump is that of shop_jobs in 0779a06d, and since then that of shop_orders.
    const volumes = ['shop_orders', 'shop_jobs', 'shop_pages', '/srv/reports']
    const contents = volumes.map(volume => run(`sandbox data ${volume}`))
    expect(contents[0]?.includes('sugar')).toBe(version === '0779a06d')
    expect(contents.join('')).toMatch(/mail[^]*home[^]*q1\.pdf/)
    if (version !== '0779a06d') expect(run('sandbox data shop_events')).toContain('login')
  },
  120_000,
)

describe.each(releasesWith('status/stack-down.json'))(
  'what %s printed',
  { timeout: 120_000 },
  (_, released) => {
    const read = (name: string): string => readFileSync(join(released, 'status', name), 'utf8')

    it("of a stack's releases is still listed, and the stack returns to the first one", () => {
      const { run } = startSandbox(released, 'sandbox')
      expect(parseLines(run('history stack.yml --stack shop --json'))).toMatchObject(
        parseLines(read('releases.jsonl')),
      )
      run('sandbox repair')
      run('rollback --stack shop --to 1 -f stack.yml --yes')
      const newest = parseLines(run('history stack.yml --stack shop --json')).at(-1)
      expect(newest).toMatchObject({ number: 5, returnsTo: 1, variables: { TAG: '1.27-alpine' } })
    })

    it('as the last release is rolled back, by requests that are made from the live specs', () => {
      const { cwd, run } = startSandbox(released, 'sandbox')
      const [, , before, last] = parseLines(read('releases.jsonl')) as {
        run: string
        images: { web: string }
      }[]
      run('sandbox repair')
      const origin = join(cwd, '.runbook/runs', last?.run ?? '', 'run.json')
      writeFileSync(origin, readFileSync(origin, 'utf8').replaceAll('/srv/ops/volumes/sandbox', cwd))
      const runs = join(cwd, '.runbook/runs')
      const earlierRuns = readdirSync(runs)
      run(`rollback ${last?.run ?? ''} --yes`)
      // Only those keep a pin.
      const rollback = readdirSync(runs).find(name => /^\d/.test(name) && !earlierRuns.includes(name)) ?? ''
      const changes = readFileSync(join(runs, rollback, 'plan.json'), 'utf8').match(
        /(?<="change": ?")[\w-]+/g,
      )
      expect(changes).toEqual(['undo', 'own-config'])
      expect(parseLines(run('history stack.yml --stack shop --json')).at(-1)).toMatchObject({
        outcome: 'undone',
      })
      const tag = before?.images.web.split(':')[1] ?? ''
      expect(tag).not.toBe(last?.images.web.split(':')[1])
      // The release's own backup gets older each day, and `status` ends with 0 only if none is due.
      run('backup create stack.yml --yes')
      expect(run('status stack.yml --verbose')).toContain(`web ${tag}`)
    })

    it('for monitoring has the same series, keys and verdict today, and names the home of a volume', () => {
      const { run } = startSandbox(released, 'sandbox')
      const series = listSeries(run('status stack.yml --format prometheus'))
      expect(series).toEqual(expect.arrayContaining([...listSeries(read('stack-down.prom'))]))
      const [verdict = ''] = read('stack-down.check.txt').split('.')
      expect(run('status stack.yml --check', 2)).toContain(verdict)
      const report = run('status stack.yml --json', 11)
      const earlierKeys = Object.keys(JSON.parse(read('stack-down.json')) as object)
      expect(Object.keys(JSON.parse(report) as object)).toEqual(expect.arrayContaining(earlierKeys))
      expect(report).toContain('Volume shop_orders is on w1')
    })
  },
)

function unpackSandboxes(released: string): void {
  const input = brotliDecompressSync(readFileSync(join(released, 'sandboxes.tar.br')))
  mkdirSync(join(released, 'sandboxes'))
  execFileSync('tar', ['-x', '-C', join(released, 'sandboxes')], { input })
}

/** Starts a sandbox, and tells its last run where the playbook is now. */
function startInterrupted(released: string, name: string) {
  const { cwd, run } = startSandbox(released, `sandboxes/${name}/sandbox`)
  const runs = readdirSync(join(cwd, '.runbook/runs')).filter(id => /^\d/.test(id))
  const origin = join(cwd, '.runbook/runs', runs.sort().at(-1) ?? '', 'run.json')
  writeFileSync(origin, readFileSync(origin, 'utf8').replaceAll(`/srv/ops/${name}/sandbox`, cwd))
  return run
}

describe.each(releasesWith('status/stack-damaged.prom'))(
  'a sandbox of %s',
  { timeout: 120_000 },
  (version, released) => {
    /** Later versions have a volume of MongoDB too, and four more sandboxes. */
    const isFirstArchive = version === '0779a06d'
    const read = (name: string): string => readFileSync(join(released, 'status', name), 'utf8')
    beforeAll(() => unpackSandboxes(released))

    it('has its releases, pins and series, and the trials and damage of its backup sets', () => {
      const { greeting, run } = startSandbox(released, 'sandboxes/shop/sandbox')
      expect(greeting).toMatch(/w1: .*off/)
      run('sandbox repair')
      expect(parseLines(run('history stack.yml --stack shop --json'))).toMatchObject(
        parseLines(read('releases.jsonl')),
      )
      expect(JSON.parse(run('backup list stack.yml --json'))).toMatchObject(
        JSON.parse(read('backups.json')) as object,
      )
      expect(listSeries(run('status stack.yml --format prometheus'))).toEqual(
        expect.arrayContaining([...listSeries(read('stack-damaged.prom'))]),
      )
      run('plan stack.yml --detailed-exitcode')
    })

    it('finishes the trial that was killed', () => {
      const run = startInterrupted(released, 'trial')
      const listTrialTimes = (): string[] => run('backup list stack.yml --json').match(/"at":"[^"]*"/g) ?? []
      const earlierTimes = listTrialTimes()
      run('resume')
      expect(listTrialTimes().filter(time => !earlierTimes.includes(time))).toHaveLength(
        isFirstArchive ? 5 : 6,
      )
      expect(run('sandbox data shop_orders')).toBe('shop_orders: tea, milk\n')
    })

    it('finishes the restore that was killed while its service was stopped', () => {
      const run = startInterrupted(released, 'restore')
      expect(run('resume')).toContain('2 rows in service shop_db; the backup had 2')
      expect(run('sandbox data shop_orders')).toBe('shop_orders: tea, milk\n')
    })

    it("has a service whose members' notes need no change", () => {
      startSandbox(released, 'sandboxes/etcd/sandbox').run('plan site.yml --detailed-exitcode')
    })

    it('serves without the replicas that were given up', () => {
      const { run } = startSandbox(released, 'sandboxes/dtr/sandbox')
      expect(run('status site.yml', 11)).toMatch(/Clients are served[^]*1 of 1 replica/)
    })

    if (isFirstArchive) return

    it('finishes the repair that was killed as it began to restore a volume', () => {
      const run = startInterrupted(released, 'repair')
      run('resume')
      expect(run('sandbox data shop_orders')).toBe('shop_orders: tea, milk\n')
    })

    it('finishes the release that was killed after its migration', () => {
      const run = startInterrupted(released, 'migration')
      run('resume')
      run('plan production.yml --set tag=2 --detailed-exitcode')
    })

    it('restores volumes from their snapshots', () => {
      const { run } = startSandbox(released, 'sandboxes/restic/sandbox')
      expect(JSON.parse(run('backup list stack.yml --json'))).toMatchObject(
        JSON.parse(read('backups-restic.json')) as object,
      )
      for (const volume of ['shop_orders', 'shop_uploads']) run(`sandbox data ${volume} late`)
      run('restore stack.yml --volume orders,uploads --yes-name volumes')
      expect(run('sandbox data shop_orders')).toBe('shop_orders: tea, milk\n')
      expect(run('sandbox data shop_uploads')).toBe('shop_uploads: a.png\n')
    })

    it('restores images from their snapshot', () => {
      const { run } = startSandbox(released, 'sandboxes/restic-registry/sandbox')
      run('sandbox break images')
      expect(run('restore registry-ha.yml --backup restic --yes-name registry-ha')).toContain(
        'comes back: the images',
      )
      run('sandbox pull team/app:1')
    })
  },
)

/** Ages are left out, since they grow. */
const parseReport = (text: string): object =>
  JSON.parse(text, (key, value: unknown) => (key === 'ageSeconds' ? undefined : value)) as object

describe.each(releasesWith('notes/restored.json'))('a sandbox of %s', { timeout: 120_000 }, (_, released) => {
  const read = (name: string): string => readFileSync(join(released, 'status', name), 'utf8')
  beforeAll(() => unpackSandboxes(released))

  it('knows its drills and its last restore, and wipes the spare hosts that it has claimed', () => {
    const { cwd, run } = startSandbox(released, 'sandboxes/spare/sandbox')
    const expectBackups = () =>
      expect(parseReport(run('backup list stack.yml --json'))).toMatchObject(
        parseReport(read('backups.json')),
      )
    expect(JSON.parse(run('drill history --json'))).toMatchObject(
      JSON.parse(read('drill-history.json')) as object,
    )
    rmSync(join(cwd, 'backups/second/restored.json'))
    expectBackups()
    expect(listSeries(run('status stack.yml --format prometheus'))).toEqual(
      expect.arrayContaining([...listSeries(read('stack-restored.prom'))]),
    )
    // The note in a set must be enough without that of the controller.
    cpSync(join(released, 'notes/restored.json'), join(cwd, 'backups/second/restored.json'))
    rmSync(join(cwd, '.runbook/stack.restored.json'))
    expectBackups()
    run('backup create stack.yml --yes')
    run('drill run drill.yml --yes')
  })

  it('has a swarm on other machines, which needs no change', () => {
    const { run } = startSandbox(released, 'sandboxes/moved/sandbox')
    expect(run('sandbox data shop_orders')).toBe('shop_orders: tea, milk\n')
    const { causes, backup } = JSON.parse(read('moved.json')) as { causes: object[]; backup: object }
    // The sentence for people has been reworded since. All other fields are as the release wrote them.
    const problem = 'a backup is due: no backup was made since backup last-night was restored'
    expect(JSON.parse(run('status runbook.yml --json', 18))).toMatchObject({
      causes: causes.map(cause => ({ ...cause, problem })),
      backup,
    })
    run('plan runbook.yml --detailed-exitcode')
  })

  it("has a successor in a replica's place, and needs no change but the balancer's new timing", () => {
    const { run } = startSandbox(released, 'sandboxes/successor/sandbox')
    // The stored backup gets older each day, and `status` ends with 0 only if none is due.
    run('backup create runbook.yml --yes')
    expect(run('status runbook.yml')).toContain('3 of 3 replicas')
    const expectOnlyBalancerToDiffer = () =>
      expect(JSON.parse(run('status runbook.yml --json'))).toMatchObject({
        verdict: 'ok',
        causes: [],
        drift: [{ step: expect.stringMatching(/^loadBalancer\.configure@/) as string }],
      })
    expectOnlyBalancerToDiffer()
    run('repair runbook.yml --yes')
    expectOnlyBalancerToDiffer()
    run('apply runbook.yml --yes')
    run('plan runbook.yml --detailed-exitcode')
  })

  it('finishes the run that has waived a check', () => {
    startInterrupted(released, 'waived')('resume --answer yes')
  })
})

describe.each(releasesWith('notes/takeovers.json'))(
  'a sandbox of %s',
  { timeout: 120_000 },
  (_, released) => {
    const readReport = (name: string): object =>
      parseReport(readFileSync(join(released, 'status', name), 'utf8'))
    beforeAll(() => unpackSandboxes(released))

    it('knows that its site was replaced, and passes over the newer backup of the old one', () => {
      const { run } = startSandbox(released, 'sandboxes/replaced/sandbox')
      expect(parseReport(run('backup list --json'))).toMatchObject(readReport('backups-replaced.json'))
      run('sandbox break images')
      // A restore fails unless every tag of its backup can be pulled.
      expect(run('restore --yes-name site')).toContain('Restore of backup second')
    })

    it('restores a swarm whose hosts have DNS names, and that advertises other addresses', () => {
      const { run } = startSandbox(released, 'sandboxes/named/sandbox')
      run('sandbox break disk m1 w1 w2')
      run('restore --yes-name named')
      expect(run('sandbox data shop_orders')).toBe('shop_orders: tea, milk\n')
    })

    it('knows its drill, and restores a backup that was made during one stop', () => {
      const { cwd, run } = startSandbox(released, 'sandboxes/spare/sandbox')
      cpSync(join(released, 'drills'), join(cwd, '.runbook/drills'), { recursive: true })
      expect(parseReport(run('drill history --json'))).toMatchObject(readReport('drill-history.json'))
      run('sandbox data shop_orders late')
      run('restore stack.yml --volume orders,uploads --yes-name stack')
      expect(run('sandbox data shop_orders')).toBe('shop_orders: tea, milk\n')
    })
  },
)

describe.each(releasesWith('status'))('the status that %s printed', (_, released) => {
  const schema = JSON.parse(
    readFileSync(join(findPackageRoot(), 'schemas/status.schema.json'), 'utf8'),
  ) as object
  const reports = readdirSync(join(released, 'status')).filter(
    name => name.endsWith('.json') && !/^(backups|drill-history|team)/.test(name),
  )
  it.each(reports)("in %s fits today's schema", name => {
    const validate = new Ajv2020({ strict: true, strictRequired: false }).compile(schema)
    const report: unknown = JSON.parse(readFileSync(join(released, 'status', name), 'utf8'))
    expect(validate(report), JSON.stringify(validate.errors)).toBe(true)
  })
})

it.each(releasesWith('status/repair.jsonl'))(
  "the events of a repair by %s fit today's schema",
  (_, released) => {
    const schema = JSON.parse(
      readFileSync(join(findPackageRoot(), 'schemas/events.schema.json'), 'utf8'),
    ) as object
    const validate = new Ajv2020({ strict: false }).compile(schema)
    // The last line is the status after the repair.
    for (const event of parseLines(readFileSync(join(released, 'status/repair.jsonl'), 'utf8')).slice(0, -1))
      expect(validate(event), JSON.stringify(event)).toBe(true)
  },
)
