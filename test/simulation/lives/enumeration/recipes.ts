import { recipes } from '../../../../src/procedures/recover/recipes.ts'
import type { OpenList } from '../openList.ts'
import { playBatches } from './players.ts'
import { byLength, type Played } from './report.ts'

const CASES_PER_RECIPE = 4

/** Chooses the shortest right cases that have used a recipe, from as many groups as possible. */
function chooseCases(recipe: string, played: readonly Played[]): readonly string[] {
  const using = played.filter(one => one.faults.length === 0 && one.recipes.includes(recipe)).sort(byLength)
  const firsts = using.filter(one => one === using.find(({ group }) => group === one.group))
  return [...new Set([...firsts, ...using])].slice(0, CASES_PER_RECIPE).map(({ life }) => life)
}

/** Takes each recovery recipe out of the program in turn, and prints whether a case that has used it then shows a new fault. */
export async function tryWithoutRecipes(
  played: readonly Played[],
  open: OpenList,
  jobs: number,
): Promise<void> {
  const batches = recipes.map(({ name }) => ({ withoutRecipe: name, lives: chooseCases(name, played) }))
  const proofs = new Map<string | undefined, string>()
  await playBatches(batches, jobs, ({ life, faults }, { withoutRecipe }) => {
    const fault = faults.find(fault => !open.has(fault))
    if (fault !== undefined) proofs.set(withoutRecipe, `'${life}'\n    ${fault}`)
  })
  for (const { withoutRecipe: name, lives } of batches) {
    const uses = played.filter(one => one.recipes.includes(name)).length
    const unproven = lives.length > 0 ? `NOT MISSED in ${lives.length} of them` : 'NOT TRIED'
    console.log(
      `${name}: used in ${uses} cases; ${proofs.has(name) ? `missed in ${proofs.get(name)}` : unproven}`,
    )
  }
}
