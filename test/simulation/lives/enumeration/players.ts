import { fork } from 'node:child_process'
import { recipes } from '../../../../src/procedures/recover/recipes.ts'
import type { Life } from '../life.ts'
import { arrangeLives, getCpuSeconds, playNamedLife } from '../names.ts'
import { formatStory } from '../story.ts'
import { KILLED } from '../terminal.ts'
import { time } from '../virtualTime.ts'
import type { Result } from './results.ts'

/** Lives that one process plays in a row, so that they share their beginnings and its caches. */
export interface Batch {
  readonly lives: readonly string[]
  readonly tell?: 'story' | 'screens' | undefined
  /** A recovery recipe that the program lacks in these lives. */
  readonly withoutRecipe?: string
}

type Outcome = Omit<Result, 'code'> & { readonly story?: string }

/** The argument by which the program knows that it is one of the processes that play. */
export const AS_PLAYER = '--as-player'

/** Plays the batches in `jobs` further processes of this program, which end when this one does. */
export async function playBatches(
  batches: readonly Batch[],
  jobs: number,
  onOutcome: (outcome: Outcome, batch: Batch) => void,
): Promise<void> {
  const waiting = [...batches]
  const startPlayer = () =>
    new Promise<void>((resolve, reject) => {
      const flags = process.argv.filter(word => word === '--no-cache')
      const player = fork(process.argv[1] ?? '', [AS_PLAYER, ...flags])
      let batch: Batch | undefined
      player.on('message', (message: Outcome | 'ready') => {
        if (message !== 'ready') return batch && onOutcome(message, batch)
        batch = waiting.shift()
        if (batch) player.send(batch)
        else player.disconnect()
      })
      player.on('exit', code =>
        code === 0 && !batch ? resolve() : reject(new Error(`a process that plays has ended with ${code}`)),
      )
    })
  await Promise.all(Array.from({ length: Math.min(jobs, batches.length) }, startPlayer))
}

/** Plays the batches that the parent process sends. */
export function serveAsPlayer(): void {
  const all = [...recipes]
  time.takeOverProcess()
  process.on('disconnect', () => process.exit())
  // A simulated run would take a real signal for its own. Only a real signal comes with a number.
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.on(signal, (_: string, number?: number) => number !== undefined && process.exit(128 + number))
  const play = async ({ lives, tell, withoutRecipe }: Batch): Promise<void> => {
    ;(recipes as typeof all).splice(0, Infinity, ...all.filter(({ name }) => name !== withoutRecipe))
    /** The events before the last repair that had too few stages. The lives with a kill in a later stage follow at once. */
    let exhausted: string | undefined
    for (const name of arrangeLives(lives)) {
      const [beforeKill] = name.split(' killed-in-stage ')
      if (beforeKill === exhausted) {
        process.send?.({ life: name, faults: [], recipes: [], seconds: 0, isSurplus: true } satisfies Outcome)
        continue
      }
      const startSeconds = getCpuSeconds()
      const life = await playNamedLife(name)
      requireKill(name, life)
      if (life.isSurplus) exhausted = beforeKill
      process.send?.({
        ...{ life: name, faults: [...life.faults.keys()], recipes: listRecipes(life) },
        seconds: Number((getCpuSeconds() - startSeconds).toFixed(3)),
        ...(life.isSurplus && { isSurplus: true }),
        ...(tell && { story: formatStory(life.story, tell === 'screens') }),
      } satisfies Outcome)
    }
    process.send?.('ready')
  }
  process.on('message', (batch: Batch) => void play(batch))
  process.send?.('ready')
}

const listRecipes = ({ story }: Life): readonly string[] => [
  ...new Set(story.flatMap(({ line }) => /^(?:stage )?recover (\S+)/.exec(line)?.[1] ?? [])),
]

/** A change of the program may shorten an `apply`, so that its kill would strike a later command, or none. */
function requireKill(name: string, { events, story }: Life): void {
  const first = story.find(({ screen }) => screen?.command.startsWith('runbook apply '))?.screen
  if (events.some(event => event.startsWith('next-run killed ')) && first?.code !== KILLED)
    throw new Error(`the apply of '${name}' has ended before its kill: correct "halfway" in groups.ts`)
}
