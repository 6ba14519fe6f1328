import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { command, must } from './command.ts'
import type { LabHost } from './harness.ts'
import { enter, makeDisk, powerCut, powerOn, ready } from './host.ts'
import type { HostSpec, Layout } from './layout.ts'
import { hostDirectory } from './layout.ts'
import { forgetOthers, removeTree, rootKey } from './root.ts'

/** Versions of the stand-ins, in the pair that belongs together. */
export const ucpVersion = '3.2.6'
export const dtrVersion = '2.7.6'
/** What the plays upgrade to: another version of the same build, in the repository where the vendor has it. */
export const laterUcpVersion = '3.2.7'
export const laterDtrVersion = '2.7.8'

/** A tiny image every host has, to be pushed and pulled. */
export const sampleImage = 'lab/sample:1'

/** Those whose image is the bootstrapper's own; `auth` and `etcd` have other programs. */
const ucpComponents = ['agent', 'auth-store', 'cfssl', 'controller', 'swarm']
const dtrComponents = [
  ...[
    'api',
    'garant',
    'jobrunner',
    'nginx',
    'notary-server',
    'notary-signer',
    'registry',
    'rethink',
    'postgres',
  ],
]

interface ImageBuild {
  readonly tags: readonly string[]
  readonly dockerfile: string
  readonly files: readonly string[]
}

const builds: readonly ImageBuild[] = [
  {
    tags: ['lab/base'],
    dockerfile:
      'FROM scratch\nADD base.tar /\nENV PATH=/usr/bin:/bin UV_THREADPOOL_SIZE=32\nCMD ["/bin/sh"]\n',
    files: ['base.tar'],
  },
  ...ucpBuilds('docker', ucpVersion),
  ...ucpBuilds('docker', laterUcpVersion),
  dtrBuild('docker', dtrVersion),
  dtrBuild('mirantis', laterDtrVersion),
  {
    tags: [sampleImage],
    dockerfile: 'FROM scratch\nADD sample.tar /\nCMD ["/hello"]\n',
    files: ['sample.tar'],
  },
]

function ucpBuilds(repository: string, version: string): readonly ImageBuild[] {
  return [
    {
      tags: tagsOf('ucp', ucpComponents, repository, version),
      dockerfile: `FROM lab/base
COPY ucp.mjs /app/ucp.mjs
ENV STANDIN_REPOSITORY=${repository} STANDIN_VERSION=${version}
ENTRYPOINT ["/usr/bin/node", "/app/ucp.mjs"]
`,
      files: ['ucp.mjs'],
    },
    {
      tags: [`${repository}/ucp-auth:${version}`],
      dockerfile: `FROM ${repository}/ucp:${version}
ENTRYPOINT ["/usr/bin/node", "/app/ucp.mjs", "enzi"]
`,
      files: [],
    },
    {
      tags: [`${repository}/ucp-etcd:${version}`],
      // The documented commands are those of etcd's second API.
      // Published sessions call the third without certificate flags, from which its variables are inferred.
      dockerfile: `FROM lab/base
COPY etcd etcdctl /bin/
ENV ETCD_ENABLE_V2=true
ENV ETCDCTL_CACERT=/etc/docker/ssl/ca.pem ETCDCTL_CERT=/etc/docker/ssl/cert.pem ETCDCTL_KEY=/etc/docker/ssl/key.pem
ENTRYPOINT ["/bin/etcd"]
`,
      files: ['etcd', 'etcdctl'],
    },
  ]
}

function dtrBuild(repository: string, version: string): ImageBuild {
  return {
    tags: tagsOf('dtr', dtrComponents, repository, version),
    dockerfile: `FROM lab/base
COPY docker-registry /usr/bin/docker-registry
COPY dtr.mjs /app/dtr.mjs
ENV STANDIN_REPOSITORY=${repository} STANDIN_VERSION=${version} DTR_VERSION=${version}
ENTRYPOINT ["/usr/bin/node", "/app/dtr.mjs"]
`,
    files: ['docker-registry', 'dtr.mjs'],
  }
}

/** The bootstrapper's tag and those of its components. */
function tagsOf(
  product: 'ucp' | 'dtr',
  components: readonly string[],
  repository: string,
  version: string,
): readonly string[] {
  return [product, ...components.map(name => `${product}-${name}`)].map(
    name => `${repository}/${name}:${version}`,
  )
}

