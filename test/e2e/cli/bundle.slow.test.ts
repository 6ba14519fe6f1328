import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { bundle } from '../../../src/cli/commands/bundle.ts'
import { servePlaybookOverSsh, type SimulatedCluster } from '../../support/simulatedCluster.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { bucket } from '../../unit/adapters/stores/bucket.ts'
import { captureIo } from './captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

/** One story of a site without internet, over real SSH to pretended hosts. Each test goes on where the one before ended. */

const folder = createTempFolder()
let out = ''
let err = ''
let cluster: SimulatedCluster
/** What is in the bucket, by name. */
const objects = new Map<string, Buffer>()
const server = createServer(bucket(objects))

const site = (ucp: string, more = 'bundle: bundle\n'): string =>
  `${readFileSync(join(findPackageRoot(), 'playbooks', 'minimal.yml'), 'utf8').replace('3.2.6', ucp)}${more}`

/** An archive as `docker save` writes them. */
function archive(name: string, images: readonly string[]): void {
  const content = join(folder, 'content')
  mkdirSync(content, { recursive: true })
  mkdirSync(join(folder, 'bundle'), { recursive: true })
  writeFileSync(join(content, 'manifest.json'), JSON.stringify([{ RepoTags: images, Layers: [] }]))
  writeFileSync(join(content, 'layer.tar'), Buffer.alloc(200_000, name))
  execFileSync('tar', ['-C', content, '-czf', join(folder, 'bundle', name), 'manifest.json', 'layer.tar'])
}

