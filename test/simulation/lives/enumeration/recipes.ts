import { recipes } from '../../../../src/procedures/recover/recipes.ts'
import { readOpenTest } from '../openList.ts'
import { playBatches } from './players.ts'
import { byLength, type Played } from './report.ts'

/** A recipe that is not missed in its first few cases gets the further ones. */
const FIRST_CASES = 4
const CASES_PER_RECIPE = 24

/** Chooses the shortest right cases that have used a recipe, from as many groups as possible. */
function chooseCases(recipe: string, played: readonly Played[]): readonly string[] {
  const using = played.filter(one => one.faults.length === 0 && one.recipes.includes(recipe)).sort(byLength)
  const firsts = using.filter(one => one === using.find(({ group }) => group === one.group))
  return [...new Set([...firsts, ...using])].slice(0, CASES_PER_RECIPE).map(({ life }) => life)
}

/** Takes each recovery recipe out of the program in turn, and prints whether a case that has used it then shows a new fault. */
export async function tryWithoutRecipes(played: readonly Played[], jobs: number): Promise<void> {
  const batches = recipes.map(({ name }) => ({ withoutRecipe: name, lives: chooseCases(name, played) }))
  const isOpen = readOpenTest()
  const proofs = new Map<string | undefined, string>()
  for (const range of [[0, FIRST_CASES], [FIRST_CASES]]) {
    const due = batches
      .filter(({ withoutRecipe }) => !proofs.has(withoutRecipe))
      .map(batch => ({ ...batch, lives: batch.lives.slice(...range) }))
    await playBatches(due, jobs, ({ life, faults }, { withoutRecipe }) => {
      const fault = faults.find(fault => !isOpen(fault, life))
      if (fault !== undefined) proofs.set(withoutRecipe, `'${life}'\n    ${fault}`)
    })
  }
  for (const { withoutRecipe: name, lives } of batches) {
    const uses = played.filter(one => one.recipes.includes(name)).length
    const unproven = lives.length > 0 ? `NOT MISSED in ${lives.length} of them` : 'NOT TRIED'
    console.log(
      `${name}: used in ${uses} cases; ${proofs.has(name) ? `missed in ${proofs.get(name)}` : unproven}`,
    )
  }
}
