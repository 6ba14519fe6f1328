import { afterAll, beforeAll, expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { parseLogs } from '../../../src/products/logs.ts'
import { type Operated, operate } from './operated.ts'

const WEB = 'label=com.docker.swarm.service.name=shop_web'
const TASK = 'shop_web.1.abcdefghijklmnopqrstuvwxy'
const at = (second: number): string => `2027-01-01T00:00:0${second}.000000000Z`

let site: Operated
beforeAll(async () => {
  site = await operate('stack', '    secretVariables: { PASSWORD: env:CI_PASSWORD, OTHER: env:UNSET }\n')
  site.simulation.shared['logs'] = {
    m1: {
      [WEB]: [
        `${TASK} ${at(1)} first`,
        `${TASK} ${at(3)} \u001B[31mci-Pa55-\u001B[0mword\u001B]0;title\u0007 refused`,
      ],
    },
    w1: {
      [WEB]: [`shop_web.2 ${at(2)} second`],
      docker: ['docker 2027-01-01T00:00:04.000000+0000 dockerd[1]: up'],
    },
  }
})
afterAll(() => site.close())

it('merges the lines of all hosts by time, marks them, and passes on no secret or escape sequence', async () => {
  const { code, text } = await site.type('runbook logs shop_web stack.yml')
  expect(code, text).toBe(0)
  expect(text).toContain(
    '2027-01-01T00:00:01.000Z m1 shop_web.1.abcdefghijkl | first 2027-01-01T00:00:02.000Z w1 shop_web.2 | second 2027-01-01T00:00:03.000Z m1 shop_web.1.abcdefghijkl | ‹masked› refused',
  )
  expect(text).toContain('these secrets were not read, so the logs may show them unmasked: env:UNSET')
})

it('reads a product on one host', async () => {
  expect((await site.type('runbook logs docker stack.yml --limit w1')).text).toContain(
    'w1 docker | dockerd[1]: up',
  )
  expect((await site.type('runbook logs shop_wbe stack.yml')).text).toContain("did you mean 'shop_web'?")
})

it('gives the right order if the playbook comes first', async () => {
  expect(await site.type('runbook logs stack.yml shop_web')).toMatchObject({
    code: exits.invalid,
    text: expect.stringContaining('runbook logs shop_web stack.yml') as string,
  })
})

it('names a host that does not answer, and prints the lines of the others', async () => {
  Reflect.deleteProperty(site.simulation.hosts, 'w1')
  const { code, text } = await site.type('runbook logs shop_web stack.yml')
  expect(code, text).toBe(exits.unreachable)
  expect(text).toMatch(/first.*w1 ! could not be reached/)
})

it("takes Docker's error for a problem, and drops the cut lines beside a gap", () => {
  const stdout = `1\na Error: no reading\nb ${at(1)} whole\nb ${at(2)} half\n[runbook: 9 bytes left out]\nrest\nb ${at(3)} last\n`
  expect(parseLogs(stdout)).toMatchObject({
    lines: [{ text: 'whole' }, { text: 'last' }],
    problems: [expect.stringContaining('4 MiB'), 'a: Error: no reading'],
  })
})