/** Gives hosts the stand-ins of a product under more versions, by repository. They are what is there, and call themselves otherwise. */
export async function offerVersions(
  hosts: readonly LabHost[],
  product: 'ucp' | 'dtr',
  versions: { readonly [repository: string]: readonly string[] },
): Promise<void> {
  const own = product === 'ucp' ? `docker/ucp:${ucpVersion}` : `docker/dtr:${dtrVersion}`
  const made = Object.entries(versions).flatMap(([repository, all]) =>
    all.flatMap(version => {
      const components = product === 'ucp' ? ucpComponents : dtrComponents
      const [first = '', ...others] = tagsOf(product, components, repository, version)
      const named = `STANDIN_REPOSITORY=${repository} STANDIN_VERSION=${version} DTR_VERSION=${version}`
      return [
        `printf 'FROM ${own}\\nENV ${named}\\n' | docker build -q -t ${first} -`,
        ...others.map(tag => `docker tag ${first} ${tag}`),
        ...(product === 'dtr'
          ? []
          : [
              `printf 'FROM ${first}\\nENTRYPOINT ["/usr/bin/node", "/app/ucp.mjs", "enzi"]\\n' | docker build -q -t ${repository}/ucp-auth:${version} -`,
              `docker tag docker/ucp-etcd:${ucpVersion} ${repository}/ucp-etcd:${version}`,
            ]),
      ]
    }),
  )
  for (const host of hosts) {
    const done = await host.exec(['set -e', ...made].join('\n'))
    if (done.code !== 0) throw new Error(`${host.name}: ${done.err}`)
  }
}

/**
 * A Docker directory with the stand-in images, made once per version of their sources on a host of its own and kept in
 * the cache: new hosts start with hard links to it, so no host has to load an image.
 */
export async function imageSeed(of: Layout, root: string, say: (text: string) => void): Promise<string> {
  const [ucp, dtr] = await Promise.all([bundle('ucp'), bundle('dtr')])
  const key = createHash('sha256')
  for (const part of [ucp, dtr, rootKey(), process.version, JSON.stringify(builds)]) key.update(part)
  const seed = join(of.cacheDirectory, `images-${key.digest('hex').slice(0, 12)}`)
  if (existsSync(seed)) return seed
  say('building the stand-in images')
  const staging = `${seed}.staging`
  await removeTree(staging)
  mkdirSync(staging, { recursive: true })
  writeFileSync(join(staging, 'ucp.mjs'), ucp)
  writeFileSync(join(staging, 'dtr.mjs'), dtr)
  cpSync(join(root, 'usr/bin/docker-registry'), join(staging, 'docker-registry'))
  await stageEtcd(staging)
  await baseSetup(root, staging)
  await buildOn(of, root, staging, seed)
  await removeTree(staging)
  await forgetOthers(of, 'images-', seed)
  return seed
}

async function bundle(product: 'ucp' | 'dtr'): Promise<string> {
  const entry = join(import.meta.dirname, 'standin', product, 'main.ts')
  const options = {
    bundle: true,
    write: false,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    logLevel: 'error',
  } as const
  const made = await build({ ...options, entryPoints: [entry] })
  return made.outputFiles[0]?.text ?? ''
}

/** Debian's etcd, for `ucp-kv`: no host has it, so it is no part of their root. It needs libc only. */
async function stageEtcd(staging: string): Promise<void> {
  const script = `get() { apt-get download -q etcd-server etcd-client; }
get || { apt-get update -q && get; } || exit
for each in etcd-*.deb; do dpkg-deb -x "$each" packages || exit; done
mv packages/usr/bin/etcd packages/usr/bin/etcdctl .`
  await must(['sh', '-c', script], { cwd: staging })
}

