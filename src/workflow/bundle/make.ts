import { spawn } from 'node:child_process'
import {
  createWriteStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { listCommand } from '../../catalog/images/commands.ts'
import { names, type Release } from '../../catalog/images/release.ts'
import { pullScript } from '../../catalog/images/scripts.ts'
import { sizeText } from '../../plan/size.ts'
import { BUNDLE_LIST, type BundleList, listIn } from '../../playbook/resolveBundle.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { digestOf, imagesIn, type SavedImages } from './archive.ts'

type Archive = BundleList['archives'][number]
type Package = BundleList['packages'][number]

/**
 * Makes the folder hold the images of these releases, and lists all that is in it with its digest. Archives that lie there already are taken
 * as they are, the vendor's own too; the others are pulled and saved by the engine of this machine.
 * @throws Quit when one cannot be had
 */
export async function makeBundle(
  folder: string,
  releases: readonly Release[],
  { docker, ucp }: Pick<Topology, 'docker' | 'ucp'>,
  io: Pick<Io, 'err'>,
): Promise<BundleList> {
  mkdirSync(folder, { recursive: true })
  const before = listAt(folder)
  const archives: Archive[] = []
  const lying = archivesLying(folder, before)
  for (const release of releases) {
    const found = await lying(release)
    if (found) archives.push(found)
    else {
      const file = `${release.product}_images_${release.version}.tar.gz`
      io.err(`${file}: pulling the images of ${names[release.product]} ${release.version}\n`)
      await fetch(release, ucp, join(folder, file), io)
      archives.push(await listed(release, folder, file))
    }
    const last = archives.at(-1)
    if (last) io.err(`${last.file}: ${sizeText(last.bytes)}, sha256 ${last.sha256.slice(0, 12)}\n`)
  }
  const engines = [docker.version, ...(docker.through ?? []).map(one => one.version)]
  const packages = (await Promise.all(engines.map(engine => packagesOf(folder, engine)))).flat()
  // What is there for other playbooks stays listed.
  const isNew = (one: Archive): boolean => !archives.some(({ file }) => file === one.file)
  const others = (before?.archives ?? []).filter(one => isNew(one) && existsSync(join(folder, one.file)))
  const list: BundleList = {
    format: 'runbook.bundle/1',
    archives: [...archives, ...others].sort((a, b) => (a.file < b.file ? -1 : 1)),
    packages,
  }
  const path = join(folder, BUNDLE_LIST)
  writeFileSync(`${path}.new`, `${JSON.stringify(list, null, 2)}\n`)
  renameSync(`${path}.new`, path)
  return list
}

function listAt(folder: string): BundleList | undefined {
  const path = join(folder, BUNDLE_LIST)
  return existsSync(path) ? listIn(readFileSync(path, 'utf8')) : undefined
}

/** Looks for a release among the archives that lie in the folder, whatever they are called. Each is read once. @throws Quit for a damaged one */
function archivesLying(
  folder: string,
  before: BundleList | undefined,
): (release: Release) => Promise<Archive | undefined> {
  const files = readdirSync(folder).filter(name => /\.(tar|tar\.gz|tgz)$/.test(name))
  const seen = new Map<string, SavedImages>()
  return async release => {
    const { product, version } = release
    const known = before?.archives.find(one => one.product === product && one.version === version)
    // Earlier versions did not unpack compressed layers, and listed about the size of the archive itself.
    const isMeasured = known !== undefined && known.unpackedBytes > 1.1 * known.bytes
    if (
      isMeasured &&
      files.includes(known.file) &&
      (await digestOf(join(folder, known.file))) === known.sha256
    )
      return known
    for (const file of files) {
      const saved = seen.get(file) ?? (await imagesIn(join(folder, file)))
      if (!saved)
        throw new Quit(
          'refused',
          `${join(folder, file)} is damaged, or no archive of images`,
          'delete it and run this again; what is missing is then pulled',
        )
      seen.set(file, saved)
      if (imageOf(release, saved) !== undefined) return listed(release, folder, file, saved)
    }
    return undefined
  }
}

/** The bootstrapper of a release, as an archive names it. */
function imageOf({ product, version }: Release, { names: all }: SavedImages): string | undefined {
  return all.find(name => name.endsWith(`/${product}:${version}`))
}

async function listed(release: Release, folder: string, file: string, known?: SavedImages): Promise<Archive> {
  const { product, version } = release
  const path = join(folder, file)
  const saved = known ?? (await imagesIn(path))
  const image = saved && imageOf(release, saved)
  if (!saved || image === undefined) throw failed(release, `${path} does not hold them`)
  const [sha256, { size: bytes }] = [await digestOf(path), statSync(path)]
  return { file, product, version, image, sha256, bytes, unpackedBytes: saved.unpackedBytes }
}

/** Packages that somebody has put into `engine-VERSION`. */
async function packagesOf(folder: string, engine: string): Promise<readonly Package[]> {
  const own = `engine-${engine}`
  if (!existsSync(join(folder, own))) return []
  const files = readdirSync(join(folder, own)).filter(name => /\.(deb|rpm)$/.test(name))
  return Promise.all(
    files.sort().map(async name => {
      const path = join(folder, own, name)
      return { file: `${own}/${name}`, engine, sha256: await digestOf(path), bytes: statSync(path).size }
    }),
  )
}

/** Pulls all images of a release as hosts do, and saves them. The file appears whole or not at all. */
async function fetch(
  release: Release,
  ucp: UcpSpec | undefined,
  path: string,
  io: Pick<Io, 'err'>,
): Promise<void> {
  const list = listCommand(release, ucp)
  const tell = (line: string): void => {
    io.err(`  ${line}\n`)
  }
  await local(
    release,
    ['sh', '-c', pullScript, 'runbook-images-pull', release.image, release.mirror ?? '', ...list],
    tell,
  )
  const found: string[] = []
  await local(release, list, line => found.push(line.trim()))
  const images = new Set([...found.filter(name => /^[^ =]+\/[^ =]+:[^ /=]+$/.test(name)), release.image])
  const child = spawn('docker', ['save', ...images], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = new Promise<number | null>(resolve => child.once('close', resolve))
  await pipeline(child.stdout, createGzip({ level: 1 }), createWriteStream(`${path}.part`))
  if ((await ended) !== 0) {
    rmSync(`${path}.part`, { force: true })
    throw failed(release, 'docker save failed')
  }
  renameSync(`${path}.part`, path)
}

/** Runs a command on this machine. @throws Quit when it fails */
async function local(
  release: Release,
  [program = '', ...words]: readonly string[],
  line: (text: string) => void,
): Promise<void> {
  const child = spawn(program, words, { stdio: ['ignore', 'pipe', 'pipe'] })
  const last: string[] = []
  createInterface({ input: child.stdout }).on('line', line)
  createInterface({ input: child.stderr }).on('line', text => last.push(text))
  const code = await new Promise<number | null>(resolve => {
    child.once('error', () => {
      resolve(127)
    })
    child.once('close', resolve)
  })
  if (code !== 0) throw failed(release, last.slice(-3).join('; ') || `exit code ${String(code)}`)
}

function failed({ product, version }: Release, why: string): Quit {
  return new Quit(
    'failed',
    `the images of ${names[product]} ${version} could not be fetched: ${why}`,
    `this needs a Docker Engine that reaches the registry; or put the vendor's archive into the folder as ${product}_images_${version}.tar.gz, and run this again`,
  )
}
