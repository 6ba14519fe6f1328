import { factDocs, kindDocs } from '../src/cli/commands/explainDocs.ts'
import { managerQuorumWords } from '../src/products/quorumWords.ts'

const formatUnion = (names: readonly string[]): string =>
  [...new Set(names)]
    .sort()
    .map(name => `  | '${name}'\n`)
    .join('')

/** Returns the text of src/plan/names.gen.ts. Tests add their toy kinds to its interface. */
export function generateNames(): string {
  return `// Made from the products' kinds, facts and quorums by \`npm run generate\`. Do not edit.

/** The kind of a step. A stored plan may have one that this version no longer makes. */
export type KindName = keyof KindNames

export interface KindNames extends Record<BuiltInKindName, true> {}

export type BuiltInKindName =
${formatUnion(kindDocs.map(({ kind }) => kind))}
export type FactName =
${formatUnion(factDocs.map(({ name }) => name))}
// oxfmt-ignore
export const MANAGER_QUORUMS = new Map(${JSON.stringify(Object.entries(managerQuorumWords))})
`
}
