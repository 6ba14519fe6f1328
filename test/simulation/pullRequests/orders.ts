// `npm run suite sim/pull-requests -- [EVENTS] [FORGE…]`: every order of push, approve, update, merge, fail and re-run.
import type { StandInForge } from '../../e2e/cli/ci/pullRequest.ts'
import { exploreOrders } from './explore.ts'

const [length = '6', ...named] = process.argv.slice(2)
for (const forge of (named.length > 0
  ? named
  : ['github', 'gitlab', 'bitbucket', 'azure']) as StandInForge[]) {
  const { faults, played, states } = await exploreOrders(forge, Number(length))
  for (const fault of faults) console.log(`WRONG ${forge}: ${fault}`)
  console.log(
    `${forge}: ${faults.length} wrong; ${played} events played, ${states} states, up to ${length} events`,
  )
  if (faults.length > 0) process.exitCode = 1
}
