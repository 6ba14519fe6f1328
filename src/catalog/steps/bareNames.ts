import type { Topology } from '../../playbook/topology.ts'
import { type Entry, sameFile } from './entries.ts'
import { varsOf } from './make.ts'
import { Mistake } from './mistake.ts'
import { hostTypes, machineTypes } from './scope.ts'
import { type Piece, piecesOf } from './words.ts'

/** A reference written without `$`, such as `{{ port }}`, and the expression that was probably intended, `vars.port`. */
interface Bare {
  readonly words: string
  readonly meant: string
}

/** Returns the expression for an Ansible-style name, or undefined if the playbook has no such name. */
type Meaning = (name: string) => string | undefined

/** Returns a resolver for the names that are in scope at a step. */
export function meaningAt({ spec, groups }: Entry, topology: Topology): Meaning {
  const used = groups.findLast(({ uses }) => uses !== undefined)?.uses
  const vars = used === undefined ? varsOf(topology) : [used.vars]
  const isLooped = [...sameFile(groups), spec].some(({ forEach }) => forEach !== undefined)
  const sections: { readonly [section: string]: readonly object[] } = {
    vars,
    host: [hostTypes],
    machine: [machineTypes],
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

/** Finds the first `{{ name }}` that refers to a playbook value but lacks the leading `$`. */
export function bareIn(text: string, resolveName: Meaning): Bare | undefined {
  for (const piece of text.includes('{{') ? piecesIn(text) : []) {
    if (typeof piece !== 'string') continue
    for (const [words, name = ''] of piece.matchAll(/\{\{ *([A-Za-z_]\w*(?:\.\w+)*) *\}\}/g)) {
      const meant = resolveName(name)
      if (meant !== undefined) return { words, meant }
    }
  }
  return undefined
}

/** Returns no pieces if an expression is unterminated. Another rule reports that error. */
function piecesIn(text: string): readonly Piece[] {
  try {
    return piecesOf(text, [])
  } catch (error) {
    if (error instanceof Mistake) return []
    throw error
  }
}
