import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { drillPlan } from '../../../src/cli/commands/drillPlan.ts'
import { readDrill } from '../../../src/drills/file/read.ts'
import { wrapForTerminal } from '../../../src/drills/report/display.ts'
import { recipes } from '../../../src/procedures/recover/recipes.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { renderRecipeList } from '../../../src/views/recipes.ts'
import { drills, io } from './onSimulator.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-drill-advice-'))
afterAll(() => rmSync(folder, { recursive: true }))

const head = `drill: 1\nname: x\ncluster: ${join(drills, '../dtr-ha.yml')}\n`
const cutStorage = '{ fault: { faults: [{ do: cut-storage, on: { role: dtr } }] } }'
const undo = '{ recover: { recipe: undo } }'

it.each([
  [
    `${cutStorage}, { recover: { recipe: storage-loss, undoFaults: true } }`,
    /RB0862.* = help: .*`recipe: undo`/,
  ],
  [
    `{ fault: { faults: [{ do: stop-engine, on: { host: w1 } }] } }, { detect: { by: monitor, timeout: 10s } }, ${undo}`,
    /no failure was detected.* = help: .*no client and no quorum.*`by: human`/,
  ],
])('the plan of a drill that does not reach its end says what to change: %s', async (phases, advice) => {
  const file = join(folder, 'drill.yml')
  writeFileSync(file, `${head}phases: [${phases}]\n`)
  let out = ''
  expect(await drillPlan({ file, json: false }, { ...io, out: text => void (out += text) })).toBe(
    exits.refused,
  )
  expect(out).toMatch(/^error: /m)
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(advice)
})

it('an objective of 0 is told its unit', () => {
  const { diagnostics } = readDrill(`${head}objectives: { rpo: { images: 0 } }\nphases: [${undo}]\n`, 'x.yml')
  expect(diagnostics).toMatchObject([{ help: "a duration needs a unit: write '0s'" }])
})

it("a drill's lines are wrapped between words, on a terminal only", () => {
  const line = '12:00:00 the drill will inject faults\n'
  const terminal = { stream: { columns: 27 } as NodeJS.WriteStream, style: plainStyle, unicode: false }
  expect(wrapForTerminal(line, { terminal })).toBe('12:00:00 the drill will\n           inject faults\n')
  expect(wrapForTerminal(line, { terminal: undefined })).toBe(line)
})

it('the list of recipes fits the width', () => {
  const lines = renderRecipeList({ name: 'x', recipes, fits: [], silent: [] }).split('\n')
  expect(lines.filter(line => line.length > plainStyle.columns)).toEqual([])
})
