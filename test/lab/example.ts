import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Document, parseDocument } from 'yaml'
import type { Playbook } from '../../src/playbook/generated/schema.gen.ts'
import { writeBackupKey } from '../support/folders.ts'
import { OPEN_REGISTRY_ACCEPTS } from '../support/openRegistry.ts'

export const examplesFolder = join(import.meta.dirname, '../../playbooks')

/** All that a user puts into an example. Certificates and secrets are files and variables beside it. */
export interface OwnValues {
  /** The address of a host of the example. */
  readonly addressOf: (host: string) => string
  readonly sharedAddress: string
  /** The address or network that a declared service lets in. */
  readonly clients: string
  readonly storageServer: string
  /** The folder that replicas of DTR see the export in: their engines cannot mount NFS here. */
  readonly storageFolder: string
  readonly names: { readonly ucp: string; readonly dtr: string }
  /** Keys of `ssh`. */
  readonly login: Readonly<Record<string, unknown>>
}

/** @param example a path in `playbooks/` */
export const readExample = (example: string): Document =>
  parseDocument(readFileSync(join(examplesFolder, example), 'utf8'))

/** Copies the files beside the examples, and no playbook with hosts: one that is not filled in would lead `runbook` to addresses outside the lab. */
export function copyExampleFiles(folder: string): void {
  const isPlaybook = (path: string): boolean =>
    path.endsWith('.yml') && /^runbook:/m.test(readFileSync(path, 'utf8')) && !path.endsWith('shop/base.yml')
  cpSync(examplesFolder, folder, { recursive: true, filter: path => !isPlaybook(path) })
  for (const inner of ['shop', 'library/examples']) writeBackupKey(join(folder, inner))
}

export const valuesOf = (document: Document): Playbook => document.toJS() as Playbook

const PLAIN_BACKUPS = { code: 'RB0523', reason: 'tests and earlier versions read the archives' }

/** Accepts unencrypted backups, and a registry without TLS or a login, for as long as the playbook has them. */
export function acceptUnsafeSettings(document: Document): Document {
  const { backup, registry, accept = [] } = valuesOf(document)
  const isNeeded: { readonly [code: string]: unknown } = {
    RB0523: backup && !backup.encrypt,
    RB1004: registry && !registry.certificates,
    RB1005: registry && !(registry.users ?? registry.tokenServer ?? registry.mirrorOf),
  }
  const others = accept.filter(({ code }) => !(code in isNeeded))
  const entries = [
    ...others,
    ...[PLAIN_BACKUPS, ...OPEN_REGISTRY_ACCEPTS].filter(({ code }) => isNeeded[code]),
  ]
  if (entries.length > 0) document.set('accept', document.createNode(entries))
  else if (accept.length > 0) document.delete('accept')
  return document
}

/** The example as it ships, with the user's own values in it. The tests of volumes read the archives, or set their own key. */
export function fillExample(example: string, own: OwnValues): Document {
  const document = readExample(example)
  const { hosts, storage, dtr, steps = [] } = valuesOf(document)
  const replace = (path: readonly (string | number)[], value: string): void => {
    if (document.hasIn(path)) document.setIn(path, value)
  }
  for (const host of Object.keys(hosts)) replace(['hosts', host, 'address'], own.addressOf(host))
  for (const [key, value] of Object.entries(own.login)) document.setIn(['ssh', key], value)
  replace(['loadBalancer', 'address'], own.sharedAddress)
  replace(['vars', 'address'], `${own.sharedAddress}/16`)
  for (const index of steps.keys()) replace(['steps', index, 'with', 'clients', 0], own.clients)
  replace(['loadBalancer', 'ucp', 'name'], own.names.ucp)
  replace(['loadBalancer', 'dtr', 'name'], own.names.dtr)
  replace(['dtr', 'externalUrl'], `https://${own.names.dtr}`)
  if (example === 'volumes.yml') document.deleteIn(['backup', 'encrypt'])
  acceptUnsafeSettings(document)
  if (storage?.kind !== 'nfs') return document
  if (dtr) document.set('storage', document.createNode({ kind: 'path', path: own.storageFolder }))
  else replace(['storage', 'url'], storage.url.replace(/\/\/[^/]+/, `//${own.storageServer}`))
  return document
}
