// Describes the packages inside a bundle: their licences, which must accompany every copy, and an SBOM for auditors.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const root = join(import.meta.dirname, '..')
const readManifest = folder => JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))

export const licenseSeparator = `\n${'-'.repeat(80)}\n\n`

/** Lists the packages that have code in the output of an esbuild run, each version once. */
export function listBundledPackages(metafile) {
  const folders = Object.values(metafile.outputs)
    .flatMap(({ inputs }) => Object.entries(inputs))
    .filter(([, { bytesInOutput }]) => bytesInOutput > 0)
    .flatMap(([path]) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [])
  return sortByPurl([...new Set(folders)].map(describePackage))
}

function describePackage(folder) {
  // `licenses` is the older spelling, which ssh2 still uses.
  const { name, version, licenses, license = licenses?.[0].type } = readManifest(folder)
  if (license === undefined) throw new Error(`${folder} does not say its licence`)
  const file = readdirSync(join(root, folder)).find(one => /^licen[cs]e/i.test(one))
  const text = file === undefined ? '' : `\n${readFileSync(join(root, folder, file), 'utf8').trim()}\n`
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`
  return {
    purl,
    notice: `${name} ${version} (${license})\n${text}`,
    component: { type: 'library', 'bom-ref': purl, name, version, purl, licenses: [{ expression: license }] },
  }
}

function sortByPurl(entries) {
  const byPurl = new Map(entries.map(entry => [entry.purl, entry]))
  return [...byPurl.keys()].sort().map(purl => byPurl.get(purl))
}

/** Returns an SBOM of runbook in CycloneDX 1.6. It has no time and no serial number, so the same input gives the same bytes. */
export function renderSbom(contents) {
  const component = { ...describePackage('.').component, type: 'application' }
  const components = sortByPurl(contents)
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component },
    components,
    dependencies: [{ ref: component.purl, dependsOn: components.map(({ purl }) => purl) }],
  }
  return `${JSON.stringify(sbom, null, 2)}\n`
}
