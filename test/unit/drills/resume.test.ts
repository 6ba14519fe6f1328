import fs, { readdirSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { readSavedDrill } from '../../../src/drills/folder.ts'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { drillResume, drillRun } from '../../../src/cli/commands/drill.ts'
import type { DrillEvent } from '../../../src/run/drillEvent.ts'
import { openJournal } from '../../../src/run/journal.ts'
import { type Standing, standing } from '../../e2e/cli/standing.ts'

let cluster: Standing
let drillsDir: string
beforeAll(async () => {
  cluster = await standing('minimal')
  drillsDir = join(cluster.folder, 'drills-here')
  writeFileSync(
    join(cluster.folder, 'talk.yml'),
    `drill: 1
name: talk
cluster: minimal.yml
mode: live
canaries: { from: m1 }
phases:
  - declare: { id: first, approve: [ann] }
  - declare: { id: second, approve: [ann] }
`,
  )
})
afterAll(() => cluster.close())

const { writeSync } = fs
afterEach(() => {
  fs.writeSync = writeSync
  syncBuiltinESMExports()
})

/** Carries the drill out to its second question, to which the answer is no. */
async function stopped(): Promise<string> {
  const run = await cluster.run(
    io => drillRun({ file: 'talk.yml', yes: true, drillsDir }, io),
    ['lead', 'y', 'lead', 'n'],
  )
  expect(run).toMatchObject({ code: exits.unanswered })
  return readdirSync(drillsDir).at(-1) ?? ''
}

it('goes on from where the drill is by then, when it had to wait for its hosts', async () => {
  const id = await stopped()
  // Another process, on another machine, is at it, and gives signs of life.
  const isHeld = ({ clock }: Io): void => {
    for (const { custody } of Object.values(cluster.simulation.hosts)) {
      const last = custody?.leases.at(-1)
      if (last === undefined) throw new Error('nobody held it')
      custody?.leases.push({
        nonce: 'other',
        record: JSON.stringify({ ...(JSON.parse(last.record) as object), process: { table: '', pid: 1 } }),
        get beatSeconds() {
          return Math.floor(clock.now() / 1000) - 30
        },
      })
    }
  }
  const end = (): void => {
    const { at, journal: past } = readSavedDrill(drillsDir, id)
    const journal = openJournal(at.journal, past)
    const say = (event: DrillEvent): void => {
      journal.append({ at: new Date().toISOString(), ...event })
    }
    say({ kind: 'phase-ended', phase: 'second', outcome: 'done' })
    say({ kind: 'drill-ended', outcome: 'done' })
    journal.close()
    for (const { custody } of Object.values(cluster.simulation.hosts))
      Object.assign(custody?.leases.at(-1) ?? {}, {
        ended: JSON.stringify({ how: 'released', at: '', who: '' }),
      })
  }
  const resumed = await cluster.run(io => {
    isHeld(io)
    const err = (text: string): void => {
      io.err(text)
      if (text.startsWith('waiting for')) end()
    }
    return drillResume({ drill: id, drillsDir, lockTimeout: '1m' }, { ...io, err })
  }, [])
  expect(resumed).toMatchObject({ code: exits.ok, out: `${id} is done already\n` })
})

it('says how its faults are undone when its journal finds no room any more', async () => {
  const run = cluster.run(
    io =>
      drillRun(
        { file: 'talk.yml', yes: true, drillsDir },
        {
          ...io,
          question: () => {
            fs.writeSync = () => {
              throw new Error('ENOSPC: no space left on device, write')
            }
            syncBuiltinESMExports()
            return Promise.resolve('y')
          },
        },
      ),
    [],
  )
  await expect(run).rejects.toMatchObject({
    exit: 'inDoubt',
    help: expect.stringMatching(
      /^runbook drill stop \S+talk\.yml undoes the active faults; or free some disk space/,
    ) as string,
  })
})
