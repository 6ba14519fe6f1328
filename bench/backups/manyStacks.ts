import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../../test/lab/command.ts'
import { labDown, labUp } from '../../test/lab/harness.ts'
import { switchName } from '../../test/lab/layout.ts'
import { placeExample, type Site } from '../../test/lab/shipped.ts'
import { say } from '../machine.ts'
import { layWire } from '../wire.ts'
import type { Measure } from './job.ts'
import { listStore } from '../../test/support/folders.ts'

export const STACKS = 50
export const NODES = ['w1', 'w2', 'w3']
const DELAY_MS = 50

/** Measures `backup create` of stacks with one volume each, on three workers behind a delayed link. */
export async function withManyStacks(measure: Measure): Promise<void> {
  await labDown()
  const lab = await labUp({ hosts: ['m1', ...NODES], images: false, say })
  const site = await placeExample(lab, 'volumes.yml')
  const wire = layWire(switchName(lab.layout), 'up0')
  const store = join(site.directory, 'backups')
  try {
    say(`deploying ${STACKS} stacks`)
    await deployStacks(site, 1)
    // Only the first backup has to record that the volumes are filled.
    await site.done('backup', 'create', site.file, '--yes')
    await wire.set(DELAY_MS)
    await measure({
      title: `\`backup create\`, ${STACKS} stacks with a volume on 3 nodes, ${DELAY_MS} ms to each host`,
      folder: site.directory,
      words: ['backup', 'create', site.file, '--yes'],
      prepare: () => rmSync(store, { recursive: true, force: true }),
      isDone: () =>
        listStore(store).some(
          backupName =>
            readFileSync(join(store, backupName, 'SHA256SUMS'), 'utf8').match(/ volume-/g)?.length === STACKS,
        ),
    })
  } finally {
    await wire.set(0)
    await labDown()
    site.discard()
  }
}

const describeIdleService = (n: number): string =>
  `  idle${n}: { image: 'app:1', command: [busybox, sleep, 1d], networks: [host] }\n`

const describeStack = (serviceCount: number): string => `version: '3.8'
services:
  app:
    image: app:1
    command: [busybox, sh, -c, 'head -c 100000 /dev/urandom >/data/file; exec sleep 1d']
    volumes: ['data:/data']
    networks: [host]
    deploy: { placement: { constraints: ['node.hostname == \${NODE}'] } }
${Array.from({ length: serviceCount - 1 }, (_, n) => describeIdleService(n)).join('')}volumes: { data: {} }
networks: { host: { external: true } }
`

const IMPORT_IMAGE = `tar -c -h -C / bin/busybox $(ldd /bin/busybox | grep -o '/[^ ]*') | docker import - app:1`

/** Deploys by Docker's own client, since `apply` would watch each stack for some seconds. */
export async function deployStacks(site: Site, serviceCount: number): Promise<void> {
  site.addHost('w3')
  site.set('swarm.workers', NODES)
  site.remove('stacks')
  await site.done('apply', site.file, '--yes')
  await Promise.all(site.lab.hosts.map(host => host.must(IMPORT_IMAGE)))
  const compose = describeStack(serviceCount)
  writeFileSync(join(site.directory, 'app.yml'), compose)
  const manager = site.lab.host('m1')
  await manager.must('cat >app.yml', compose)
  const deployments = Array.from({ length: STACKS }, (_, n) => {
    const NODE = NODES[n % NODES.length] ?? ''
    site.set(`stacks.app${n}`, { files: ['app.yml'], variables: { NODE }, volumes: { data: { copy: true } } })
    return `NODE=${NODE} docker stack deploy --resolve-image never -c app.yml app${n}`
  })
  await manager.must('sh -e', deployments.join('\n'))
  const countRunning = "docker service ls --format '{{.Replicas}}' | grep -c 1/1 || true"
  const areRunning = async () =>
    Number(await manager.must(countRunning)) === STACKS * serviceCount || undefined
  await until('the services', 300_000, areRunning, 2000)
}
