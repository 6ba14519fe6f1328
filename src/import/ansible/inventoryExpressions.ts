import type { Json } from '../../plan/step.ts'
import type { Playbook } from '../../playbook/generated/schema.gen.ts'
import { StepError } from '../../steps/errors.ts'
import { type Inventory, type InventoryValue, listHostsByGroup } from './inventory.ts'
import { convertInventoryValue } from './inventoryValues.ts'
import { createGroupLister, listHostLayers, resolveVariablesByHost, type VarsFiles } from './precedence.ts'
import { Scope } from './scope.ts'
import { isSecretVariable } from './secretValues.ts'
import { convertValue } from './strings.ts'
import type { PlaybookFiles } from './task.ts'
import { UnsupportedError } from './unsupported.ts'
import { PlaybookVariables } from './variables.ts'
import type { VaultNames } from './vaultFiles.ts'
import { getName, listReferences } from './references.ts'

/**
 * Converts the inventory values that contain Jinja or nested secrets, and adds the results to `known`.
 * Values may depend on each other, so call this repeatedly. It returns false once there is nothing new to add.
 * @param converted the inventory, converted with the current contents of `known`
 */
export function convertInventoryExpressions(
  known: Map<InventoryValue, Json | undefined>,
  converted: Playbook,
  { inventory, varsFiles }: { readonly inventory: Inventory; readonly varsFiles: VarsFiles },
  files: PlaybookFiles,
  mayBeInVault: VaultNames,
): boolean {
  const hosts = Object.keys(converted.hosts)
  const store = new PlaybookVariables(converted, resolveVariablesByHost(hosts, inventory, varsFiles))
  store.groups = listHostsByGroup(inventory)
  store.mayBeInVault = mayBeInVault
  const scope = Scope.create(store, files)
  const listGroupsOf = createGroupLister(inventory)
  const layers = new Set(
    hosts.flatMap(host => listHostLayers(host, inventory, varsFiles, listGroupsOf(host))),
  )
  const variables = [...layers].flatMap(layer => [...layer])
  const inSopsFiles = new Set(variables.flatMap(([name, { sopsFile }]) => (sopsFile ? name : [])))
  const sizeBefore = known.size
  for (const [name, variable] of variables) {
    const { value, sopsFile } = variable
    if (known.has(variable) || sopsFile || name.startsWith('ansible_') || isSecretVariable(name, value))
      continue
    const isCopiedWhole = convertInventoryValue(name, value).lost.length === 0
    if (isCopiedWhole && !/\{[{%]/.test(JSON.stringify(value))) continue
    try {
      const result = convertValue(value, scope.with({ resolving: [name] }), [name])
      const isOfInventory = (one: string) =>
        one.startsWith('vars.') && (store.isInventoryVariable(getName(one)) || inSopsFiles.has(getName(one)))
      const hasSecretInText = /[^"]\$\{\{ secret\(|secret\([^)]*\) \}\}[^"]|string\(secret\(/.test(
        JSON.stringify(result),
      )
      const references = listReferences(result)
      if (hasSecretInText || references.some(one => /^facts\.|^vars\.ansible_/.test(one)))
        known.set(variable, undefined)
      else if (references.every(isOfInventory)) known.set(variable, result)
    } catch (error) {
      if (!(error instanceof UnsupportedError || error instanceof StepError)) throw error
    }
  }
  return known.size > sizeBefore
}
