import { isSecretName } from '../secrets.ts'
import { allOf, anyOf, type CelValue, createLiteral, negate } from './celValue.ts'
import { isLoginOrBecomeVariable } from './decisions.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { createSecret } from './secretValues.ts'
import { UnsupportedError } from './unsupported.ts'
import { listVarsIncludesWeakestFirst } from './variables.ts'
import { findOverridingVault } from './vaultFiles.ts'

/**
 * The Ansible Vault files that may override a variable. `when` is a CEL condition that is true on the hosts where they may do so.
 */
export interface VaultOverride {
  readonly files: readonly string[]
  readonly when: string
}

/**
 * Finds the Ansible Vault files that may override a variable. Searches from the highest precedence to the lowest, and stops at
 * the first unencrypted definition of the variable.
 */
export function findVaultOverride(name: string, scope: Scope): VaultOverride | undefined {
  const { store, vars, defaults, play } = scope.fields
  if (!store.mayBeInVault(name) || isLoginOrBecomeVariable(name)) return undefined
  const files = new Set<string>()
  const conditions: string[] = []
  let isUnsettled = 'true'
  const visit = (variables: VariableMap, when = 'true'): void => {
    const file = findOverridingVault(variables, name)
    if (file === undefined) {
      if (Object.hasOwn(variables, name)) isUnsettled = allOf([isUnsettled, negate(when)])
    } else if (isUnsettled !== 'false' && when !== 'false') {
      files.add(file)
      conditions.push(allOf([isUnsettled, when]))
    }
  }
  for (const layer of listVarsIncludesWeakestFirst(name, scope).toReversed()) {
    const isSetByEachFile = layer.files.every(({ values }) => Object.hasOwn(values, name))
    if (layer.isRequired && isSetByEachFile) visit({ [name]: null }, layer.when)
    else
      for (const [i, { values, when }] of layer.files.entries())
        visit(
          values,
          allOf([layer.when, ...layer.files.slice(0, i).map(earlier => negate(earlier.when)), when]),
        )
  }
  visit(vars)
  if (store.gathered.has(name)) isUnsettled = 'false'
  const hosts = [...store.inventory].filter(([host]) => play?.hosts?.includes(host) ?? true)
  const vaultByHost = hosts.flatMap(([host, values]) => {
    const ofDefaults = Object.hasOwn(values, name) ? undefined : findOverridingVault(defaults, name)
    const file = findOverridingVault(values, name) ?? ofDefaults
    return file === undefined ? [] : [{ host, file }]
  })
  if (isUnsettled !== 'false' && vaultByHost.length > 0) {
    for (const { file } of vaultByHost) files.add(file)
    const where =
      vaultByHost.length === hosts.length ? 'true' : selectHosts(vaultByHost.map(({ host }) => host))
    conditions.push(allOf([isUnsettled, where]))
  }
  return files.size === 0 ? undefined : { files: [...files], when: anyOf(conditions) }
}

export function selectHosts(names: readonly string[]): string {
  return `host.name in ${createLiteral(names).cel}`
}

export function describeVaultOverride(name: string, { files }: VaultOverride): string {
  return `'${name}' may be set in the encrypted ${files.join(', ')}`
}

/**
 * Turns a variable that an Ansible Vault file may set into a secret, which the user supplies as an environment variable.
 * This is needed because the import cannot read vault files.
 * @param plaintextValue the variable's value from unencrypted files
 * @throws UnsupportedError if that value is a list, map or boolean, because a secret is always a string
 */
export function replaceVaultVariableBySecret(
  name: string,
  override: VaultOverride,
  plaintextValue: CelValue | undefined,
  scope: Scope,
): CelValue {
  const { store } = scope.fields
  store.namesTreatedAsSecret.add(name)
  const whyTreatedAsSecret = describeVaultOverride(name, override)
  const kind = plaintextValue && scope.kindOf(plaintextValue)
  if (kind === 'list' || kind === 'map' || kind === 'truth')
    throw new UnsupportedError(`${whyTreatedAsSecret}, and a secret must be a string`)
  scope.warnOutcomeMayDiffer(
    `${whyTreatedAsSecret}, so you must supply it as a secret${override.files.length > 1 ? ', with one value for all hosts' : ''}`,
  )
  const isSecretAnyway = isSecretName(name)
  return isSecretAnyway ? createSecret(name) : { ...createSecret(name), whyTreatedAsSecret }
}
