import { afterEach, expect, it } from 'vitest'
import { findVolume } from '../../../src/simulated/volumeUses.ts'
import { editPlaybook, operateInstalled, type Operated } from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'

let site: Operated
afterEach(() => site.close())

/** The command whose end nobody sees, and what happens meanwhile. */
let cut: { readonly command: RegExp; readonly meanwhile?: () => Promise<void> } | undefined

async function openShop(): Promise<void> {
  cut = undefined
  site = await operateInstalled(
    'volumes',
    '',
    wrapSessions(session => ({
      async exec(line, options) {
        if (!cut?.command.test(line.argv.slice(3).join(' '))) return session.exec(line, options)
        await cut.meanwhile?.()
        return { code: undefined, stdout: '', stderr: '' }
      },
    })),
  )
}

async function type(code: number, command: string): Promise<string> {
  const ended = await site.type(`runbook ${command} volumes.yml --yes`)
  expect(ended.code, ended.text).toBe(code)
  return ended.text
}

async function cutShort(command: RegExp): Promise<void> {
  cut = { command }
  await type(17, 'backup create --backup dead')
  cut = undefined
}

const listSpool = () =>
  Object.values(site.simulation.hosts).flatMap(({ files }) =>
    Object.keys(files).filter(path => path.includes('/dead/')),
  )

it('a backup that died after an upload is finished by the next, with its spool', async () => {
  await openShop()
  await cutShort(/^runbook-backup-kept .* swarm.tar/)
  expect(listSpool()).toContainEqual(expect.stringContaining('swarm.tar'))
  expect(await type(0, 'backup create')).toContain('has died, but left no service stopped')
  expect(listSpool()).toEqual([])
})

it.each([
  ['an engine', /^runbook-backup-swarm/],
  ['a service', /^runbook-volume-start/],
])('a dead backup that may have left %s stopped is not taken over', async (_, command) => {
  await openShop()
  editPlaybook(site, 'stop: false', 'stop: true')
  await cutShort(command)
  expect(await type(14, 'backup create')).toContain('that run is unfinished')
})

it('a backup whose controller lives is not taken over, even without its heartbeat', async () => {
  await openShop()
  const meanwhile = async () => {
    for (const { custody } of Object.values(site.simulation.hosts))
      for (const lease of custody?.leases ?? []) lease.beatSeconds -= 600
    expect(await type(14, 'backup create')).toContain('interrupted by run')
    cut = undefined
  }
  cut = { command: /^runbook-backup-kept .* papers.tar/, meanwhile }
  await site.type('runbook backup create volumes.yml --yes')
  expect(cut).toBeUndefined()
})

it('an abandoned trial names the commands that remove its server and its copy', async () => {
  await openShop()
  editPlaybook(site, 'backup:\n', 'backup:\n  trial: true\n')
  await cutShort(/^runbook-volume-check/)
  expect((await site.type('runbook abandon --yes')).text).toMatch(
    /run on m1: .*shop_db.*docker service rm .*run on w1: docker volume rm shop_orders.trial; rm -r \S+shop_orders.trial/,
  )
})

it('a backup that died in its trial is finished by the next, with its copy', async () => {
  await openShop()
  editPlaybook(site, 'backup:\n', 'backup:\n  trial: true\n')
  await cutShort(/^runbook-volume-check/)
  await type(0, 'backup create')
  expect(findVolume(site.simulation, 'w1', 'shop_orders.trial')).toBeUndefined()
})
