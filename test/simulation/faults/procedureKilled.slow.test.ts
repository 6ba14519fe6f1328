import { globSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { readJournal } from '../../../src/run/journal.ts'
import { openProcedure } from '../../e2e/cli/realShell.ts'

/** Kills a procedure's controller at the events of its journal: at all in `npm run suite sim/killed-procedure`, and else at one. */
const isWhole = process.env['KILL_EVERY'] === '1'
const [WAITING, IN_DOUBT] = [19, 17]
const POSTS = ['/open/OPS-1/here', '/item/a', '/item/b']
const NOTES = ['a', 'b', 'try', 'mend', 'end']

const writeSteps = (
  url: string,
) => `  - { name: Tell, manual: { prompt: Post it., expect: { link: string } }, register: notice }
  - { name: Open, http: { from: controller, method: POST, url: '${url}/open/\${{ vars.ticket }}/\${{ facts.notice.link }}' } }
  - { name: Find, command: { argv: [printf, 'a\\nb'] }, register: found }
  - { name: Post, forEach: '\${{ lines(facts.found) }}', http: { from: controller, method: POST, url: '${url}/item/\${{ item }}' } }
  - { name: Note, forEach: '\${{ lines(facts.found) }}', command: { argv: [note, '\${{ item }}'] } }
  - name: Risk
    continueAfterRescue: true
    steps: [{ name: Try, command: note try; false }, { name: Rest, command: note never }]
    rescue: [{ name: Mend, command: note mend }]
  - { name: End, command: note end }
inputs: { ticket: { description: Change ticket } }
`

/** The journal ends after `count` events. The kill comes at once, or when the next event is due, so that the effect between them has happened. */
interface Kill {
  readonly count: number
  readonly isLate: boolean
}

const buildKiller = ({ count, isLate }: Kill, eventsSoFar: number): string => `
const fs = process.getBuiltinModule('fs'), write = fs.writeSync
let left = ${count - eventsSoFar}
fs.writeSync = (file, bytes, ...rest) => {
  if (!Buffer.isBuffer(bytes) || !bytes.includes('"prev":"')) return write(file, bytes, ...rest)
  const lines = bytes.toString().split(/(?<=\\n)/)
  if (lines.length < left + ${Number(isLate)}) return (left -= lines.length), write(file, bytes, ...rest)
  const kept = Buffer.from(lines.slice(0, left).join(''))
  write(file, kept, 0, kept.length, rest[2])
  process.kill(process.pid, 'SIGKILL')
}`

/** The operator answers when asked, and tells the truth about each request whose outcome runbook calls unknown. */
async function play(kill?: Kill) {
  const posts: string[] = []
  const server = createServer((request, response) => {
    posts.push(request.url ?? '')
    response.end('{}')
  })
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  const site = await openProcedure(writeSteps(`http://127.0.0.1:${(server.address() as AddressInfo).port}`))
  const readEvents = () =>
    globSync(`${site.folder}/.runbook/runs/*/journal.jsonl`).flatMap(path => readJournal(path).events)
  let [line, wasKilled, doubts, log] = [
    'apply site.yml --yes --set ticket=OPS-1',
    false,
    0,
    JSON.stringify(kill),
  ]
  for (let starts = 0; line !== ''; starts++) {
    const killer = kill && !wasKilled ? buildKiller(kill, readEvents().length) : ''
    const { code, signal, output } = await site.type(line, killer)
    log += `\n$ ${line}\n${output}`
    expect(starts, log).toBeLessThan(6)
    if (signal === 'SIGKILL') [line, wasKilled] = ['resume', true]
    else if (code === WAITING) {
      expect(
        readEvents().filter(({ kind }) => kind === 'answered'),
        log,
      ).toEqual([])
      line = 'resume --answer yes --evidence link=here'
    } else if (code === IN_DOUBT) {
      const [, step = '', item] = /--assume (step\.http@w1:(?:open|post-item--(\w)\S+))=/.exec(output) ?? []
      expect(step, log).not.toBe('')
      line = `resume --assume ${step}=${posts.includes(item ? `/item/${item}` : (POSTS[0] ?? '')) ? 'done' : 'not-done'}`
      doubts += 1
    } else {
      expect(code, log).toBe(0)
      line = ''
    }
  }
  const events = readEvents()
  const count = (kind: string): number => events.filter(event => event.kind === kind).length
  expect(
    { wasKilled, posts, notes: site.notes(), answers: count('answered'), lists: count('items-listed') },
    log,
  ).toEqual({
    wasKilled: kill !== undefined,
    posts: POSTS,
    notes: NOTES,
    answers: 1,
    lists: 2,
  })
  return { events, doubts }
}

it.skipIf(isWhole)('asks about the POST of an item that was sent as the controller was killed', async () => {
  const firstItemPostStarted = 27
  expect((await play({ count: firstItemPostStarted, isLate: true })).doubts).toBe(1)
})

it.runIf(isWhole)(
  'sends, runs and asks nothing twice, wherever the controller is killed',
  { timeout: 3_600_000 },
  async () => {
    const { events } = await play()
    const announcesEffect = (kind: string): boolean => kind === 'op-started' || kind === 'sent-ahead'
    const kills = events
      .slice(0, -1)
      .flatMap(({ kind }, i) =>
        (announcesEffect(kind) ? [true, false] : [true]).map(isLate => ({ count: i + 1, isLate })),
      )
    const [queue, problems] = [kills.values(), [] as string[]]
    let doubts = 0
    const work = async (): Promise<void> => {
      for (const kill of queue)
        await play(kill).then(
          result => (doubts += result.doubts),
          (error: unknown) => problems.push(String(error)),
        )
    }
    await Promise.all([work(), work(), work(), work()])
    process.stdout.write(
      `${events.length} events, ${kills.length} kills, ${doubts} questions about a request\n`,
    )
    expect(problems).toEqual([])
  },
)
