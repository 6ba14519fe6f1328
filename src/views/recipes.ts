import { noPaint, prefixWithHost, type Paint, wrapText } from './layout.ts'

export interface RecipeList {
  readonly name: string
  readonly recipes: readonly {
    readonly name: string
    readonly title: string
    readonly when: string
    readonly ladder: readonly string[]
  }[]
  /** Names of the recovery procedures that apply to the cluster's current state. */
  readonly fits: readonly string[]
  /** Unreachable hosts, each with its error message. */
  readonly silent: readonly { readonly host: string; readonly message: string }[]
}

/** Lists all recovery procedures, and prints the instructions of those that apply to the cluster's current state. */
export function renderRecipeList(
  { name, recipes, fits, silent }: RecipeList,
  paint: Paint = noPaint,
): string {
  const longest = Math.max(...recipes.map(recipe => recipe.name.length))
  const unreachableLines = silent.flatMap(({ host, message }) =>
    wrapText(`  ${prefixWithHost(host, message)}`, paint.columns, '    '),
  )
  return [
    `${paint.bold(name)}: ${fits.length === 0 ? 'the hosts point to no recipe' : `the hosts point to ${fits.join(', ')}`}`,
    '',
    ...recipes.flatMap(recipe => {
      const text = `${fits.includes(recipe.name) ? '->' : '  '} ${recipe.name.padEnd(longest)}  ${recipe.title}`
      const lines = wrapText(text, paint.columns, ' '.repeat(longest + 5))
      return fits.includes(recipe.name) ? lines.map(line => paint.yellow(line)) : lines
    }),
    ...recipes
      .filter(recipe => fits.includes(recipe.name))
      .flatMap(recipe => [
        '',
        paint.bold(recipe.title),
        ...wrapText(`  ${recipe.when}`, paint.columns, '  '),
        ...recipe.ladder.flatMap((rung, i) => wrapText(`  ${i + 1}. ${rung}`, paint.columns, '     ')),
      ]),
    ...(silent.length === 0 ? [] : ['', paint.bold('Could not be asked')]),
    ...unreachableLines,
    '',
  ].join('\n')
}
