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
import { listImagesCommand } from '../../catalog/images/commands.ts'
import { productDisplayNames, type Release } from '../../catalog/images/release.ts'
import { pullScript } from '../../catalog/images/scripts.ts'
import { formatBytes } from '../../plan/size.ts'
import { BUNDLE_LIST, type BundleList, parseBundleList } from '../../playbook/resolveBundle.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { hashFile, readImageArchive, type SavedImages } from './archive.ts'

type Archive = BundleList['archives'][number]
type Package = BundleList['packages'][number]

/**
 * Fills a folder with the image archives of the releases, and writes a list of its files with their digests. Existing archives,
 * including the vendor's, are reused. Missing ones are pulled with the local Docker Engine.
 * @throws Quit if an archive cannot be fetched
 */
export async function makeBundle(
  folder: string,
  releases: readonly Release[],
  { docker, ucp }: Pick<Topology, 'docker' | 'ucp'>,
  io: Pick<Io, 'err'>,
): Promise<BundleList> {
  mkdirSync(folder, { recursive: true })
  const previousList = readBundleList(folder)
  const archives: Archive[] = []
  const findArchive = createArchiveFinder(folder, previousList)
  for (const release of releases) {
    const found = await findArchive(release)
    if (found) archives.push(found)
    else {
      const file = `${release.product}_images_${release.version}.tar.gz`
      io.err(`${file}: pulling the images of ${productDisplayNames[release.product]} ${release.version}\n`)
      await pullAndSaveImages(release, ucp, join(folder, file), io)
      archives.push(await describeArchive(release, folder, file))
    }
    const last = archives.at(-1)
    if (last) io.err(`${last.file}: ${formatBytes(last.bytes)}, sha256 ${last.sha256.slice(0, 12)}\n`)
  }
  const engines = [docker.version, ...(docker.through ?? []).map(hop => hop.version)]
  const packages = (await Promise.all(engines.map(engine => listEnginePackages(folder, engine)))).flat()
  // Keep the entries of archives that other playbooks use.
  const isUnlisted = (archive: Archive): boolean => !archives.some(({ file }) => file === archive.file)
  const others = (previousList?.archives ?? []).filter(
    archive => isUnlisted(archive) && existsSync(join(folder, archive.file)),
  )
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

function readBundleList(folder: string): BundleList | undefined {
  const path = join(folder, BUNDLE_LIST)
  return existsSync(path) ? parseBundleList(readFileSync(path, 'utf8')) : undefined
}

/** Returns a function that finds a release among the folder's archives by content. That function throws Quit for a damaged archive. */
function createArchiveFinder(
  folder: string,
  previousList: BundleList | undefined,
): (release: Release) => Promise<Archive | undefined> {
  const files = readdirSync(folder).filter(name => /\.(tar|tar\.gz|tgz)$/.test(name))
  const imagesByFile = new Map<string, SavedImages>()
  return async release => {
    const { product, version } = release
    const known = previousList?.archives.find(
      archive => archive.product === product && archive.version === version,
    )
    // Earlier versions of runbook listed roughly the compressed size as `unpackedBytes`. Measure such archives again.
    const isMeasured = known !== undefined && known.unpackedBytes > 1.1 * known.bytes
    if (
      isMeasured &&
      files.includes(known.file) &&
      (await hashFile(join(folder, known.file))) === known.sha256
    )
      return known
    for (const file of files) {
      const saved = imagesByFile.get(file) ?? (await readImageArchive(join(folder, file)))
      if (!saved)
        throw new Quit(
          'refused',
          `${join(folder, file)} is damaged, or no archive of images`,
          'delete it and run this again; what is missing is then pulled',
        )
      imagesByFile.set(file, saved)
      if (findInstallerImage(release, saved) !== undefined)
        return describeArchive(release, folder, file, saved)
    }
    return undefined
  }
}

function findInstallerImage(
  { product, version }: Release,
  { names: imageNames }: SavedImages,
): string | undefined {
  return imageNames.find(name => name.endsWith(`/${product}:${version}`))
}

async function describeArchive(
  release: Release,
  folder: string,
  file: string,
  known?: SavedImages,
): Promise<Archive> {
  const { product, version } = release
  const path = join(folder, file)
  const saved = known ?? (await readImageArchive(path))
  const image = saved && findInstallerImage(release, saved)
  if (!saved || image === undefined) throw createFetchFailedError(release, `${path} does not hold them`)
  const [sha256, { size: bytes }] = [await hashFile(path), statSync(path)]
  return { file, product, version, image, sha256, bytes, unpackedBytes: saved.unpackedBytes }
}

/** Lists the packages that the user has put into the folder `engine-VERSION`. */
async function listEnginePackages(folder: string, engine: string): Promise<readonly Package[]> {
  const subfolder = `engine-${engine}`
  if (!existsSync(join(folder, subfolder))) return []
  const files = readdirSync(join(folder, subfolder)).filter(name => /\.(deb|rpm)$/.test(name))
  return Promise.all(
    files.sort().map(async name => {
      const path = join(folder, subfolder, name)
      return {
        file: `${subfolder}/${name}`,
        engine,
        sha256: await hashFile(path),
        bytes: statSync(path).size,
      }
    }),
  )
}

/** Pulls all images of a release and saves them to `path` atomically. */
async function pullAndSaveImages(
  release: Release,
  ucp: UcpSpec | undefined,
  path: string,
  io: Pick<Io, 'err'>,
): Promise<void> {
  const list = listImagesCommand(release, ucp)
  const printLine = (line: string): void => {
    io.err(`  ${line}\n`)
  }
  await runLocally(
    release,
    ['sh', '-c', pullScript, 'runbook-images-pull', release.image, release.mirror ?? '', ...list],
    printLine,
  )
  const found: string[] = []
  await runLocally(release, list, line => found.push(line.trim()))
  const images = new Set([...found.filter(name => /^[^ =]+\/[^ =]+:[^ /=]+$/.test(name)), release.image])
  const child = spawn('docker', ['save', ...images], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = new Promise<number | null>(resolve => child.once('close', resolve))
  await pipeline(child.stdout, createGzip({ level: 1 }), createWriteStream(`${path}.part`))
  if ((await ended) !== 0) {
    rmSync(`${path}.part`, { force: true })
    throw createFetchFailedError(release, 'docker save failed')
  }
  renameSync(`${path}.part`, path)
}

/** Runs a command on the controller. @throws Quit if it fails */
async function runLocally(
  release: Release,
  [program = '', ...args]: readonly string[],
  onLine: (text: string) => void,
): Promise<void> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  const errorLines: string[] = []
  createInterface({ input: child.stdout }).on('line', onLine)
  createInterface({ input: child.stderr }).on('line', text => errorLines.push(text))
  const code = await new Promise<number | null>(resolve => {
    child.once('error', () => {
      resolve(127)
    })
    child.once('close', resolve)
  })
  if (code !== 0)
    throw createFetchFailedError(release, errorLines.slice(-3).join('; ') || `exit code ${String(code)}`)
}

function createFetchFailedError({ product, version }: Release, reason: string): Quit {
  return new Quit(
    'failed',
    `the images of ${productDisplayNames[product]} ${version} could not be fetched: ${reason}`,
    `this needs a Docker Engine that reaches the registry; or put the vendor's archive into the folder as ${product}_images_${version}.tar.gz, and run this again`,
  )
}
