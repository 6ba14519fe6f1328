import { spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { command, must, until } from './command.ts'

const packages = ['swift-proxy', 'swift-account', 'swift-container', 'swift-object']
const kinds = ['object', 'container', 'account']

/** A store that speaks S3, with one bucket. */
export interface ObjectStore {
  readonly endpoint: string
  readonly bucket: string
  readonly region: string
  readonly accessKey: string
  readonly secretKey: string
  stop(): void
}

/** OpenStack Swift from Debian's packages, on this machine, with its S3 interface. Its files are in a temporary folder. */
export async function startObjectStore(address: string): Promise<ObjectStore> {
  if ((await command(['sh', '-c', 'command -v swift-proxy-server'])).code !== 0)
    await must(['apt-get', 'install', '-y', '-q', '--no-install-recommends', ...packages], {
      env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    })
  const folder = mkdtempSync(join(tmpdir(), 'runbook-swift-'))
  mkdirSync(join(folder, 'disk'))
  writeFileSync(join(folder, 'swift.conf'), '[swift-hash]\nswift_hash_path_suffix = lab\n')
  for (const [index, kind] of kinds.entries()) {
    const port = String(6200 + index)
    const ring = join(folder, `${kind}.builder`)
    await must(['swift-ring-builder', ring, 'create', '4', '1', '1'])
    await must(['swift-ring-builder', ring, 'add', `r1z1-${address}:${port}/disk`, '1'])
    // Ends with 1 for a warning, which one disk is.
    await command(['swift-ring-builder', ring, 'rebalance'])
    writeFileSync(join(folder, `${kind}.conf`), serverConfig(kind, folder, address, port))
  }
  writeFileSync(join(folder, 'proxy.conf'), proxyConfig(folder, address))
  const log = join(folder, 'log')
  const servers = [...kinds, 'proxy'].map(kind => {
    const output = openSync(log, 'a')
    return spawn(`swift-${kind}-server`, [join(folder, `${kind}.conf`)], {
      stdio: ['ignore', output, output],
    })
  })
  const stop = (): void => {
    for (const server of servers) server.kill()
    rmSync(folder, { recursive: true, force: true })
  }
  const store = {
    endpoint: `http://${address}:9000`,
    bucket: 'images',
    region: 'eu-central-1',
    accessKey: 'lab:images',
    secretKey: 'lab/secret+',
    stop,
  }
  try {
    await until(`a bucket (${log})`, 60_000, async () =>
      (await makeBucket(store)).code === 0 ? true : undefined,
    )
  } catch (error) {
    const output = readFileSync(log, 'utf8')
    stop()
    throw new Error(`the object store does not start: ${output.slice(-2000)}`, { cause: error })
  }
  return store
}

const makeBucket = ({ endpoint, bucket, region, accessKey, secretKey }: Omit<ObjectStore, 'stop'>) =>
  command([
    ...['curl', '-fsS', '-X', 'PUT', '--aws-sigv4', `aws:amz:${region}:s3`],
    ...['-H', 'x-amz-content-sha256: UNSIGNED-PAYLOAD'],
    endpoint.replace('//', `//${encodeURIComponent(accessKey)}:${encodeURIComponent(secretKey)}@`) +
      `/${bucket}`,
  ])

const common = (folder: string, address: string, port: string): string => `[DEFAULT]
bind_ip = ${address}
bind_port = ${port}
workers = 0
user = root
swift_dir = ${folder}
log_address = ${folder}/none
`

const serverConfig = (kind: string, folder: string, address: string, port: string): string =>
  `${common(folder, address, port)}devices = ${folder}
mount_check = false
[pipeline:main]
pipeline = ${kind}-server
[app:${kind}-server]
use = egg:swift#${kind}
`

const proxyConfig = (folder: string, address: string): string => `${common(folder, address, '9000')}
[pipeline:main]
pipeline = catch_errors cache listing_formats s3api tempauth copy slo dlo proxy-server
[app:proxy-server]
use = egg:swift#proxy
account_autocreate = true
[filter:s3api]
use = egg:swift#s3api
location = eu-central-1
[filter:tempauth]
use = egg:swift#tempauth
user_lab_images = lab/secret+ .admin
[filter:cache]
use = egg:swift#memcache
${['catch_errors', 'listing_formats', 'copy', 'slo', 'dlo'].map(name => `[filter:${name}]\nuse = egg:swift#${name}\n`).join('')}`
