import { expect, it } from 'vitest'
import { editPlaybook, installForTest, type Operated, rewritePlaybook, succeed } from './operated.ts'
import { request } from './otherMachines.ts'
import { interceptCommands } from './wrapSessions.ts'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'

const APPLY = 'runbook apply dtr-ha.yml --yes'
const count = (text: string, part: string): number => text.split(part).length - 1

it('prints each error once and last, and offers no command that deletes', async () => {
  const site = await installForTest('dtr-ha', '')
  editPlaybook(site, '    - host: d2\n    - host: d3\n', '')
  for (const command of [APPLY, `${APPLY} --dry-run`, 'runbook plan dtr-ha.yml']) {
    const { code, text, stdout, lines, next } = await site.type(command)
    expect([code, count(text, 'DTR has replicas on d2'), next], text).toEqual([12, 1, []])
    expect(stdout).not.toContain('error[')
    expect(lines.slice(-3).join('\n')).toMatch(/^error\[RB0855\].*dtr-ha.yml:\d+.*\n.*--prune.*\[d2, d3\]/)
    expect(text.includes('[RB0211]')).toBe(command !== APPLY)
  }
})

it('names the whole way to another storage in the first refusal', async () => {
  const site = await installForTest('dtr-ha', '')
  request(site, 'push', 'team/app:1')
  editPlaybook(site, '/export/dtr', '/export/new')
  const { code, text } = await site.type(APPLY)
  expect(code).toBe(12)
  const [move = '', , section = '', ...pieces] = [...text.matchAll(/`([^`]+)`/g)].map(
    ([, piece = '']) => piece,
  )
  const keys = pieces.filter(piece => piece.includes(': {'))
  editPlaybook(site, /^dtr:/m, `dtr:\n  ${move}`)
  rewritePlaybook(site, playbook => `${playbook}\n${[section, ...keys].join('\n  ')}\n`)
  await succeed(site, 'runbook new key')
  expect(pieces).toContain('runbook new key')
  expect((await site.type(APPLY)).next).toEqual(['runbook backup create dtr-ha.yml'])
  await succeed(site, 'runbook backup create dtr-ha.yml')
  expect((await succeed(site, APPLY)).text).toMatch(/Move the registry to .*\/export\/new/)
  expect(request(site, 'pull', 'team/app:1')).toBe(true)
})

it('does not switch the storage of a registry without images, which could get a push meanwhile', async () => {
  const site = await installForTest('dtr-ha', '')
  getSimulatedDtr(site.simulation)?.repositories.splice(0)
  editPlaybook(site, '/export/dtr', '/export/new')
  editPlaybook(site, /^dtr:/m, 'dtr:\n  moveImages: true')
  const { code, text } = await site.type(APPLY)
  expect([code, text]).toEqual([12, expect.stringMatching(/RB0858.*has no repository.*read-only/)])
  expect(JSON.stringify(getSimulatedDtr(site.simulation)?.storage)).toContain('/export/dtr')
})

it('offers one command after a host is lost during a run, and status agrees', async () => {
  const losesHost = interceptCommands(({ argv }) => {
    if (argv.join(' ').includes('pull')) powerOff(site.simulation, 'd2')
    return undefined
  })
  const site: Operated = await installForTest('dtr-ha', '', losesHost)
  site.reinstall(['d2'])
  const { code, text, next } = await site.type(APPLY)
  expect([code, count(text, 'runbook resume'), next.length], text).toEqual([17, 1, 1])
  expect((await site.type('runbook status dtr-ha.yml')).text).toContain(
    `Bring d2 back (power, network), then run \`${next[0]}\`. Only if d2 is gone for good, close`,
  )
})
