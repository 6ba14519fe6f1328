import { factDocs, kindDocs } from '../src/cli/commands/explainDocs.ts'

const formatKeys = (names: readonly string[]): string =>
  [...new Set(names)]
    .sort()
    .map(name => `  '${name}': true\n`)
    .join('')

/** Returns the text of src/plan/names.gen.ts. Tests add their toy kinds to its interface. */
export function generateNames(): string {
  return `// Made from the products' kinds and facts by \`npm run generate\`. Do not edit.

/** The kind of a step. A stored plan may have one that this version no longer makes. */
export type KindName = keyof KindNames

export interface KindNames {
${formatKeys(kindDocs.map(({ kind }) => kind))}}

export type FactName =
${[...new Set(factDocs.map(({ name }) => `  | '${name}'\n`))].join('')}`
}
