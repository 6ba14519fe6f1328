import { expect, it } from 'vitest'
import { editFile, installForTest, rewritePlaybook, succeed } from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'
import { PROBE_TIMEOUT_RESULT } from '../../../src/simulator/connect.ts'

/** Installs the example with volumes. `timeOut` then lets the matching queries time out, from the Nth time that one is asked on. */
async function install() {
  let isLate = (_query: string): boolean => false
  const spoil = wrapSessions((session, { name }) => ({
    probe: async (lines, options) =>
      (await session.probe(lines, options)).map((exit, i) =>
        isLate(`${name} ${lines[i]?.argv.join(' ')}`) ? PROBE_TIMEOUT_RESULT : exit,
      ),
  }))
  const site = await installForTest('volumes', '', spoil)
  await succeed(site, 'runbook backup create volumes.yml')
  const timeOut = (pattern: RegExp, first = 1, last = Infinity): void => {
    let count = 0
    isLate = query => pattern.test(query) && ++count >= first && count <= last
  }
  return { site, timeOut }
}

const COPIES = /^w1 .*runbook-volume-copies/s
const APPLY = 'runbook apply volumes.yml --yes'

it('asks again, and then refuses by name to move a database whose place is unknown', async () => {
  const { site, timeOut } = await install()
  editFile(site, 'files/orders/compose.yml', 'hostname == w1', 'hostname == w2')
  timeOut(/runbook-volume-uses/, 1, 1)
  expect((await site.type(APPLY)).text).toContain('safety rule refused the plan: RB1442')
  timeOut(/runbook-volume-uses/)
  const { code, text } = await site.type(APPLY)
  expect(code).toBe(12)
  expect(text).toContain('m1 was queried twice for volume.uses, and the query was not answered')
})

it('goes on as its help says, but heeds an answer that comes under the lock', async () => {
  const { site, timeOut } = await install()
  site.reinstall(['w1'])
  timeOut(COPIES)
  const [entry = ''] = /\{ code: RB1151.*?\}/.exec((await site.type(APPLY)).text) ?? []
  rewritePlaybook(site, text => `${text}accept: [${entry.replace('WHY', 'looked by hand')}]\n`)
  await succeed(site, `${APPLY} --dry-run`)
  timeOut(COPIES, 1, 2)
  expect((await site.type(APPLY)).text).toContain('safety rule refused the plan: RB1443')
})

it('refuses a plan whose guard loses its answer under the lock', async () => {
  const { site, timeOut } = await install()
  editFile(site, 'files/orders/compose.yml', /image: \S+/, 'image: postgres:other')
  timeOut(COPIES, 2)
  expect((await site.type(APPLY)).text).toContain('safety rule refused the plan: RB1151')
})

it('lets no script install over a lost swarm that it could not see', async () => {
  const { site, timeOut } = await install()
  site.reinstall(['m1', 'w1', 'w2'])
  timeOut(/^m1 docker info/)
  expect((await site.type(APPLY)).text).toMatch(/RB1148.*refused the plan: RB1151/)
})

it('status cannot tell of a volume whose check fails, and says why', async () => {
  const { site, timeOut } = await install()
  timeOut(COPIES)
  const { code, lines, text } = await site.type('runbook status volumes.yml')
  expect([code, lines[0]]).toEqual([18, 'volumes: CANNOT TELL. A check got no answer.'])
  expect(text).toMatch(/w1 was queried twice for volume.copies.*runbook explain RB1152/)
  expect((await site.type('runbook repair volumes.yml --yes')).code).toBe(18)
})

it('status cannot tell while a host does not say whether a drill has left a fault on it', async () => {
  const { site, timeOut } = await install()
  timeOut(/^w1 .*runbook-drill-look/s)
  const { code, lines, text } = await site.type('runbook status volumes.yml')
  expect([code, lines[0]]).toEqual([18, 'volumes: CANNOT TELL. A check got no answer.'])
  expect(text).toContain('w1 was queried twice for drill.faults')
})
