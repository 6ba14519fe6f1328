// The copy of a volume into an encrypted store, beside `ssh HOST tar | age`, and its reading back, beside `age -d`.
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { identityToRecipient } from 'age-encryption'
import { generateAgeIdentity } from '../src/adapters/stores/age.ts'
import { quote } from '../src/plan/quote.ts'
import type { Event } from '../src/run/event.ts'
import { sshArgv } from '../test/lab/access.ts'
import { labDown } from '../test/lab/harness.ts'
import { hostNamed, machineAddress } from '../test/lab/layout.ts'
import { type Minio, startMinio } from '../test/lab/minio.ts'
import { loadShopImages } from '../test/lab/orderShop.ts'
import { raiseExample, type Site } from '../test/lab/shipped.ts'
import { bundle, say } from './machine.ts'
import type { Row, Section } from './results.ts'
import { measureCommand } from './runs.ts'

const DATA = '/var/lib/docker/volumes/shop_uploads/_data'
const fillWithLargeFiles = (count: number, scale: number): string =>
  `for n in $(seq ${count}); do head -c ${Math.ceil(100 * scale)}M /dev/urandom >$n; done`
const FILL_WITH_SMALL_FILES =
  'for n in $(seq 200); do mkdir $n && head -c 1000000 /dev/urandom | split -b 1000 -a 3 - $n/ || exit; done'

export async function benchVolumes(
  directory: string,
  { only, scale, rounds }: { only: readonly string[] | undefined; scale: number; rounds: number },
): Promise<Section> {
  const site = await raiseExample('volumes.yml', { unused: true })
  const isChosen = (id: string): boolean => only?.includes(id) !== false
  let minio: Minio | undefined
  try {
    const identity = await generateAgeIdentity()
    const recipient = await identityToRecipient(identity)
    writeFileSync(join(site.directory, 'key'), identity, { mode: 0o600 })
    site.set('backup.encrypt', { recipients: [recipient], identity: 'file:key' })
    site.set('stacks.shop.volumes.orders', { disposable: true })
    site.env['SHOP_DB_PASSWORD'] = 'only-for-the-bench'
    await loadShopImages(site)
    await site.done('apply', site.file, '--yes')
    let lastFill = ''
    const measure = async (id: string, title: string, fill: string, times = rounds) => {
      if (!isChosen(id)) return []
      if (fill !== lastFill)
        await site.lab.host('w2').must(`cd ${DATA} && find . -mindepth 1 -delete && ${fill} && sync -f .`)
      lastFill = fill
      if (id === 'minio') minio = await useMinio(site)
      const results = []
      for (let round = 0; round < times; round++)
        results.push(await copyBothWays(site, recipient, directory, minio))
      say(`${title}: ${JSON.stringify(results)}`)
      return results
    }
    const [size, tenthSize] = [`${2 * scale} GB`, `${200 * scale} MB`]
    const small = await measure('small', '200,000 files', FILL_WITH_SMALL_FILES)
    const [tenth] = await measure('tenth', tenthSize, fillWithLargeFiles(2, scale), 1)
    const large = await measure('large', size, fillWithLargeFiles(20, scale))
    const inMinio = await measure('minio', `MinIO: ${size}`, fillWithLargeFiles(20, scale))
    const compare = (title: string, results: typeof large, work: 'write' | 'read'): Row => ({
      title: `${title} ÷ \`${work === 'write' ? 'ssh HOST tar \\| age' : 'age -d'}\``,
      values: results.map(({ [work]: { own, peer } }) => own.seconds / peer.seconds),
      beside: [
        ['processor time', results.map(({ [work]: { own, peer } }) => own.cpuSeconds / peer.cpuSeconds)],
        ...(work === 'write' ? [['memory in MiB', results.map(one => one.peakMb)] as const] : []),
      ],
    })
    const listGrowth = (measureOf: (result: (typeof large)[number]) => number) =>
      tenth ? large.map(one => measureOf(one) / measureOf(tenth)) : []
    return {
      heading: 'A volume',
      about:
        'The step of `backup create` that copies a volume into a folder, encrypted. Both ways end with the file on disk; with MinIO, `mc pipe` and `mc cat` join the pipelines. `backup verify` reads the whole set back. Processor time is that of the controller; for the copy, that of `backup create` less that of `backup verify`.',
      rows: [
        compare(size, large, 'write'),
        compare(`${size} read back`, large, 'read'),
        compare(`MinIO: ${size}`, inMinio, 'write'),
        compare(`MinIO: ${size} read back`, inMinio, 'read'),
        compare('200,000 files of 1 kB', small, 'write'),
        { title: `${size} ÷ ${tenthSize}, time`, values: listGrowth(({ write }) => write.own.seconds) },
        {
          title: `${size} ÷ ${tenthSize}, memory`,
          values: listGrowth(({ peakMb }) => peakMb),
          beside: [['MB', large.map(one => one.peakMb)]],
        },
      ],
      invalid: [],
    }
  } finally {
    minio?.stop()
    await labDown()
    site.discard()
  }
}

