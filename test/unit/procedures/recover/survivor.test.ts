import { expect, it } from 'vitest'
import { isNewestSurvivorAmbiguous, type Survivor } from '../../../../src/procedures/recover/survivor.ts'

const survivor = (writtenSeconds: number | undefined): Survivor => ({
  replica: { host: 'd', id: '0123456789ab', httpPort: 80, httpsPort: 443 },
  writtenSeconds,
  running: true,
})

it('is no choice but a guess where nobody knows how new the data of another one is', () => {
  expect(isNewestSurvivorAmbiguous([survivor(60), survivor(0)])).toBe(false)
  expect(isNewestSurvivorAmbiguous([survivor(60), survivor(60)])).toBe(true)
  expect(isNewestSurvivorAmbiguous([survivor(60), survivor(undefined)])).toBe(true)
  expect(isNewestSurvivorAmbiguous([survivor(undefined)])).toBe(false)
})
