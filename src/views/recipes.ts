import { plainStyle, prefixWithHost, type Style, wrapText } from './layout.ts'

export interface RecipeList {
  readonly name: string
  readonly recipes: readonly {
    readonly name: string
    readonly title: string
    readonly when: string
    readonly outline: readonly string[]
  }[]
  /** Names of the recovery procedures that apply to the cluster's current state. */
  readonly fits: readonly string[]
  /** Unreachable hosts, each with its error message. */
  readonly silent: readonly { readonly host: string; readonly message: string }[]
}

/** Lists all recovery procedures, and prints the instructions of those that apply to the cluster's current state. */
export function renderRecipeList(
  { name, recipes, fits, silent }: RecipeList,
  style: Style = plainStyle,
): string {
  const longest = Math.max(...recipes.map(recipe => recipe.name.length))
  const unreachableLines = silent.flatMap(({ host, message }) =>
    wrapText(`  ${prefixWithHost(host, message)}`, style.columns, '    '),
  )
  return [
    `${style.bold(name)}: ${fits.length === 0 ? 'no recipe fits the state of the hosts' : `the state of the hosts calls for ${fits.join(', ')}`}`,
    '',
    ...recipes.flatMap(recipe => {
      const text = `${fits.includes(recipe.name) ? '->' : '  '} ${recipe.name.padEnd(longest)}  ${recipe.title}`
      const lines = wrapText(text, style.columns, ' '.repeat(longest + 5))
      return fits.includes(recipe.name) ? lines.map(line => style.yellow(line)) : lines
    }),
    ...recipes
      .filter(recipe => fits.includes(recipe.name))
      .flatMap(recipe => [
        '',
        style.bold(recipe.title),
        ...wrapText(`  ${recipe.when}`, style.columns, '  '),
        ...recipe.outline.flatMap((line, i) => wrapText(`  ${i + 1}. ${line}`, style.columns, '     ')),
      ]),
    ...(silent.length === 0 ? [] : ['', style.bold('Unreachable')]),
    ...unreachableLines,
    '',
  ].join('\n')
}
