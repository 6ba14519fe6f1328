import { Writable } from 'node:stream'
import { describe, expect, it } from 'vitest'
import { plainStyle } from '../../../src/views/layout.ts'
import { createProgressView } from '../../../src/views/progress.ts'
import { events, plan, startMs } from './sample.ts'

/** A terminal that keeps what is written and, as a real one would, what can be seen. */
function terminal(columns: number, rows: number) {
  const writes: string[] = []
  const stream = Object.assign(
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        writes.push(chunk.toString())
        done()
      },
    }),
    { columns, rows, isTTY: true },
  ) as unknown as NodeJS.WriteStream
  const screen = (): string[] => {
    let lines: string[] = []
    let [row, savedRow] = [0, 0]
    const pieces = writes.join('').matchAll(/\u001B(?:[78]|\[\??(\d*)[A-Za-z])|[\r\n]|[^\u001B\r\n]+/g)
    for (const [piece, count] of pieces) {
      if (piece === '\n') row += 1
      else if (piece === '\u001B7') savedRow = row
      else if (piece === '\u001B8') row = savedRow
      else if (piece === '\u001B[J') lines = lines.slice(0, row)
      else if (piece === '\u001B[K') lines[row] ??= ''
      else if (count === undefined) lines[row] = piece === '\r' ? (lines[row] ?? '') : piece
      else if (piece.endsWith('A')) row -= Number(count)
      else if (piece.endsWith('B')) row += Number(count)
    }
    return lines
  }
  return { stream, writes, screen, style: plainStyle, unicode: true }
}

const settle = (): Promise<void> => new Promise(resolve => setImmediate(resolve))

describe('progress', () => {
  it('leaves no stale line when the terminal echoes Enter', async () => {
    const draw = async (echo: string): Promise<readonly string[]> => {
      const term = terminal(80, 24)
      const view = createProgressView(plan, term)
      await settle()
      view.tick(startMs)
      term.writes.push(echo)
      view.tick(startMs + 1000)
      await view.end()
      term.writes.push('summary\n')
      return term.screen()
    }
    const undisturbed = await draw('')
    expect(undisturbed.length).toBeGreaterThan(2)
    expect(await draw('\n\n')).toEqual(undisturbed)
  })

  it('leaves no outdated frame above a question', async () => {
    const term = terminal(80, 24)
    const view = createProgressView(plan, term)
    await settle()
    view.tick(startMs)
    view.suspend()
    term.writes.push('Go on?\n')
    expect(term.screen()).toEqual(['Go on?'])
    await view.end()
  })

  it('shows what runs, then what came of it', async () => {
    const term = terminal(80, 24)
    const view = createProgressView(plan, term)
    await settle()
    for (const event of events.slice(0, 6)) view.show(event)
    await settle()
    view.tick(startMs + 45_000)
    expect(term.screen().join('\n')).toMatch(
      /1\/5 site, 45s.*\n✔ Packages +1\/1\n +Group +0\/3\n +. Start the group on node-1 +44s\n +│ INFO\[0001\] pulling\n +│ INFO\[0039\] ready\n· Gate +0\/1$/,
    )
    expect(term.screen()[0]).toContain(' left')
    for (const event of events.slice(6)) view.show(event)
    await view.end()
    expect(term.screen()[0]).not.toContain(' left')
    expect(term.screen().join('\n')).toMatch(
      /2\/5 site, 1m 21s.*\n✔ Packages +1\/1\n✖ Group +1\/3\n +✖ Join node-2 to the group\n +│ FATA\[0004\] a member is unhealthy\n +│ exit code 1 on node-2\n· Gate +0\/1$/,
    )
  })

  it('shows what a run that is resumed had done before', async () => {
    const term = terminal(80, 24)
    const view = createProgressView(plan, term, events.slice(0, 6))
    await settle()
    view.tick(startMs + 45_000)
    expect(term.screen().join('\n')).toMatch(/1\/5 site, .*\n✔ Packages +1\/1\n· Group +0\/3\n· Gate +0\/1$/)
    await view.end()
  })

  it('has the terminal cut what is too wide, whatever it takes for the width of a letter', async () => {
    const term = terminal(80, 24)
    const view = createProgressView(plan, term)
    await settle()
    view.tick(startMs)
    expect(term.writes.at(-1)).toMatch(/^\u001B\[\?7l[^]*\u001B\[\?7h\u001B\[J\u001B\[4A\u001B7$/)
    await view.end()
  })

  it('draws at most ten times a second and never on an event', async () => {
    const term = terminal(80, 24)
    const view = createProgressView(plan, term)
    await settle()
    for (const event of events.slice(0, 4)) view.show(event)
    const before = term.writes.length
    const output = events[4]
    if (output?.kind !== 'output') throw new Error('the sample has lost its output')
    for (let i = 0; i < 14_000; i++) {
      view.show(output)
      view.tick(startMs + i / 10)
    }
    const drawn = term.writes.length - before
    expect(drawn).toBeGreaterThan(10)
    expect(drawn).toBeLessThanOrEqual(15)
    await view.end()
  })

  it('leaves signals and the terminal as they were', async () => {
    const term = terminal(60, 10)
    const listeners = process.listenerCount('SIGINT')
    // oxlint-disable-next-line typescript/unbound-method -- only compared
    const own = term.stream.write
    const view = createProgressView(plan, term)
    await settle()
    expect(process.listenerCount('SIGINT')).toBe(listeners)
    term.stream.write('a warning from elsewhere\n')
    for (const event of events) view.show(event)
    await view.end()
    await view.end()
    // oxlint-disable-next-line typescript/unbound-method -- only compared
    expect(term.stream.write).toBe(own)
    expect(process.listenerCount('SIGINT')).toBe(listeners)
    expect(term.writes.at(0)).toBe('\u001B[?25l')
    expect(term.writes.at(-1)).toBe('\u001B[?25h')
    expect(term.writes.at(-2)).toContain('a warning from elsewhere')
  })
})
