import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Document, parseDocument } from 'yaml'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import {
  rehearsePlan,
  createSimulatedHosts,
  createSimulatedPlanningEnvironment,
  planAgainstSimulatedHosts,
} from '../../../src/workflow/plans/rehearsal.ts'
import { buildSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { readCurrentFiles } from '../../../src/workflow/plans/currentFiles.ts'
import { openSessions } from '../../../src/run/runtime.ts'
import type { RehearsalResult } from '../../../src/plan/rehearsed.ts'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { simulateSetReadOnlyAndCopyImages } from '../../../src/simulated/state/dtr.ts'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { canonicalJson } from '../../../src/plan/canonical.ts'
import { installOnce } from '../../support/installOnce.ts'

export type Edit = (playbook: Document) => void

/** One thing that happens to a cluster in its life: a playbook before and after. */
export interface Change {
  readonly name: string
  /** Another example than dtr-ha. */
  readonly of?: string
  readonly before?: Edit
  readonly after: Edit
  /** What a person did to the cluster in between. */
  readonly meanwhile?: (simulation: Simulation) => void
  readonly prune?: true
}

export const set = (path: string, value: unknown): Edit => {
  const keys = path.split('.')
  return playbook => {
    playbook.setIn(keys, playbook.createNode(value))
  }
}
export const drop = (path: string): Edit => {
  return playbook => {
    playbook.deleteIn(path.split('.'))
  }
}
export const dropHosts = (names: string): Edit => all(...names.split(' ').map(host => drop(`hosts.${host}`)))
export const all =
  (...edits: readonly Edit[]): Edit =>
  playbook => {
    for (const edit of edits) edit(playbook)
  }
const replicas = (...hosts: readonly string[]): Edit =>
  set(
    'dtr.replicas',
    hosts.map(host => ({ host })),
  )
const more = all(
  set('hosts.d4', { address: '198.51.100.24', site: 'a' }),
  set('hosts.d5', { address: '198.51.100.25', site: 'b' }),
)
const backedUp = (...codes: readonly string[]): Edit =>
  set(
    'accept',
    codes.map(code => ({ code, reason: 'backed up by hand before this change' })),
  )
export const certificates = (product: string, which = '', authority = ''): Edit =>
  set(`${product}.certificates`, {
    ca: `files/${authority}ca.pem`,
    cert: `files/${which}${product}-cert.pem`,
    key: `file:files/${product}-key.pem`,
  })

const copied = set('accept', [
  { code: 'RB0858', reason: 'images were copied there, read-only since' },
  { code: 'RB0869', reason: 'metadata backed up by hand after the copy' },
])

/** MKE, MSR and their engines, as they are named in the vendor's own playbooks. */
const released = (engine: string, ucp: string, dtr: string, patch: string): Edit =>
  all(
    set('docker', {
      version: engine,
      install: {
        manager: 'apt',
        packages: [`docker-ee=5:${engine}.${patch}-1`],
        source: 'deb [arch=amd64] https://packages.example.com/docker-ee jammy stable',
      },
    }),
    set('ucp.version', ucp),
    set('dtr.version', dtr),
  )

/** Every one of them is planned in `test/support/golden/changes`. */
export const changes: readonly Change[] = [
  { name: 'grow-3-to-5', after: all(more, replicas('d1', 'd2', 'd3', 'd4', 'd5')) },
  {
    name: 'shrink-5-to-3',
    before: all(more, replicas('d1', 'd2', 'd3', 'd4', 'd5')),
    after: all(more, drop('hosts.d4'), drop('hosts.d5')),
    prune: true,
  },
  {
    name: 'replace-a-replica',
    after: all(more, drop('hosts.d5'), drop('hosts.d3'), replicas('d1', 'd2', 'd4')),
    prune: true,
  },
  {
    name: 'remove-a-worker',
    after: all(set('ucp.workers', ['w1']), drop('hosts.w2'), set('absent', { nodes: ['w2'] })),
  },
  {
    name: 'upgrade-ucp',
    after: all(
      set('ucp.version', '3.3.4'),
      set('ucp.upgrade', { forceRecentBackup: true }),
      backedUp('RB0830'),
    ),
  },
  {
    name: 'upgrade-ucp-in-waves',
    before: set('ucp.config', { trust_configuration: { require_content_trust: true } }),
    after: all(
      set('ucp.version', '3.2.8'),
      set('ucp.upgrade', { workersAtOnce: 2 }),
      set('ucp.config', { trust_configuration: { require_content_trust: false } }),
      backedUp('RB0830'),
    ),
  },
  { name: 'upgrade-dtr', after: all(set('dtr.version', '2.8.2'), backedUp('RB0882')) },
  {
    name: 'upgrade-engines',
    before: all(
      set('docker.version', '18.09'),
      set('docker.install.packages', ['docker-ee=5:18.09.9~3-0~ubuntu-bionic']),
    ),
    after: () => undefined,
  },
  {
    name: 'upgrade-in-turns',
    of: 'msr-2.9-mke-3',
    before: released('25.0', '3.8.5', '2.9.20', '3'),
    after: all(
      released('29.2', '3.9.7', '2.10.4', '1'),
      set('backup', {
        to: { directory: 'backups' },
        encrypt: { identity: 'file:backup.agekey' },
        images: { elsewhere: 'snapshots of the filer' },
      }),
    ),
  },
  {
    name: 'change-certificates',
    before: certificates('dtr'),
    after: certificates('dtr', 'renewed-'),
  },
  {
    name: 'renew-ucp-certificate',
    before: certificates('ucp'),
    after: certificates('ucp', 'renewed-'),
  },
  {
    name: 'change-ucp-authority',
    before: certificates('ucp'),
    after: certificates('ucp', 'renewed-', 'other-'),
  },
  {
    name: 'move-ports',
    after: set(
      'dtr.replicas',
      ['d1', 'd2', 'd3'].map(host => ({ host, httpPort: 8080, httpsPort: host === 'd1' ? 443 : 4443 })),
    ),
  },
  {
    name: 'replace-a-manager',
    after: all(
      set('hosts.m4', { address: '198.51.100.14', site: 'c' }),
      set('ucp.managers', ['m1', 'm2', 'm4']),
      drop('hosts.m3'),
      set('absent', { nodes: ['m3'] }),
    ),
  },
  {
    name: 'move-storage',
    after: all(set('storage.url', 'nfs://198.51.100.41/export/images'), copied),
    meanwhile: simulation => {
      simulateSetReadOnlyAndCopyImages(simulation, { kind: 'nfs', url: 'nfs://198.51.100.41/export/images' })
    },
  },
  {
    name: 'mount-options',
    before: set('storage.options', 'rw,nfsvers=4'),
    after: set('storage.options', 'rw,nfsvers=4.1'),
  },
  {
    name: 'move-to-object-store',
    after: all(
      set('storage', {
        kind: 's3',
        region: 'eu-central-1',
        bucket: 'images',
        accessKey: 'env:S3_ACCESS_KEY',
        secretKey: 'env:S3_SECRET_KEY',
      }),
      copied,
    ),
    meanwhile: simulation => {
      simulateSetReadOnlyAndCopyImages(simulation, { kind: 's3', bucket: 'images' })
    },
  },
  {
    name: 'second-balancer',
    after: all(
      set('hosts.lb2', { address: '198.51.100.9' }),
      set('loadBalancer.hosts', ['lb1', 'lb2']),
      set('loadBalancer.ucp.port', 9443),
    ),
  },
  {
    name: 'share-an-address',
    before: all(set('hosts.lb2', { address: '198.51.100.9' }), set('loadBalancer.hosts', ['lb1', 'lb2'])),
    after: all(
      set('hosts.lb2', { address: '198.51.100.9' }),
      set('loadBalancer.hosts', ['lb1', 'lb2']),
      set('loadBalancer.address', '198.51.100.8'),
    ),
  },
  { name: 'another-balancer', after: set('loadBalancer.kind', 'nginx') },
  {
    name: 'back-to-haproxy',
    before: set('loadBalancer.kind', 'nginx'),
    after: set('loadBalancer.kind', 'haproxy'),
  },
  {
    name: 'change-url',
    after: all(
      set('dtr.externalUrl', 'https://registry.example.com'),
      set('loadBalancer.dtr.name', 'registry.example.com'),
    ),
  },
  {
    name: 'own-steps',
    after: set('steps', [
      { name: 'Say what this machine is', file: { path: '/etc/motd', source: 'files/motd' } },
      {
        name: 'Let databases map enough memory',
        hosts: ['dtr'],
        sysctl: { name: 'vm.max_map_count', value: 262144 },
      },
      { name: 'Clear the cache', hosts: ['m1'], command: { argv: ['/opt/clear-cache'] } },
    ]),
  },
]

/** What `plan after.yml --offline --after before.yml` saves. `turned`: hosts stand in the file the other way round. */
export async function planOf(change: Change, turned = false): Promise<SavedPlan> {
  return staged(change, turned, async (after, before, simulation) => {
    const observation = await planAgainstSimulatedHosts(after, simulation)
    const runtime = createSimulatedPlanningEnvironment(after, simulation)
    const showFiles = await readCurrentFiles(
      observation,
      runtime,
      openSessions(after.topology.hosts, runtime.connect),
    )
    return buildSavedPlan(after, observation, 'offline', {
      after: before.file,
      present: showFiles('operator'),
    })
  })
}

/** The change on pretended hosts, with so many failures. */
export async function rehearsed(change: Change, most: number): Promise<RehearsalResult> {
  return staged(change, false, async (after, before, simulation) => {
    const observation = await planAgainstSimulatedHosts(after, simulation)
    return rehearsePlan(
      after,
      { ...observation, level: 'offline' },
      { from: before.file, simulation },
      { most, seed: 1 },
    )
  })
}

/** The playbooks before and after, and the texts that lie beside them, for whoever stages the change himself. */
export async function playbooksOf(change: Change): Promise<{
  readonly before: ValidPlaybook
  readonly after: ValidPlaybook
  readonly files: ReadonlyMap<string, string>
}> {
  return inFolder(change, false, (after, before, folder) => {
    const entries = readdirSync(join(folder, 'files'), { withFileTypes: true }).filter(entry =>
      entry.isFile(),
    )
    const names = ['after.yml', ...entries.map(({ name }) => `files/${name}`)]
    const files = new Map(names.map(name => [name, readFileSync(join(folder, name), 'utf8')]))
    return Promise.resolve({ before, after, files })
  })
}

export async function staged<T>(
  change: Change,
  turned: boolean,
  act: (after: ValidPlaybook, before: ValidPlaybook, simulation: Simulation) => Promise<T>,
): Promise<T> {
  return inFolder(change, turned, async (after, before) => {
    const simulation = await standing(after, before)
    change.meanwhile?.(simulation)
    return act(after, before, simulation)
  })
}

/** What the playbook before leaves, by that playbook and the hosts that are there. Most changes begin with the same cluster. */
function standing(after: ValidPlaybook, before: ValidPlaybook): Promise<Simulation> {
  const hosts = {
    ...createBareSimulation(after.topology).hosts,
    ...createBareSimulation(before.topology).hosts,
  }
  const key = `${before.digest} ${canonicalJson(hosts)}`
  return installOnce(key, async () => (await createSimulatedHosts(after, before)).simulation)
}

async function inFolder<T>(
  change: Change,
  turned: boolean,
  act: (after: ValidPlaybook, before: ValidPlaybook, folder: string) => Promise<T>,
): Promise<T> {
  const { folder, write, remove } = playbookFolder()
  try {
    write('before.yml', change.before ?? (() => undefined), turned, change.of)
    write('after.yml', change.after, turned, change.of)
    const io = ioIn(folder, output => {
      throw new Error(`${change.name}: ${output}`)
    })
    const before = await loadValidPlaybook('before.yml', io)
    const after = await loadValidPlaybook('after.yml', io, change.prune)
    return await act(after, before, folder)
  } finally {
    remove()
  }
}

/** As much of the outside as reading a playbook needs. */
export function ioIn(folder: string, err: (output: string) => void): Io {
  return { cwd: folder, env: {}, err, coloured: { out: false, err: false } } as unknown as Io
}

/** A folder with the files of the examples and some more, into which a playbook is written as an edit makes it. */
export function playbookFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-change-'))
  const playbooks = join(findPackageRoot(), 'playbooks')
  cpSync(join(playbooks, 'files'), join(folder, 'files'), { recursive: true })
  const ca = readFileSync(join(folder, 'files/ca.pem'), 'utf8')
  writeFileSync(join(folder, 'files/other-ca.pem'), `${ca}${ca}`)
  // With its issuer behind it: another certificate as far as a plan can see.
  for (const product of ['dtr', 'ucp', 'registry']) {
    const cert = readFileSync(join(folder, 'files', `${product}-cert.pem`), 'utf8')
    writeFileSync(join(folder, 'files', `renewed-${product}-cert.pem`), `${cert}${ca}`)
  }
  return {
    folder,
    /** @param turned with its hosts the other way round */
    write: (name: string, edit: Edit, turned = false, of = 'dtr-ha'): void => {
      const playbook = parseDocument(readFileSync(join(playbooks, `${of}.yml`), 'utf8'))
      edit(playbook)
      if (turned) (playbook.get('hosts') as { items: unknown[] }).items.reverse()
      writeFileSync(join(folder, name), playbook.toString())
    },
    remove: () => {
      rmSync(folder, { recursive: true })
    },
  }
}
