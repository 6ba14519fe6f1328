import { expect, it } from 'vitest'
import { storageSectionJson } from '../../../../src/procedures/apply/dtr/objectStorage.ts'
import type { Value } from '../../../../src/plan/step.ts'
import type { StorageSpec } from '../../../../src/playbook/topology.ts'

const KEY = { type: 'service_account', private_key: '-----BEGIN PRIVATE KEY-----\nx\n' }

/** The text that the registry is sent, its secrets put in. */
function text(value: Value): string {
  if (typeof value === 'string') return value
  if ('join' in value) return value.join.map(text).join('')
  if ('json' in value) return JSON.stringify(text(value.json))
  return 'secret' in value && value.secret === 'file:gcs.json' ? JSON.stringify(KEY) : 'pass"word'
}
const sent = (storage: StorageSpec): unknown =>
  JSON.parse((storageSectionJson(storage) ?? []).map(text).join(''))

it('gives the registry the key of a bucket at Google itself, not the path of a file', () => {
  const keyFile = { secret: 'file:gcs.json' }
  expect(sent({ kind: 'gcs', bucket: 'images', keyFile, rootDirectory: '/dtr' })).toMatchObject({
    gcs: { bucket: 'images', rootdirectory: '/dtr', credentials: KEY },
  })
})

it('says project, domain and region of a container in Swift', () => {
  const place = { tenant: 'registry', domain: 'Default', region: 'RegionOne' }
  const login = { authurl: 'https://keystone.example.com/v3', username: 'dtr', container: 'images' }
  const { authurl: authUrl, ...rest } = login
  const swift = { kind: 'swift', authUrl, ...rest, password: { secret: 'env:P' }, ...place } as const
  expect(sent(swift)).toMatchObject({ swift: { ...login, password: 'pass"word', ...place } })
})
