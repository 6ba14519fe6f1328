import { execFile, spawn } from 'node:child_process'
import {
  createWriteStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { writeAtomically } from '../../adapters/terminal/writeAtomically.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { formatBytes } from '../../plan/size.ts'
import { BUNDLE_LIST, type BundleList, parseBundleManifest } from '../../playbook/resolveBundle.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { buildListImagesCommand } from '../../products/images/commands.ts'
import { productDisplayNames, type Release } from '../../products/images/release.ts'
import { pullScript } from '../../products/images/scripts.ts'
import { BUNDLED_RESTIC } from '../../products/restic/facts.ts'
import { FETCH_SCRIPT } from '../../steps/kinds/download.ts'
import { hashFile, readImageArchive, type SavedImages } from './archive.ts'

type Archive = BundleList['archives'][number]
type Package = BundleList['packages'][number]

/**
 * Builds an offline bundle: a folder with one image archive per release, and a list of checksums. Archives that are not in
 * the folder yet are pulled with the local Docker Engine.
 * @throws CommandError if an archive cannot be fetched
 */
export async function makeBundle(
  folder: string,
  releases: readonly Release[],
  { docker, ucp, backup }: Pick<Topology, 'docker' | 'ucp' | 'backup'>,
  io: Pick<Io, 'err'>,
): Promise<BundleList> {
  mkdirSync(folder, { recursive: true })
  const previousList = readBundleList(folder)
  const archives: Archive[] = []
  const findArchive = createArchiveFinder(folder, previousList)
  for (const release of releases) {
    let archive = await findArchive(release)
    if (!archive) {
      const file = `${release.product}_images_${release.version}.tar.gz`
      io.err(`${file}: pulling the images of ${productDisplayNames[release.product]} ${release.version}\n`)
      await pullAndSaveImagesAtomically(release, ucp, join(folder, file), io)
      archive = await buildImageArchiveMetadata(release, folder, file)
    }
    archives.push(archive)
    io.err(`${archive.file}: ${formatBytes(archive.bytes)}, sha256 ${archive.sha256.slice(0, 12)}\n`)
  }
  const engines = [docker.version, ...(docker.through ?? []).map(hop => hop.version)]
  const packagesPerEngine = await Promise.all(engines.map(version => listEnginePackages(folder, version)))
  const packages = packagesPerEngine.flat()
  const restic = backup?.restic?.program
  if (restic && 'url' in restic) packages.push(await downloadRestic(folder, restic, io))
  // Keep the other files in the bundle's index, because other playbooks may share this bundle folder.
  const listedFiles = new Set([...archives, ...packages].map(({ file }) => file))
  const isOfOtherPlaybook = ({ file }: Archive | Package): boolean =>
    !listedFiles.has(file) && existsSync(join(folder, file))
  const otherArchives = previousList?.archives.filter(isOfOtherPlaybook) ?? []
  const otherPackages = previousList?.packages.filter(isOfOtherPlaybook) ?? []
  const list: BundleList = {
    format: 'runbook.bundle/1',
    archives: [...archives, ...otherArchives].sort((a, b) => (a.file < b.file ? -1 : 1)),
    packages: [...packages, ...otherPackages],
  }
  const path = join(folder, BUNDLE_LIST)
  writeAtomically(path, `${JSON.stringify(list, null, 2)}\n`)
  return list
}

function readBundleList(folder: string): BundleList | undefined {
  const path = join(folder, BUNDLE_LIST)
  return existsSync(path) ? parseBundleManifest(readFileSync(path, 'utf8')) : undefined
}

/** Returns a function that finds the archive with a release's images, by looking inside the folder's tar files. */
function createArchiveFinder(
  folder: string,
  previousList: BundleList | undefined,
): (release: Release) => Promise<Archive | undefined> {
  const files = readdirSync(folder).filter(name => /\.(tar|tar\.gz|tgz)$/.test(name))
  const imagesByFile = new Map<string, SavedImages>()
  return async release => {
    const { product, version } = release
    const listed = previousList?.archives.find(
      entry => entry.product === product && entry.version === version,
    )
    // Older runbook versions wrongly stored an archive's file size as `unpackedBytes`. So reuse the stored entry only if
    // `unpackedBytes` is clearly larger than the file.
    const isReusable = listed && listed.unpackedBytes > 1.1 * listed.bytes && files.includes(listed.file)
    if (isReusable && (await hashFile(join(folder, listed.file))) === listed.sha256) return listed
    for (const file of files) {
      const saved = imagesByFile.get(file) ?? (await readImageArchive(join(folder, file)))
      if (!saved)
        throw new CommandError(
          'refused',
          `${join(folder, file)} is damaged, or is not an image archive`,
          'delete it and run this again; the missing images are then pulled',
        )
      imagesByFile.set(file, saved)
      if (findInstallerImage(release, saved) !== undefined)
        return buildImageArchiveMetadata(release, folder, file, saved)
    }
    return undefined
  }
}

function findInstallerImage({ product, version }: Release, images: SavedImages): string | undefined {
  return images.names.find(name => name.endsWith(`/${product}:${version}`))
}

async function buildImageArchiveMetadata(
  release: Release,
  folder: string,
  file: string,
  knownImages?: SavedImages,
): Promise<Archive> {
  const { product, version } = release
  const path = join(folder, file)
  const images = knownImages ?? (await readImageArchive(path))
  const installerImage = images && findInstallerImage(release, images)
  if (!images || installerImage === undefined)
    throw createFetchFailedError(release, `${path} does not contain the images`)
  const [sha256, { size: bytes }] = [await hashFile(path), statSync(path)]
  return { file, product, version, image: installerImage, sha256, bytes, unpackedBytes: images.unpackedBytes }
}

/** Lists the Docker Engine packages (.deb, .rpm) that the user has put into the bundle's `engine-VERSION` folder. */
async function listEnginePackages(folder: string, engineVersion: string): Promise<readonly Package[]> {
  const subfolder = `engine-${engineVersion}`
  if (!existsSync(join(folder, subfolder))) return []
  const files = readdirSync(join(folder, subfolder)).filter(name => /\.(deb|rpm)$/.test(name))
  return Promise.all(
    files.sort().map(async name => {
      const path = join(folder, subfolder, name)
      const sha256 = await hashFile(path)
      return { file: `${subfolder}/${name}`, engine: engineVersion, sha256, bytes: statSync(path).size }
    }),
  )
}

/** Downloads the restic executable with the same script that hosts use, unless the bundle folder already has it. */
async function downloadRestic(
  folder: string,
  { url, sha256 }: { readonly url: string; readonly sha256: string },
  io: Pick<Io, 'err'>,
): Promise<Package> {
  const file = `restic-${sha256.slice(0, 12)}`
  const path = join(folder, file)
  if (!existsSync(path) || (await hashFile(path)) !== sha256) {
    io.err(`${file}: downloading ${url}\n`)
    const download = ['-c', FETCH_SCRIPT, 'runbook-download', url, `${path}.part`, sha256, '0644', path]
    const failure = await new Promise<string | null>(resolve => {
      execFile('sh', download, (error, _, stderr) => resolve(error && stderr.trim()))
    })
    const help = `check backup.restic.program, or put that file into the folder as ${file}`
    if (failure !== null) throw new CommandError('failed', `restic was not downloaded: ${failure}`, help)
  }
  return { file, engine: BUNDLED_RESTIC, sha256, bytes: statSync(path).size }
}

async function pullAndSaveImagesAtomically(
  release: Release,
  ucp: UcpSpec | undefined,
  path: string,
  io: Pick<Io, 'err'>,
): Promise<void> {
  const list = buildListImagesCommand(release, ucp)
  const pull = ['sh', '-c', pullScript, 'runbook-images-pull', release.image, release.mirror ?? '', ...list]
  await runImageFetchCommand(release, pull, line => io.err(`  ${line}\n`))
  const listedNames: string[] = []
  await runImageFetchCommand(release, list, line => listedNames.push(line.trim()))
  const images = new Set([
    ...listedNames.filter(name => /^[^ =]+\/[^ =]+:[^ /=]+$/.test(name)),
    release.image,
  ])
  const child = spawn('docker', ['save', ...images], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = new Promise<number | null>(resolve => child.once('close', resolve))
  await pipeline(child.stdout, createGzip({ level: 1 }), createWriteStream(`${path}.part`))
  if ((await ended) !== 0) {
    rmSync(`${path}.part`, { force: true })
    throw createFetchFailedError(release, 'docker save failed')
  }
  renameSync(`${path}.part`, path)
}

async function runImageFetchCommand(
  release: Release,
  [program = '', ...args]: readonly string[],
  onLine: (text: string) => void,
): Promise<void> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  const errorLines: string[] = []
  createInterface({ input: child.stdout }).on('line', onLine)
  createInterface({ input: child.stderr }).on('line', text => errorLines.push(text))
  const code = await new Promise<number | null>(resolve => {
    child.once('error', () => resolve(127))
    child.once('close', resolve)
  })
  if (code !== 0)
    throw createFetchFailedError(release, errorLines.slice(-3).join('; ') || `exit code ${String(code)}`)
}

function createFetchFailedError({ product, version }: Release, reason: string): CommandError {
  return new CommandError(
    'failed',
    `the images of ${productDisplayNames[product]} ${version} could not be fetched: ${reason}`,
    `use a Docker Engine that can reach the registry, or put the vendor's archive into the folder as ${product}_images_${version}.tar.gz; then try again`,
  )
}
