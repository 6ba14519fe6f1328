import type { Draft, Remark } from '../../playbook/draft.ts'
import type { Playbook } from '../../playbook/schema.gen.ts'
import { type Leaf, leavesOf } from './leaves.ts'
import { assemble, type Assembly, type Surroundings } from './assemble.ts'
import { hostLeaf } from './hostLeaf.ts'
import { carried, changed, left, type Outcome, type Said } from './outcome.ts'
import { flagLeaves, productLeaf, SECRET } from './productLeaf.ts'
import { holdsSecret } from './secrets.ts'

/** The converted playbook with a line-by-line report, or a parse error. */
export type Imported =
  | { readonly draft: Draft; readonly said: readonly Said[] }
  | { readonly line: number; readonly message: string }

const FORMAT = /^launchpad\.mirantis\.com\/(?:mke\/)?v1\.([1-6])$/

/** Sections that are reported as one value instead of key by key. */
const wholes =
  /^(spec\.hosts\.\*\.(mcrConfig|engineConfig|hooks|environment|winRM|localhost)|spec\.mke\.cloud|spec\.(mcr|engine)\.(swarmInstallFlags|swarmUpdateCommands)|spec\.mke\.(swarmInstallFlags|swarmUpdateCommands))$/

/** Converts a Mirantis Launchpad file (v1.1 to v1.6, kinds mke and mke+msr). Secrets are never copied or printed. */
export function importLaunchpad(text: string, options: Surroundings): Imported {
  const leaves = leavesOf(text, pattern => wholes.test(pattern))
  if (!Array.isArray(leaves)) return leaves as { readonly line: number; readonly message: string }
  const all = leaves as readonly Leaf[]
  const format = all.find(leaf => leaf.pattern === 'apiVersion')
  if (format === undefined || !FORMAT.test(String(format.value)))
    return {
      line: format?.line ?? 1,
      message:
        format === undefined
          ? 'this is not a Launchpad file: it has no apiVersion'
          : `apiVersion ${String(format.value)} is not supported; use launchpad.mirantis.com/mke/v1.1 to v1.6. Launchpad can migrate older files: launchpad describe config`,
    }
  const assembly: Assembly = {
    hosts: new Map(),
    ucp: { flags: [], sans: [] },
    dtr: { flags: [] },
    remarks: [],
    said: [],
    around: options,
  }
  const filled = all.map(leaf => ({ ...leaf, value: fill(leaf, assembly) }))
  const flags = flagLeaves(filled, assembly)
  for (const leaf of filled) {
    const at = leaf.path.join('.')
    const outcomes = flags.get(at) ?? [leafOf(leaf, assembly)]
    assembly.said.push(...outcomes.map(outcome => ({ line: leaf.line, at, ...outcome })))
  }
  const playbook: Playbook = assemble(assembly)
  const remarks: readonly Remark[] = assembly.remarks
  return {
    draft: { playbook, remarks, head: options.head },
    said: assembly.said.map(entry => compared(entry, playbook, assembly)),
  }
}

/** Marks a converted setting as dropped if it is not in the final playbook, for example because its host was omitted. */
function compared(entry: Said, playbook: Playbook, { hosts }: Assembly): Said {
  if (entry.became === 'left') return entry
  const host = /^spec\.hosts\.(\d+)\./.exec(entry.at)?.[1]
  if (host !== undefined && hosts.get(Number(host))?.name === undefined)
    return { ...entry, ...left('its host is left out') }
  const [, path] = /^((?:docker|ucp|dtr|storage)(?:\.[A-Za-z]+)*)/.exec(entry.text) ?? []
  const written = path
    ?.split('.')
    .reduce<unknown>(
      (value, key) => (value as { readonly [key: string]: unknown } | undefined)?.[key],
      playbook,
    )
  return path === undefined || written !== undefined
    ? entry
    : { ...entry, ...left(`${path} is not written: what belongs to it is missing`) }
}

function leafOf(leaf: Leaf, assembly: Assembly): Outcome {
  if (leaf.value === null || leaf.value === '') return left('it is empty')
  // These keys have their own handling of secrets.
  const hasOwnSecretHandling = /\.(configData|keyData|adminPassword)$/.test(leaf.pattern)
  if (!hasOwnSecretHandling && typeof leaf.value === 'string' && holdsSecret(leaf.value)) return left(SECRET)
  return (
    headLeaf(leaf, assembly) ??
    hostLeaf(leaf, assembly) ??
    productLeaf(leaf, assembly) ??
    left('unknown to Launchpad and to runbook')
  )
}

function headLeaf({ pattern, value }: Leaf, assembly: Assembly): Outcome | undefined {
  switch (pattern) {
    case 'apiVersion':
    case 'kind':
      return carried('the format')
    case 'metadata.name': {
      const name = String(value)
        .toLowerCase()
        .replaceAll(/[^a-z0-9-]+/g, '-')
        .replaceAll(/^-+|-+$/g, '')
        .slice(0, 63)
      assembly.name = name
      return name === value ? carried('name') : changed(`name: ${name}`)
    }
    case 'spec.cluster.prune':
      return left('what left the playbook is taken out by `runbook apply FILE --prune`, each time it is said')
    default:
      return undefined
  }
}

/** Expands `$NAME`, `${NAME}`, `${NAME:-default}` and `$$` like Launchpad. An unset variable is left as written. */
function fill({ value, path }: Leaf, assembly: Assembly): unknown {
  // Never expand secrets, so that their values are not read from the environment.
  if (typeof value !== 'string' || /password|secret|keyData/i.test(path.join('.'))) return value
  return value.replaceAll(
    /\$\$|\$\{([A-Za-z_]\w*)(?:(:?)([-=+])([^}]*))?\}|\$([A-Za-z_]\w*)/g,
    (whole, braced?: string, colon?: string, operator?: string, fallback?: string, bare?: string) => {
      if (whole === '$$') return '$'
      const envValue = assembly.around.env(braced ?? bare ?? '')
      const isSet = envValue !== undefined && (colon !== ':' || envValue !== '')
      if (operator === '+') return isSet ? (fallback ?? '') : ''
      return isSet ? envValue : operator === undefined ? whole : (fallback ?? '')
    },
  )
}
