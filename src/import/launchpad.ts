import type { Draft } from '../playbook/draft.ts'
import type { Playbook } from '../playbook/generated/schema.gen.ts'
import { assemblePlaybook, type LaunchpadState, type LaunchpadImportOptions } from './assemble.ts'
import { convertHostSetting } from './hostSettings.ts'
import { type Leaf, flattenYaml, type ParseError } from './leaves.ts'
import {
  reportCopied,
  reportChanged,
  reportDropped,
  type Outcome,
  type ImportReportEntry,
} from './outcome.ts'
import { convertInstallFlags, convertProductSetting, SECRET_NOT_COPIED } from './productSettings.ts'
import { containsSecret } from './secrets.ts'

export type ImportResult =
  | { readonly draft: Draft; readonly reportEntries: readonly ImportReportEntry[] }
  | ParseError

const SUPPORTED_API_VERSION = /^launchpad\.mirantis\.com\/(?:mke\/)?v1\.([1-6])$/

/** Sections of a Launchpad file that the import report lists as a whole instead of key by key. */
const OPAQUE_SECTIONS =
  /^(spec\.hosts\.\*\.(mcrConfig|engineConfig|hooks|environment|winRM|localhost)|spec\.mke\.cloud|spec\.(mcr|engine)\.(swarmInstallFlags|swarmUpdateCommands)|spec\.mke\.(swarmInstallFlags|swarmUpdateCommands))$/

/** Converts a Mirantis Launchpad file (v1.1 to v1.6, kinds mke and mke+msr). Secrets are never copied or printed. */
export function importLaunchpad(text: string, options: LaunchpadImportOptions): ImportResult {
  const leaves = flattenYaml(text, OPAQUE_SECTIONS)
  if (!Array.isArray(leaves)) return leaves
  const format = leaves.find(leaf => leaf.pattern === 'apiVersion')
  if (format === undefined || !SUPPORTED_API_VERSION.test(String(format.value)))
    return {
      line: format?.line ?? 1,
      message:
        format === undefined
          ? 'this is not a Launchpad file: it has no apiVersion'
          : `apiVersion ${String(format.value)} is not supported; use launchpad.mirantis.com/mke/v1.1 to v1.6. Launchpad can migrate older files: launchpad describe config`,
    }
  const state: LaunchpadState = {
    hosts: new Map(),
    ucp: { flags: [], sans: [] },
    dtr: { flags: [] },
    remarks: [],
    around: options,
  }
  const filled = leaves.map(leaf => ({ ...leaf, value: expandEnvVariables(leaf, options) }))
  const flags = convertInstallFlags(filled, state)
  const entries = filled.flatMap(leaf => {
    const at = leaf.path.join('.')
    const outcomes = flags.get(at) ?? [convertLaunchpadSetting(leaf, state)]
    return outcomes.map(outcome => ({ line: leaf.line, at, ...outcome }))
  })
  const playbook = assemblePlaybook(state)
  return {
    draft: { playbook, remarks: state.remarks, head: options.head },
    reportEntries: entries.map(entry => reconcileWithPlaybook(entry, playbook, state)),
  }
}

/** Marks a converted setting as dropped if it is not in the final playbook, for example because its host was omitted. */
function reconcileWithPlaybook(
  entry: ImportReportEntry,
  playbook: Playbook,
  { hosts }: LaunchpadState,
): ImportReportEntry {
  if (entry.became === 'left') return entry
  const host = /^spec\.hosts\.(\d+)\./.exec(entry.at)?.[1]
  if (host !== undefined && hosts.get(Number(host))?.name === undefined)
    return { ...entry, ...reportDropped('the host of this setting is left out') }
  const [, path] = /^((?:docker|ucp|dtr|storage)(?:\.[A-Za-z]+)*)/.exec(entry.text) ?? []
  const written = path
    ?.split('.')
    .reduce<unknown>(
      (value, key) => (value as { readonly [key: string]: unknown } | undefined)?.[key],
      playbook,
    )
  return path === undefined || written !== undefined
    ? entry
    : { ...entry, ...reportDropped(`${path} was not written, because related settings are missing`) }
}

function convertLaunchpadSetting(leaf: Leaf, state: LaunchpadState): Outcome {
  if (leaf.value === null || leaf.value === '') return reportDropped('it is empty')
  const hasOwnSecretHandling = /\.(configData|keyData|adminPassword)$/.test(leaf.pattern)
  if (!hasOwnSecretHandling && typeof leaf.value === 'string' && containsSecret(leaf.value))
    return reportDropped(SECRET_NOT_COPIED)
  return (
    convertTopLevelSetting(leaf, state) ??
    convertHostSetting(leaf, state) ??
    convertProductSetting(leaf, state) ??
    reportDropped('unknown to Launchpad and to runbook')
  )
}

function convertTopLevelSetting({ pattern, value }: Leaf, state: LaunchpadState): Outcome | undefined {
  switch (pattern) {
    case 'apiVersion':
    case 'kind':
      return reportCopied('the format')
    case 'metadata.name': {
      const name = String(value)
        .toLowerCase()
        .replaceAll(/[^a-z0-9-]+/g, '-')
        .replaceAll(/^-+|-+$/g, '')
        .slice(0, 63)
      state.name = name
      return name === value ? reportCopied('name') : reportChanged(`name: ${name}`)
    }
    case 'spec.cluster.prune':
      return reportDropped(
        'to remove nodes that the playbook no longer lists, run `runbook apply FILE --prune` each time',
      )
    default:
      return undefined
  }
}

/** Expands `$NAME`, `${NAME}`, `${NAME:-default}` and `$$` like Launchpad. An unset variable is left as written. */
function expandEnvVariables({ value, path }: Leaf, options: LaunchpadImportOptions): unknown {
  // Never expand secrets, so that their values are not read from the environment.
  if (typeof value !== 'string' || /password|secret|keyData/i.test(path.join('.'))) return value
  return value.replaceAll(
    /\$\$|\$\{([A-Za-z_]\w*)(?:(:?)([-=+])([^}]*))?\}|\$([A-Za-z_]\w*)/g,
    (
      reference,
      bracedName?: string,
      colon?: string,
      operator?: string,
      fallback?: string,
      bareName?: string,
    ) => {
      if (reference === '$$') return '$'
      const envValue = options.env(bracedName ?? bareName ?? '')
      const isSet = envValue !== undefined && (colon !== ':' || envValue !== '')
      if (operator === '+') return isSet ? (fallback ?? '') : ''
      return isSet ? envValue : operator === undefined ? reference : (fallback ?? '')
    },
  )
}
