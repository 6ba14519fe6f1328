/**
 * A file that Ansible Vault has encrypted is not opened, so it may set any variable. A map of variables notes such a file
 * under the key '*', with the names of those of its variables that rank below the file.
 */
import type { VariableMap } from './samples.ts'

export const ENCRYPTED_FILE_KEY = '*'

type EncryptedFileMarker = { readonly file: string; readonly overridable: readonly string[] }

/** Says whether an encrypted file may set the variable of this name. */
export type VaultNames = (name: string) => boolean

export const isEncrypted = (text: string | undefined): boolean => text?.startsWith('$ANSIBLE_VAULT') === true

export const createEncryptedFileMarker = (file: string): EncryptedFileMarker => ({ file, overridable: [] })

const findEncryptedFileMarker = (variables: VariableMap) =>
  variables[ENCRYPTED_FILE_KEY] as EncryptedFileMarker | undefined

/** Parses `--vault-vars`: names with `*` as a wildcard. Without the flag, an encrypted file may set every variable. */
export function parseVaultNames(flag = '*'): VaultNames {
  const patterns = flag.split(',').map(name => name.replaceAll(/[^\w*]/g, '').replaceAll('*', '.*'))
  const pattern = new RegExp(`^(${patterns.join('|')})$`)
  return name => pattern.test(name)
}

/** Merges maps of variables, given from lowest to highest precedence. */
export function mergeVariables(...layers: readonly VariableMap[]): VariableMap {
  return layers.reduce((weaker, stronger) => {
    const encryptedFile = findEncryptedFileMarker(stronger) ?? findEncryptedFileMarker(weaker)
    if (encryptedFile === undefined) return { ...weaker, ...stronger }
    const overridable = listNamesThatEncryptedFileOutranks(weaker, stronger)
    return { ...weaker, ...stronger, [ENCRYPTED_FILE_KEY]: { file: encryptedFile.file, overridable } }
  }, {})
}

function listNamesThatEncryptedFileOutranks(weaker: VariableMap, stronger: VariableMap): readonly string[] {
  const listOutrankedWithin = (layer: VariableMap) => findEncryptedFileMarker(layer)?.overridable ?? []
  const outrankedInWeaker = findEncryptedFileMarker(stronger)
    ? Object.keys(weaker)
    : listOutrankedWithin(weaker)
  const keepsWeakerValue = (name: string): boolean => !Object.hasOwn(stronger, name)
  return [...outrankedInWeaker.filter(keepsWeakerValue), ...listOutrankedWithin(stronger)]
}

/** Returns the encrypted file that has the last word on a variable of this map, if that file sets the variable. */
export function findOverridingVault(variables: VariableMap, name: string): string | undefined {
  const marker = findEncryptedFileMarker(variables)
  return marker && (!Object.hasOwn(variables, name) || marker.overridable.includes(name))
    ? marker.file
    : undefined
}
