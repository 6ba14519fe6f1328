import type { Topology } from '../../playbook/topology.ts'
import { type StepEntry, groupsInSameFile } from '../../steps/entries.ts'
import { StepError } from '../../steps/errors.ts'
import { type TextPiece, splitExpressions } from '../../steps/language/reader.ts'
import { HOST_TYPES, MACHINE_TYPES } from '../../steps/language/scope.ts'
import { listVarSets } from './expand.ts'

/** A reference written without `$`, such as `{{ port }}`, and the expression that was probably intended, `vars.port`. */
interface BareReference {
  readonly written: string
  readonly intended: string
}

/** Returns the expression for an Ansible-style name, or undefined if the playbook has no such name. */
type NameResolver = (name: string) => string | undefined

export function createNameResolver({ spec, groups }: StepEntry, topology: Topology): NameResolver {
  const used = groups.findLast(({ uses }) => uses !== undefined)?.uses
  const vars = used === undefined ? listVarSets(topology) : [used.vars]
  const isLooped = [...groupsInSameFile(groups), spec].some(({ forEach }) => forEach !== undefined)
  const sections: { readonly [section: string]: readonly object[] } = {
    vars,
    host: [HOST_TYPES],
    machine: [MACHINE_TYPES],
    facts: used === undefined ? [topology.facts ?? {}] : [],
  }
  const has = (all: readonly object[] = [], name = ''): boolean =>
    all.some(values => Object.hasOwn(values, name))
  return name => {
    const [first = '', second] = name.split('.')
    if (first === 'item' && isLooped) return name
    if (Object.hasOwn(sections, first) && has(sections[first], second)) return name
    return has(vars, first) ? `vars.${name}` : undefined
  }
}

export function findMissingDollarSign(text: string, resolveName: NameResolver): BareReference | undefined {
  for (const piece of text.includes('{{') ? trySplitExpressions(text) : []) {
    if (typeof piece !== 'string') continue
    for (const [written, name = ''] of piece.matchAll(/\{\{ *([A-Za-z_]\w*(?:\.\w+)*) *\}\}/g)) {
      const intended = resolveName(name)
      if (intended !== undefined) return { written, intended }
    }
  }
  return undefined
}

/** Ignores an unclosed `${{`, because another validation rule reports that error. */
function trySplitExpressions(text: string): readonly TextPiece[] {
  try {
    return splitExpressions(text, [])
  } catch (error) {
    if (error instanceof StepError) return []
    throw error
  }
}
