// Makes the files of a release from dist: npm run package -- [--out FOLDER] [--target linux-x64]… [--repository URL]
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { licenseSeparator, renderSbom } from './contents.mjs'
import { bundleTeamPackages, describeExecutable, writeExecutable } from './executable.mjs'
import { fetchNode, nodeVersion, targets } from './nodeRuntime.mjs'

const root = join(import.meta.dirname, '..')
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const { values: options } = parseArgs({
  options: {
    out: { type: 'string', default: join(root, 'release') },
    target: { type: 'string', multiple: true, default: Object.keys(targets) },
    repository: { type: 'string' },
  },
})
const out = resolve(options.out)

function editFile(path, change) {
  writeFileSync(path, change(readFileSync(path, 'utf8')))
}

function addKeys(path, keys) {
  editFile(path, text => `${JSON.stringify({ ...JSON.parse(text), ...keys }, null, 2)}\n`)
}

/** Names the repository, which npm's provenance requires, and points the playbooks at the schemas that its release serves. */
function pointAtRelease(staging, repository) {
  const releaseUrl = `${repository}/releases/download/v${manifest.version}`
  addKeys(join(staging, 'package.json'), { repository: { type: 'git', url: `git+${repository}.git` } })
  addKeys(join(staging, 'dist/package.json'), { releaseUrl })
  for (const path of readdirSync(staging, { recursive: true }).filter(name => name.endsWith('.yml')))
    editFile(join(staging, path), text => text.replace(/(?<=\$schema=)(\.\.\/)+schemas/, () => releaseUrl))
}

function packForNpm(staging) {
  // npm runs `prepare` when it packs a folder, and the staged package has no sources to build from.
  addKeys(join(staging, 'package.json'), { scripts: undefined, devDependencies: undefined })
  execFileSync('npm', ['pack', '--loglevel=error', '--pack-destination', out], { cwd: staging })
  return `${manifest.name}-${manifest.version}.tgz`
}

/** Writes the list of everything inside an executable, followed by each licence. */
function writeLicenses(dist, teamPackages) {
  const read = (...path) => readFileSync(join(...path), 'utf8')
  const parts = new Set([
    `${manifest.name} ${manifest.version} (${manifest.license})\n\n${read(root, 'LICENSE')}`,
    `Node.js ${nodeVersion} (MIT, and the licences of its parts)\n\n${read(fetchNode(options.target[0]), 'LICENSE')}`,
    ...read(dist, 'licenses.txt').split(licenseSeparator),
    ...teamPackages.map(({ notice }) => notice),
  ])
  const list = [...parts].map(part => `  ${part.split('\n', 1)[0]}\n`).join('')
  writeFileSync(
    join(out, 'LICENSES.txt'),
    [`The executables contain:\n\n${list}`, ...parts].join(licenseSeparator),
  )
  return 'LICENSES.txt'
}

/** Writes the SBOM of the npm package, and that of the executables, which also hold Node.js and the packages of team mode. */
function writeSboms(dist, teamPackages) {
  const [ofPackage, ofExecutables] = ['sbom.cdx.json', 'sbom-executables.cdx.json']
  cpSync(join(dist, ofPackage), join(out, ofPackage))
  const { components } = JSON.parse(readFileSync(join(dist, ofPackage), 'utf8'))
  const purl = `pkg:generic/node@${nodeVersion}`
  const cpe = `cpe:2.3:a:nodejs:node.js:${nodeVersion}:*:*:*:*:*:*:*`
  const node = { type: 'platform', 'bom-ref': purl, name: 'node', version: nodeVersion, purl, cpe }
  const all = [node, ...components, ...teamPackages.map(({ component }) => component)]
  writeFileSync(join(out, ofExecutables), renderSbom(all))
  return [ofPackage, ofExecutables]
}

async function writeReleaseFiles(staging) {
  for (const name of [...manifest.files, 'package.json', 'README.md', 'LICENSE'])
    cpSync(join(root, name), join(staging, name), { recursive: true })
  if (options.repository !== undefined)
    pointAtRelease(staging, options.repository.replace(/(\.git)?\/*$/, ''))
  cpSync(join(root, 'schemas'), out, { recursive: true })
  const names = [...readdirSync(join(root, 'schemas')), packForNpm(staging)]
  const dist = join(staging, 'dist')
  const teamPackages = await bundleTeamPackages(dist)
  names.push(writeLicenses(dist, teamPackages), ...writeSboms(dist, teamPackages))
  const config = describeExecutable(dist)
  for (const target of options.target) {
    names.push(`runbook-${target}`)
    writeExecutable(dist, config, target, join(out, `runbook-${target}`))
  }
  return names.sort()
}

const unknown = options.target.find(target => !(target in targets))
if (unknown !== undefined) throw new Error(`--target ${unknown}: expected ${Object.keys(targets).join(', ')}`)
if (options.repository?.startsWith('https://') === false)
  throw new Error(`--repository ${options.repository}: expected https://github.com/OWNER/NAME`)
mkdirSync(out, { recursive: true })
const staging = mkdtempSync(join(tmpdir(), 'runbook-package-'))
const names = await writeReleaseFiles(staging).finally(() => rmSync(staging, { recursive: true }))
const digestOf = name =>
  createHash('sha256')
    .update(readFileSync(join(out, name)))
    .digest('hex')
writeFileSync(join(out, 'SHA256SUMS'), names.map(name => `${digestOf(name)}  ${name}\n`).join(''))
for (const name of names.filter(each => each.startsWith('runbook-')))
  console.log(`${join(out, name)}: ${Math.round(statSync(join(out, name)).size / 1e6)} MB`)
