import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { createBareHost, getOsState } from '../../../src/os/bareHost.ts'
import type { Plan } from '../../../src/plan/step.ts'
import { ensureEngineState } from '../../../src/simulated/state/docker.ts'
import { setStoreFiles } from '../../../src/simulated/state/storage.ts'
import {
  editFile,
  editPlaybook,
  installForTest,
  type Operated,
  operateInstalled,
  operateOnce,
  succeed,
} from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'

const SITE = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, d1: 198.51.100.21 }
docker: { version: '19.03' }
ucp: { version: 3.2.6, managers: [m1], adminPassword: env:UCP_ADMIN_PASSWORD }
dtr: { version: 2.7.6, replicas: [d1], externalUrl: https://dtr.example.com }
storage: { kind: nfs, url: nfs://198.51.100.40/export/dtr }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }
`
const DRILL = 'runbook drill run drill.yml --yes'
const OWN_EXPORT = 'nfs://203.0.113.40/dtr'

async function prepare(playbook = SITE): Promise<Operated> {
  const site = await operateInstalled('site', playbook)
  await succeed(site, 'runbook backup create site.yml --yes --backup night')
  await succeed(site, 'runbook new drill --playbook site.yml --scenario backup --yes')
  for (const n of [1, 2])
    site.simulation.hosts[`spare${n}`] = createBareHost(`spare${n}`, `203.0.113.20${n}`, {
      engine: '19.03.15',
    })
  return site
}

async function open() {
  const contacted = new Set<string>()
  const site = await operateOnce('spare hosts', prepare, connect => host => {
    contacted.add(host.name)
    return connect(host)
  })
  onTestFinished(site.close)
  return { site, contacted }
}

const listContainers = ({ simulation }: Operated) =>
  Object.keys(ensureEngineState(simulation, 'spare2').containers)
const useExport = (site: Operated) =>
  editFile(site, 'spare.yml', 'storage: null', `storage: { kind: nfs, url: ${OWN_EXPORT} }`)

describe('a drill on spare hosts', () => {
  it("wipes a kept copy, proves the set without production's hosts, and leaves its proof", async () => {
    const { site, contacted } = await open()
    useExport(site)
    editFile(site, 'drill.yml', '# checks:', 'checks: [{ name: It answers, run: uptime }]')
    await succeed(site, `${DRILL} --keep-copy`)
    expect(listContainers(site)).not.toEqual([])
    const { text } = await succeed(site, DRILL)
    expect(text).toContain('every objective met')
    expect(text).toMatch(
      /Wipe spare2.*Cut spare2 off.*Restore UCP \S+ from backup night on spare1.*done: It answers \[spare1]/,
    )
    expect([listContainers(site), [...contacted].sort()]).toEqual([[], ['spare1', 'spare2']])
    expect((await succeed(site, 'runbook drill report --format html')).text).toContain('<h2>Trend')
    rmSync(join(site.folder, '.runbook/site.restored.json'))
    expect((await succeed(site, 'runbook backup list site.yml')).text).toContain(
      'full restore: night, into site-spare',
    )
    expect((await succeed(site, 'runbook status site.yml --format prometheus')).text).toContain(
      'backup_restore_duration_seconds{',
    )
  })

  it("names its set's age, and keeps the set from a backup that is made meanwhile", async () => {
    let printed: Promise<string> | undefined
    const whenDrillActs = wrapSessions((session, host) => ({
      async exec(line, options) {
        if (host.name.startsWith('spare')) await (printed ??= backUp())
        return session.exec(line, options)
      },
    }))
    const site = await operateOnce('spare hosts', prepare, whenDrillActs)
    onTestFinished(site.close)
    editPlaybook(site, 'backup: {', 'backup: { keep: 1,')
    expect((await site.type('runbook drill run drill.yml', 'no')).text).toMatch(/\(night, made \d+ min ago\)/)
    const backUp = async (): Promise<string> => {
      await site.sleep(1000)
      return (await succeed(site, 'runbook backup create site.yml --yes')).text
    }
    await succeed(site, DRILL)
    expect(await printed).toContain('backup night is not deleted')
    expect(await backUp()).toContain('removed the old backup night')
  })

  it('says that images which the set lacks were not proved', async () => {
    const { site } = await open()
    editPlaybook(site, 'copy: true', 'elsewhere: on the tapes')
    await succeed(site, 'runbook backup create site.yml --yes')
    expect((await succeed(site, DRILL)).text).toContain('completed; not verified: images')
    expect((await succeed(site, 'runbook backup list site.yml')).text).not.toContain('full restore')
  })

  it('refuses each mistake in the playbook, and contacts no host', async () => {
    const { site, contacted } = await open()
    const right = readFileSync(join(site.folder, 'spare.yml'), 'utf8')
    const balancer =
      'backup: null\nloadBalancer: { kind: haproxy, hosts: [spare1], dtr: { name: DTR.example.com, port: 9443 } }'
    for (const [from, to, reason] of [
      ['site-spare', 'site', 'is also the name'],
      ['203.0.113.201', '198.51.100.11', "the address of host 'm1'"],
      ['203.0.113.201', '{ address: 198.51.100.11, port: 2222 }', "leads to 'hosts.m1'"],
      ['203.0.113.201', '198.51.100.40', "leads to 'storage'"],
      ['storage: null', '', "would inherit 'storage.url'"],
      ['storage: null', 'storage: { url: nfs://198.51.100.40/other }', "leads to 'storage'"],
      ['https://203.0.113.202', 'https://dtr.example.com:443', "leads to 'dtr.externalUrl'"],
      ['backup: null', balancer, "leads to 'dtr.externalUrl'"],
      [
        'backup: null',
        'backup: { to: { directory: ./files/../backups/ }, encrypt: { identity: file:backup.agekey } }',
        "the same 'backup.to'",
      ],
      ['disposable: true', 'disposable: true, mayReach: [198.51.100.0/24]', "'copy.mayReach'"],
      ['disposable: true', '', 'does not declare its hosts disposable'],
    ] as const) {
      writeFileSync(join(site.folder, 'spare.yml'), right.replace(from, to))
      const { code, text } = await site.type(DRILL)
      expect.soft([code !== exits.ok, text]).toEqual([true, expect.stringContaining(reason)])
    }
    expect(contacted.size).toBe(0)
  })

  const record = (cluster: string) => (site: Operated) =>
    Object.assign(site.simulation.hosts['spare2']?.files ?? {}, {
      [`/var/lib/runbook/applied.${cluster}.json`]: { content: '', mode: '0600' },
    })

  it.each<[string, (site: Operated) => unknown]>([
    ['spare2 is a host of site', record('site')],
    ["runbook's files of cluster other", record('other')],
    ["leads to 'hosts.d1'", site => (getOsState(site.simulation, 'spare2').address = '198.51.100.21')],
    [
      'volume db',
      site =>
        (ensureEngineState(site.simulation, 'spare2').volumes['db'] = {
          driver: 'local',
          options: {},
          files: {},
        }),
    ],
    [
      'is in use by site',
      site => {
        editFile(site, 'spare.yml', 'storage: null', 'storage: { kind: path, path: /mnt/images }')
        setStoreFiles(site.simulation, 'path:/mnt/images', { '.runbook-site.d1': 'runbook site d1' })
      },
    ],
  ])('changes nothing if the hosts say: %s', async (reason, spoil) => {
    const { site } = await open()
    spoil(site)
    const before = structuredClone(site.simulation.hosts)
    const { code, text } = await site.type(DRILL)
    expect([code, text]).toEqual([exits.refused, expect.stringContaining(reason)])
    expect(site.simulation.hosts).toEqual(before)
  })
})

it("never sends an open registry's spare host to production's storage", async () => {
  const sent: string[] = []
  const site = await installForTest(
    'registry-ha',
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
    connect => async host => {
      const session = await connect(host)
      const probe: typeof session.probe = (lines, options) => {
        if (host.name === 'spare1') sent.push(...lines.map(({ argv }) => argv.slice(3).join(' ')))
        return session.probe(lines, options)
      }
      return { ...session, probe }
    },
  )
  site.simulation.hosts['spare1'] = createBareHost('spare1', '203.0.113.201')
  await succeed(site, 'runbook backup create registry-ha.yml --yes')
  await succeed(site, 'runbook new drill --playbook registry-ha.yml --scenario backup --yes')
  await succeed(site, DRILL)
  expect((await succeed(site, DRILL)).text).toMatch(
    /done: (Put the|Restore the missing) images .*images: verified/,
  )
  expect(sent.filter(line => line.includes('198.51.100.') && !line.startsWith('runbook-copy-look'))).toEqual(
    [],
  )
})

it('restores a registry into a copy again only after a reset', async () => {
  const backup = 'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n'
  const site = await installForTest('registry-ha', backup)
  site.simulation.hosts['spare1'] = createBareHost('spare1', '203.0.113.201')
  await succeed(site, 'runbook backup create registry-ha.yml --yes')
  await succeed(site, 'runbook new drill --playbook registry-ha.yml --scenario backup --yes')
  const fill = 'runbook restore spare.yml --from registry-ha.yml --yes-name registry-ha-spare'
  await succeed(site, fill)
  expect((await site.type(fill)).text).toContain('refused the plan: RB0940')
  await succeed(site, 'runbook reset spare.yml --yes-name registry-ha-spare')
  await succeed(site, fill)
})

it("refuses a copy whose volume is production's NFS export", async () => {
  const { site } = await open()
  const remote =
    "  orders:\n  files: { driver_opts: { type: nfs, o: 'addr=192.0.2.9', device: ':/files' } }\n"
  editFile(site, 'shop/compose.yml', '  orders:\n', remote)
  editFile(site, 'shop/compose.yml', "volumes: ['", "volumes: ['files:/files', '")
  const { text } = await site.type('runbook restore shop/staging.yml --from shop/production.yml')
  expect(text).toContain('volume shop_files of shop-staging would mount the live data of shop')
})

describe('the copy of a DTR in a bucket', () => {
  const formatBucket = (bucket: string, secret: string) =>
    `storage: { kind: s3, bucket: ${bucket}, region: eu-west-1, accessKey: env:S3_KEY, secretKey: env:${secret} }`
  const FILL = 'runbook restore spare.yml --from site.yml --yes-name site-spare'

  async function openWithStorage(storage: string) {
    const playbook = SITE.replace(/^storage.*/m, formatBucket('live', 'S3_SECRET')).replace(
      'copy: true',
      'elsewhere: a replica',
    )
    const site = await operateOnce('a DTR in a bucket', () => prepare(playbook))
    onTestFinished(site.close)
    editFile(site, 'spare.yml', 'storage: null', storage)
    return site
  }

  it("does not keep production's bucket if its own storage is local", async () => {
    const site = await openWithStorage('storage: { kind: local }')
    await succeed(site, FILL)
    expect((await succeed(site, 'runbook plan spare.yml')).text).toContain('no changes')
  })

  it('may have its own bucket on that server, which it reaches only once DTR has been switched', async () => {
    const site = await openWithStorage(formatBucket('copy', 'CI_PASSWORD'))
    const { stdout } = await succeed(site, `${FILL} --dry-run --json`)
    const { steps } = (JSON.parse(stdout) as { plan: Plan }).plan
    const ops = steps.find(({ kind }) => kind === 'restore.dtr')?.run ?? []
    const calls = ops.flatMap(op => ('exec' in op && op.exec.argv[0] === 'sh' ? [op.exec.argv.slice(3)] : []))
    const describeCall = ([script, , , , allowed]: readonly unknown[]) =>
      script === 'runbook-copy-cut-off' ? (String(allowed).includes('amazonaws') ? 'open' : 'closed') : script
    expect(calls.map(describeCall).slice(-4)).toEqual([
      'closed',
      'runbook-dtr-restore',
      'runbook-dtr-keep',
      'open',
    ])
    await succeed(site, FILL)
    expect((await succeed(site, 'runbook plan spare.yml')).text).toContain('no changes')
  })

  it.each([
    [formatBucket('live', 'CI_PASSWORD'), 'would hold the live data of site'],
    [formatBucket('copy', 'S3_SECRET'), 'has the key to the bucket of site'],
  ])('is refused with %s', async (storage, reason) => {
    const { code, text } = await (await openWithStorage(storage)).type(FILL)
    expect([code, text]).toEqual([exits.refused, expect.stringContaining(reason)])
  })
})

describe('a restore', () => {
  it('fills another environment from a store that takes no note, and says whose set it is', async () => {
    const { site, contacted } = await open()
    mkdirSync(join(site.folder, 'backups/night/restored.json'))
    const { text } = await succeed(site, 'runbook restore spare.yml --from site.yml --yes-name site-spare')
    expect(text).toMatch(
      /a backup of cluster site, \d+ \w+ old.*images: verified.*the backup store could not record/,
    )
    expect(text).not.toContain('point DNS')
    expect([...contacted].sort()).toEqual(['spare1', 'spare2'])
    expect((await succeed(site, 'runbook status site.yml')).text).toContain('last full restore')
    expect((await site.type(DRILL)).code).toBe(exits.refused)
  })

  it('of a cluster counts as a proof only if it has brought all back', async () => {
    const { site } = await open()
    const restoreAndList = async () => {
      await succeed(site, 'runbook restore site.yml --yes-name site')
      return (await succeed(site, 'runbook backup list site.yml')).text
    }
    expect(await restoreAndList()).not.toContain('full restore')
    site.reinstall(['m1', 'd1'])
    site.simulation.shared = {}
    expect(await restoreAndList()).toContain('full restore: night, into site,')
  })
})
