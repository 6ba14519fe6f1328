import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { getAsset, isSea } from 'node:sea'

/** The fields of runbook's own package.json. When running from source, only `version` is set. */
interface Manifest {
  readonly version: string
  readonly commit?: string
  /** Base URL of this release's downloadable files. Absent in development builds. */
  readonly releaseUrl?: string
  /** Paths of the files inside the single executable. */
  readonly assets?: readonly string[]
}

/** Returns the folder with runbook's package.json, schemas and example playbooks. Not usable in the single executable. */
export function findPackageRoot(): string {
  let folder = import.meta.dirname
  while (!existsSync(join(folder, 'package.json'))) {
    const parent = dirname(folder)
    if (parent === folder) throw new Error('the package.json of runbook is missing; reinstall runbook')
    folder = parent
  }
  return folder
}

/** Reads a file that ships with runbook, such as a JSON schema or an example playbook. */
export function readShippedFile(path: string): Buffer {
  return isSea() ? Buffer.from(getAsset(path)) : readFileSync(join(findPackageRoot(), path))
}

export function listShippedFiles(folder: 'playbooks' | 'schemas' | 'templates'): readonly string[] {
  if (isSea()) return (readManifest().assets ?? []).filter(path => path.startsWith(`${folder}/`))
  const root = findPackageRoot()
  return readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(entry => relative(root, join(entry.parentPath, entry.name)))
}

export function copyShippedFiles(paths: readonly string[], to: string): void {
  for (const path of paths) {
    mkdirSync(dirname(join(to, path)), { recursive: true })
    writeFileSync(join(to, path), readShippedFile(path), { mode: 0o644 })
  }
}

/** Returns the folder with the example playbooks. The single executable unpacks them into a temporary folder first. */
export function findOrUnpackExamplesFolder(): string {
  if (!isSea()) return join(findPackageRoot(), 'playbooks')
  const folder = mkdtempSync(join(tmpdir(), 'runbook-examples-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  copyShippedFiles(listShippedFiles('playbooks'), folder)
  return join(folder, 'playbooks')
}

function readManifest(): Manifest {
  return JSON.parse(readShippedFile('package.json').toString()) as Manifest
}

export function packageVersion(): string {
  return readManifest().version
}

export function describeVersion(): string {
  const { version, commit } = readManifest()
  return commit === undefined ? version : `${version} (${commit})`
}

/** Returns the download URL of the playbook schema for this version of runbook. Undefined in development builds. */
export function findSchemaUrl(): string | undefined {
  const { releaseUrl } = readManifest()
  return releaseUrl && `${releaseUrl}/playbook.schema.json`
}
