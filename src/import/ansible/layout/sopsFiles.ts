/**
 * The import never decrypts an Ansible Vault file. Instead, the user re-encrypts the file with SOPS. SOPS leaves the variable
 * names readable, so the import can see which variables the file sets.
 */
import { isObject } from '../../../plan/check.ts'
import { mapScalars } from '../../../plan/sopsFile.ts'
import { createSecret } from '../secretValues.ts'
import { parseAnsibleYaml } from '../yamlValues.ts'
import { mapTexts } from '../references.ts'
import type { SopsFile } from '../vaultFiles.ts'

/** Names the SOPS file for a vault: inventories/staging/group_vars/all/vault.yml becomes secrets/staging-all-vault.yml. */
export function nameSopsFile(vaultPath: string): string {
  const words = vaultPath.split('/').filter(word => !/^(\.\.|inventory|inventories|group_vars)$/.test(word))
  return `secrets/${words.join('-').replace(/\.(ya?ml|json)$/, '')}.yml`
}

/** Returns undefined unless the text is a SOPS file with values. */
export function parseSopsFile(path: string, text: string): SopsFile | undefined {
  const parsed = parseAnsibleYaml(text)
  const { sops, ...content } = 'value' in parsed && isObject(parsed.value) ? parsed.value : {}
  if (!isObject(sops) || !('mac' in sops)) return undefined
  const variables = new Map<string, string>()
  const marked = mapScalars(content, (_, [name, ...keys]) => {
    const members = keys.map(key => `[${JSON.stringify(key)}]`)
    variables.set(createSecret(String(name), ...keys.map(String)).cel, `vars.${name}${members.join('')}`)
    return '\0'
  })
  if (variables.size === 0) return undefined
  return {
    path,
    names: Object.keys(content),
    standIn: JSON.stringify(marked, null, 1).replaceAll('"\\u0000"', '!vault x'),
    variables,
  }
}

/** Replaces references such as `secret("env:DB_PASSWORD")` with references to the matching variables of SOPS files. */
export function readSecretsFromVariables<T>(value: T, variables: ReadonlyMap<string, string>): T {
  return mapTexts(value, text =>
    text.replaceAll(/secret\("env:\w+"\)/g, secret => variables.get(secret) ?? secret),
  )
}
