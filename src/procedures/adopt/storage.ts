import { stringOrEmpty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import type { Playbook } from '../../playbook/generated/schema.gen.ts'
import type { PlaybookComments } from './remarks.ts'

type StorageSection = NonNullable<Playbook['storage']>

const MISSING_KEYS_REMARK =
  'the storage credentials cannot be read from the registry: provide these secrets on the machine that runs runbook, or change the references'

/** Builds the `storage` section from a registry's storage settings, which are undefined if unreadable. */
export function draftStorageSection(
  storage: { readonly [name: string]: Json } | undefined,
  { todo, note }: PlaybookComments,
): StorageSection {
  const text = (name: string): string => stringOrEmpty(storage?.[name])
  switch (text('kind')) {
    case 'local':
      return { kind: 'local' }
    case 'path':
      return { kind: 'path', path: text('path') }
    case 'nfs':
      note(
        ['storage'],
        'options: the NFS mount options cannot be read from the registry; add them if they are not the defaults',
      )
      return { kind: 'nfs', url: text('url') }
    case 's3':
      todo(
        ['storage'],
        `${MISSING_KEYS_REMARK}; delete accessKey and secretKey if the hosts get access through an IAM role`,
      )
      return {
        kind: 's3',
        bucket: text('bucket'),
        region: text('region'),
        ...(text('regionendpoint') !== '' && { endpoint: text('regionendpoint') }),
        ...(text('rootdirectory') !== '' && { rootDirectory: text('rootdirectory') }),
        accessKey: 'env:S3_ACCESS_KEY',
        secretKey: 'env:S3_SECRET_KEY',
        ...(storage?.['secure'] === false && { secure: false }),
        ...(storage?.['skipverify'] === true && { skipVerify: true }),
        ...(storage?.['v4auth'] === false && { v4auth: false }),
      }
    case 'azure':
      todo(['storage'], MISSING_KEYS_REMARK)
      return {
        kind: 'azure',
        accountName: text('accountname'),
        accountKey: 'env:AZURE_ACCOUNT_KEY',
        container: text('container'),
        ...(text('realm') !== '' && { realm: text('realm') }),
      }
    case 'gcs':
      todo(['storage'], MISSING_KEYS_REMARK)
      return {
        kind: 'gcs',
        bucket: text('bucket'),
        keyFile: 'file:secrets/gcs-key.json',
        ...(text('rootdirectory') !== '' && { rootDirectory: text('rootdirectory') }),
      }
    case 'swift':
      todo(
        ['storage'],
        MISSING_KEYS_REMARK + (text('username') ? '' : '; the user name could not be read either'),
      )
      return {
        kind: 'swift',
        authUrl: text('authurl'),
        username: text('username') || 'swift',
        password: 'env:SWIFT_PASSWORD',
        container: text('container'),
        ...(text('tenant') !== '' && { tenant: text('tenant') }),
        ...(text('domain') !== '' && { domain: text('domain') }),
        ...(text('region') !== '' && { region: text('region') }),
      }
    default:
      todo(['storage'], "the registry's storage settings could not be read; 'local' is only a placeholder")
      return { kind: 'local' }
  }
}
