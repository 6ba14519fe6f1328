import { join } from 'node:path'
import { createInterface } from 'node:readline/promises'
import { PassThrough } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { stripVTControlCharacters } from 'node:util'
import { beforeAll, describe, expect, it } from 'vitest'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { writeAbovePrompt } from '../../../src/cli/processIo.ts'
import { drillRun } from '../../../src/cli/commands/drill.ts'
import { readSavedDrill } from '../../../src/drills/folder.ts'
import { buildSavedDrillReport, renderSavedDrill } from '../../../src/drills/reports.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { captureIo } from '../../e2e/cli/captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

describe('a rehearsal at a terminal', () => {
  const folder = createTempFolder()
  const stream = new PassThrough()
  const questions: string[] = []
  let [drawn, drawnWhileAsking] = ['', '']
  stream.on('data', (chunk: Buffer) => (drawn += chunk.toString()))
  const captured = captureIo(folder, {
    interactive: true,
    terminal: { stream: stream as unknown as NodeJS.WriteStream, style: plainStyle, unicode: false },
    clock: { now: () => Date.parse('2031-05-06T07:08:00Z'), sleep: ms => sleep(ms) },
    async question(text) {
      questions.push(text)
      await sleep(0)
      const { length } = drawn
      await sleep(300)
      drawnWhileAsking += drawn.slice(length)
      return text.endsWith('[y/N] ') ? 'y' : 'ann'
    },
  })
  const readDrill = () => readSavedDrill(join(folder, 'drills'), undefined)
  beforeAll(async () => {
    const file = join(findPackageRoot(), 'playbooks/drills/dtr-majority-loss.yml')
    expect(await drillRun({ file, yes: false, drillsDir: 'drills' }, captured.io)).toBe(0)
  })

  it('asks for the decision before the name, in real time', () => {
    expect(questions).toEqual([
      expect.stringMatching(/Are both hosts gone.*\nContinue\? \[y\/N\] $/),
      expect.stringMatching(/^who is answering/),
    ])
    expect(drawnWhileAsking).toBe('')
    const { figures, phases } = buildSavedDrillReport(readDrill())
    expect(phases[2]?.by).toBe('ann')
    expect(figures.decisionSeconds).toBeLessThan(10)
  })

  it('shows its progress', () => {
    expect(stripVTControlCharacters(drawn)).toMatch(
      /\d\/6 phases of dtr-majority-loss \(rehearse\)[^]*DTR\s+database:\s+\d\s+(of\s+3\s+)?healthy/,
    )
  })

  it.each(['md', 'html'] as const)(
    'says in %s what it was, when, on what, and how much it proves',
    format => {
      const text = renderSavedDrill(readDrill(), format)
      expect(text).toMatch(/(^# |<h1>)Rehearsal: Loss of the majority/)
      expect(text).toMatch(
        /Run by \S+ on 2031-05-06 07:08 UTC .* Cluster dtr-ha, declared as UCP 3.2.6, DTR 2.7.6/,
      )
      expect(text).toMatch(/nothing lost of \d+ images \(1 written before the fault\)/)
      expect(text).not.toContain('2026-01-01')
    },
  )

  it('draws every chart at the width of a phone too', () => {
    const html = renderSavedDrill(readDrill(), 'html')
    expect(html.match(/<div class="narrow"><svg [^>]*width="360"/g)).toHaveLength(4)
  })
})

it('shows an open question again below a message, with what was typed', async () => {
  const [input, output] = [new PassThrough(), new PassThrough()]
  const prompt = createInterface({ input, output, terminal: true })
  const answer = prompt.question('Really?\ngo on? ')
  input.write('ye')
  await sleep(0)
  const readAll = (): string => String(output.read(output.readableLength))
  readAll()
  writeAbovePrompt('pull fails\n', prompt, output, false)
  expect(stripVTControlCharacters(readAll())).toMatch(/pull fails\n+Really\?\ngo on\? ye$/)
  input.write('s\r')
  expect(await answer).toBe('yes')
  prompt.close()
})