/** Root of the images: busybox and its links, node, openssl and the libraries they need, all from what is here. */
async function baseSetup(root: string, staging: string): Promise<void> {
  const base = join(staging, 'base')
  for (const each of [
    'bin',
    'usr/bin',
    'usr/lib/ssl',
    'etc',
    'tmp',
    'app',
    'lib/x86_64-linux-gnu',
    'lib64',
    'run',
    'var',
  ]) {
    mkdirSync(join(base, each), { recursive: true })
  }
  await must(['chmod', '1777', join(base, 'tmp')])
  cpSync(join(root, 'usr/bin/busybox'), join(base, 'bin/busybox'))
  const applets = (await must([join(root, 'usr/bin/busybox'), '--list'])).split('\n').filter(Boolean)
  for (const applet of applets.filter(name => name !== 'busybox')) {
    await command(['ln', '-s', 'busybox', join(base, 'bin', applet)])
  }
  cpSync(join(root, 'usr/bin/openssl'), join(base, 'usr/bin/openssl'))
  cpSync(join(root, 'etc/ssl/openssl.cnf'), join(base, 'usr/lib/ssl/openssl.cnf'))
  cpSync(process.execPath, join(base, 'usr/bin/node'))
  await command(['strip', '-s', join(base, 'usr/bin/node')]).catch(() => undefined)
  const needed = new Set([
    ...(await libraries(['chroot', root, 'ldd', '/usr/bin/openssl'])),
    ...(await libraries(['chroot', root, 'ldd', '/usr/bin/docker-registry'])),
    ...(await libraries(['ldd', process.execPath])),
    ...['libnss_files.so.2', 'libnss_dns.so.2', 'libresolv.so.2'],
  ])
  const from = join(root, 'usr/lib/x86_64-linux-gnu')
  for (const name of needed) {
    // Node.js comes from this machine, and needs libatomic, which the hosts lack.
    const library = [from, '/usr/lib/x86_64-linux-gnu'].map(folder => join(folder, name)).find(existsSync)
    if (library === undefined)
      throw new Error(`library ${name} is neither in the hosts' root nor on this machine`)
    cpSync(library, join(base, 'lib/x86_64-linux-gnu', name), { dereference: true })
  }
  cpSync(join(from, 'ld-linux-x86-64.so.2'), join(base, 'lib64/ld-linux-x86-64.so.2'), { dereference: true })
  writeFileSync(join(base, 'etc/passwd'), 'root:x:0:0:root:/root:/bin/sh\n')
  writeFileSync(join(base, 'etc/group'), 'root:x:0:\n')
  writeFileSync(join(base, 'etc/nsswitch.conf'), 'hosts: files dns\n')
  await must(['tar', '-C', base, '-cf', join(staging, 'base.tar'), '.'])
  const sample = join(staging, 'sample')
  mkdirSync(sample)
  writeFileSync(join(sample, 'hello.txt'), 'hello from the lab\n')
  cpSync(join(root, 'usr/bin/busybox'), join(sample, 'hello'))
  await must(['tar', '-C', sample, '-cf', join(staging, 'sample.tar'), '.'])
}

async function libraries(ldd: readonly string[]): Promise<readonly string[]> {
  const listed = (await must(ldd)).split('\n')
  return listed.map(line => /(\S+\.so[.\d]*) => /.exec(line)?.[1]).filter(name => name !== undefined)
}

async function buildOn(of: Layout, root: string, staging: string, seed: string): Promise<void> {
  const host: HostSpec = { name: 'builder', index: 250, release: 'bookworm' }
  await powerCut(of, host)
  await removeTree(hostDirectory(of, host.name))
  await makeDisk(of, host, root, undefined)
  await powerOn(of, host)
  await ready(of, host)
  try {
    for (const { tags, dockerfile, files } of builds) {
      writeFileSync(join(staging, 'Dockerfile'), dockerfile)
      await must(['tar', '-C', staging, '-cf', join(staging, 'context.tar'), 'Dockerfile', ...files])
      const input = readFileSync(join(staging, 'context.tar'))
      const [first = '', ...others] = tags
      await inside(of, host, ['docker', 'build', '-q', '-t', first, '-'], input)
      for (const tag of others) await inside(of, host, ['docker', 'tag', first, tag])
    }
    await inside(of, host, ['docker', 'rmi', '--no-prune', 'lab/base'])
    await inside(of, host, ['systemctl', 'stop', 'docker.socket', 'docker.service'])
    const docker = join(hostDirectory(of, host.name), 'docker')
    mkdirSync(`${seed}.new`, { recursive: true })
    for (const part of ['overlay2', 'image'])
      await must(['cp', '-a', join(docker, part), `${seed}.new/${part}`])
    renameSync(`${seed}.new`, seed)
  } finally {
    await powerCut(of, host)
    await removeTree(hostDirectory(of, host.name))
  }
}

async function inside(
  of: Layout,
  host: HostSpec,
  argv: readonly string[],
  input?: Uint8Array,
): Promise<void> {
  const result = await enter(of, host, argv, input === undefined ? {} : { input })
  if (result.code !== 0) throw new Error(`${argv.join(' ')} on ${host.name}: ${result.err.trim()}`)
}