async function useMinio(site: Site): Promise<Minio> {
  const minio = await startMinio(machineAddress(site.lab.layout), ['sets', 'by-hand'])
  const { endpoint, accessKey, secretKey, clientUrl } = minio
  Object.assign(site.env, { S3_KEY: accessKey, S3_SECRET: secretKey, MC_HOST_lab: clientUrl })
  site.set('backup.to', {
    s3: {
      endpoint,
      region: 'us-east-1',
      bucket: 'sets',
      accessKey: 'env:S3_KEY',
      secretKey: 'env:S3_SECRET',
    },
  })
  return minio
}

async function copyBothWays(
  { lab, directory: folder, file, env }: Site,
  recipient: string,
  directory: string,
  minio?: Minio,
) {
  const [output, archive] = [join(directory, 'output'), join(folder, 'peer.age')]
  const ssh = sshArgv(lab.layout, hostNamed(lab.layout, 'w2')).map(quote).join(' ')
  const inFolder = ['env', '-C', folder, ...Object.entries(env).map(([name, value]) => `${name}=${value}`)]
  const measureLine = (line: string) =>
    measureCommand([...inFolder, 'bash', '-o', 'pipefail', '-c', line], output)
  const [mc, decrypt] = ['mc --config-dir .mc --quiet', 'age -d -i key -o /dev/null']
  const store = minio ? `| ${mc} pipe lab/by-hand/peer.age` : `>${archive} && sync ${archive}`
  const peer = await measureLine(`${ssh} tar -c -C ${DATA} . | age -r ${recipient} ${store}`)
  const peerRead = await measureLine(
    minio ? `${mc} cat lab/by-hand/peer.age | ${decrypt}` : `${decrypt} ${archive}`,
  )
  rmSync(archive, { force: true })
  const backup = [...inFolder, process.execPath, bundle, 'backup']
  const own = await measureCommand([...backup, 'create', file, '--yes', '--output', 'json'], output)
  const text = readFileSync(output, 'utf8')
  const ownRead = await measureCommand([...backup, 'verify', file], output)
  if ([peer, peerRead, own, ownRead].some(({ code }) => code !== 0))
    throw new Error(`a copy has failed: ${text.slice(-1000)}`)
  rmSync(join(folder, 'backups'), { recursive: true, force: true })
  for (const bucket of ['sets', 'by-hand']) await minio?.mc('rm', '--recursive', '--force', `lab/${bucket}`)
  const events = text.split('\n').flatMap(line => (line.startsWith('{') ? (JSON.parse(line) as Event) : []))
  const times = events.flatMap(event =>
    'step' in event && event.step.startsWith('backup.data') ? Date.parse(event.at) : [],
  )
  const copy = {
    seconds: (Math.max(...times) - Math.min(...times)) / 1000,
    cpuSeconds: own.cpuSeconds - ownRead.cpuSeconds,
  }
  return { write: { own: copy, peer }, read: { own: ownRead, peer: peerRead }, peakMb: own.largestMiB }
}
