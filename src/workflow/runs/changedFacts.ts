import type { Facts } from '../../plan/fact.ts'
import { diffFacts, formatFactChange } from '../../plan/factChanges.ts'
import { limitLines } from '../../views/lists.ts'

/** Lists changed facts by host. If some must be left out, the facts take turns, so that many effects do not hide their cause. */
export function formatChangedFacts(before: Facts, after: Facts): readonly string[] {
  const counts = new Map<string, number>()
  const changes = diffFacts(before, after).map(change => {
    const [fact = ''] = change.question.split(' ')
    const turn = counts.get(fact) ?? 0
    counts.set(fact, turn + 1)
    return { turn, line: `  ${formatFactChange(change)}` }
  })
  const byHost = changes.map(({ line }) => line)
  if (limitLines(byHost) === byHost) return byHost
  return limitLines(changes.sort((a, b) => a.turn - b.turn).map(({ line }) => line))
}
