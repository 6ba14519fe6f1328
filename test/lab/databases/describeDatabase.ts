import { afterAll, beforeAll, describe, test } from 'vitest'
import { labDown } from '../harness.ts'
import { whyNoLab } from '../machine.ts'
import type { Database } from './databases.ts'
import { expectWhole, scenarios } from './scenarios.ts'
import { type DatabaseSite, raiseDatabaseSite } from './site.ts'

export async function describeDatabase(database: Database): Promise<void> {
  const reason = await whyNoLab()
  if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

  describe.skipIf(reason !== undefined)(`the library's ${database.name} on real hosts`, () => {
    let at: DatabaseSite
    beforeAll(async () => {
      await labDown()
      at = await raiseDatabaseSite(database)
    })
    afterAll(async () => {
      await labDown()
      at.site.discard()
    })

    test.each(Object.entries(scenarios))('%s', async (_, play) => {
      await play(at)
      await expectWhole(at)
    })
  })
}