beforeAll(async () => {
  writeFileSync(join(folder, 'site.yml'), site('3.2.6'))
  writeFileSync(
    join(folder, 'later.yml'),
    site('3.2.7', 'bundle: bundle\naccept: [{ code: RB0830, reason: vault/2026-12 }]\n'),
  )
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const endpoint = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`
  const keys = 'accessKey: env:BUCKET_KEY, secretKey: env:BUCKET_SECRET'
  const store = `bundle: bundle\nbundleStore: { endpoint: '${endpoint}', region: eu, bucket: all, prefix: site, ${keys} }\n`
  writeFileSync(join(folder, 'far.yml'), site('3.2.6', store))
  archive('ucp.tar.gz', ['docker/ucp:3.2.6', 'docker/ucp-agent:3.2.6'])
  archive('dtr_images_2.7.6.tar.gz', ['docker/dtr:2.7.6'])
  const { io } = captureIo(folder, {
    out: text => void (out += text),
    err: text => void (err += text),
    env: { UCP_ADMIN_PASSWORD: 'Pa55-phrase', BUCKET_KEY: 'access', BUCKET_SECRET: 'geheim/+=' },
  })
  cluster = await servePlaybookOverSsh('site.yml', io)
})
afterAll(async () => {
  await cluster.close()
  server.close()
  server.closeAllConnections()
})

const applying = (file: string): Promise<number> => {
  out = err = ''
  return apply({ file, output: 'plain', parallel: 10, runsDir: 'runs', dryRun: false, yes: true }, cluster.io)
}
const bundling = (file: string, more: object = {}): Promise<number> => {
  out = err = ''
  return bundle({ file, ...more }, cluster.io)
}
/** What was done to a host leaves a job there. */
const jobs = (): number =>
  Object.values(cluster.simulation.hosts).flatMap(host => Object.keys(host.jobs)).length
const imagesOn = (host: string): readonly string[] =>
  Object.keys(
    (cluster.simulation.hosts[host]?.state['docker'] as { images?: object } | undefined)?.images ?? {},
  )

it('is refused by name before anything is made: no list, then an archive that is damaged, cut short or of another version', async () => {
  await expect(applying('site.yml')).rejects.toThrow(/RB0231\] bundle\/bundle\.json does not exist/)
  expect(await bundling('site.yml')).toBe(0)
  expect(out).toMatch(/^bundle: dtr 2\.7\.6, ucp 3\.2\.6; /)

  const path = join(folder, 'bundle', 'ucp.tar.gz')
  const whole = readFileSync(path)
  const damaged = Buffer.from(whole)
  damaged[100] = (damaged[100] ?? 0) ^ 1
  writeFileSync(path, damaged)
  await expect(applying('site.yml')).rejects.toThrow(/^bundle\/ucp\.tar\.gz is damaged: its sha256 is /)
  writeFileSync(path, whole.subarray(0, 99))
  await expect(applying('site.yml')).rejects.toThrow(
    /RB0231\] bundle\/ucp\.tar\.gz has 99 bytes, but should have \d+/,
  )
  writeFileSync(path, whole)
  await expect(applying('later.yml')).rejects.toThrow(/bundle has no images of UCP 3\.2\.7: it has 3\.2\.6/)
  expect(jobs()).toBe(0)
})

it('names a host with too little room', async () => {
  const os = cluster.simulation.hosts['d1']?.state['os'] as { freeDiskMb: number }
  const before = os.freeDiskMb
  const path = join(folder, 'bundle', 'bundle.json')
  const list = readFileSync(path, 'utf8')
  writeFileSync(path, list.replaceAll(/"unpackedBytes": \d+/g, '"unpackedBytes": 5000000000'))
  os.freeDiskMb = 12_000
  await expect(applying('site.yml')).rejects.toThrow(
    /RB0232\] d1 has 12\.6 GB free under \/var, and its images take 15\.0 GB while they are loaded/,
  )
  os.freeDiskMb = before
  writeFileSync(path, list)
  expect(jobs()).toBe(0)
})

it('puts into its bucket what is not there yet, and refuses by name what comes damaged from there', async () => {
  expect(await bundling('far.yml'), err).toBe(0)
  expect([...objects.keys()].sort()).toEqual(
    ['bundle.json', 'dtr_images_2.7.6.tar.gz', 'ucp.tar.gz'].map(name => `site/${name}`),
  )
  expect(err).toContain('copy bundle/bundle.json beside the playbook')
  expect(await bundling('far.yml')).toBe(0)
  expect(err).not.toContain('putting')

  const path = join(folder, 'bundle', 'ucp.tar.gz')
  const whole = readFileSync(path)
  rmSync(path)
  objects.set('site/ucp.tar.gz', whole.subarray(1))
  await expect(applying('far.yml')).rejects.toThrow(/^ucp\.tar\.gz in s3:\/\/all\/site\/ is damaged/)
  objects.delete('site/ucp.tar.gz')
  await expect(applying('far.yml')).rejects.toThrow(/ucp\.tar\.gz/)
  expect(readdirSync(join(folder, 'bundle')).sort()).toEqual(['bundle.json', 'dtr_images_2.7.6.tar.gz'])
  expect(jobs()).toBe(0)
  objects.set('site/ucp.tar.gz', whole)
})

it('installs from it and pulls nothing; a second time there is nothing to do, and nothing of it is needed', async () => {
  expect(await applying('far.yml'), err).toBe(0)
  expect(err).toMatch(/^bundle\/ucp\.tar\.gz: fetching .* from s3:\/\/all\/site\/$/m)
  expect([imagesOn('m1'), imagesOn('d1')]).toEqual([
    ['docker/ucp:3.2.6'],
    ['docker/ucp:3.2.6', 'docker/dtr:2.7.6'],
  ])
  const files = Object.values(cluster.simulation.hosts).flatMap(host => Object.keys(host.files))
  expect(files.filter(path => path.includes('/archives/'))).toEqual([])
  rmSync(join(folder, 'bundle', 'ucp.tar.gz'))
  expect(await applying('site.yml'), err).toBe(0)
  expect(out + err).not.toMatch(/images/)
  expect(out).toMatch(/\b0 changes\b/)
})

it('has every version on the way of an upgrade', async () => {
  archive('ucp_images_3.2.7.tar.gz', ['docker/ucp:3.2.7'])
  expect(await bundling('later.yml', { after: 'site.yml' })).toBe(0)
  expect(out).toMatch(/ucp 3\.2\.7/)
  expect(await applying('later.yml'), err).toBe(0)
  expect(imagesOn('d1')).toContain('docker/ucp:3.2.7')
})
