import { afterAll, beforeAll } from 'vitest'

/** Hides the SIGINT listeners that earlier test files have left in this worker, since one of them may end the process. */
export function hideEarlierSigintListeners(): void {
  let hidden: readonly ((signal: 'SIGINT') => void)[] = []
  beforeAll(() => {
    hidden = process.listeners('SIGINT')
    process.removeAllListeners('SIGINT')
  })
  afterAll(() => {
    for (const listener of hidden) process.on('SIGINT', listener)
  })
}
