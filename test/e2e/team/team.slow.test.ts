import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createProcessIo } from '../../../src/cli/processIo.ts'
import { haveProblemsChanged } from '../../../src/team/scheduledTask.ts'
import { formatMetrics } from '../../../src/team/metrics.ts'
import { TeamClient } from '../../../src/team/requests.ts'
import { readTeamSettings } from '../../../src/team/settings.ts'
import { playbook } from '../../simulation/faults/processes.ts'
import { shipped } from '../../support/shipped.ts'
import { killedApart } from './apart.ts'
import { killedAt, moments } from './killed.ts'
import { watchSchedules } from './schedules.ts'
import { noServer, type TestServer, testServer } from './server.ts'
import { team, until } from './team.ts'
import { ticks } from './ticks.ts'

const isLong = process.env['RUNBOOK_TEAM_LONG'] !== undefined
if (noServer !== undefined) process.stdout.write(`team mode is not tried with a database: ${noServer}\n`)
else if (!isLong)
  process.stdout.write('workers are killed once only, 3 times are due: npm run suite sim/team does all\n')

describe.skipIf(noServer !== undefined)('a team', () => {
  let server: TestServer
  beforeAll(async () => {
    server = await testServer()
  })
  afterAll(() => {
    server.end()
  })

  it('tells a database that no worker has set up from one that is down', async () => {
    for (const name of ['postgres', 'missing'])
      await expect(TeamClient.open(server.url.replace(/runbook$/, name))).rejects.toThrow(
        'no team worker has set up',
      )
    await expect(TeamClient.open('postgresql://nobody@127.0.0.1:1/none')).rejects.toThrow('does not answer')
  })

  it('needs two people, and both anew when the plan moved', async () => {
    const here = await team(server.url, 2)
    try {
      writeFileSync(
        join(here.folder, 'team.yml'),
        "team: 1\ntell: { command: [sh, -c, 'echo $RUNBOOK_EVENT >> told'] }\n",
      )
      await here.staff(1)
      const id = await here.requests.ask('moved', { file: playbook, by: 'test' })
      const counted = async (counts: number) => {
        await until(`${String(counts)} counts`, async () => {
          const { stage, counts: now } = await here.requests.find(id)
          return stage === 'to approve' && now >= counts
        })
        return here.requests.find(id)
      }
      const first = await counted(1)
      expect(first.missing).toContain('0 of 2')
      await here.ask(0, 'approve', id, '--as', 'ann', '--key', here.key('ann'))
      await here.sign(id, 'ann')
      const twice = await counted(3)
      expect(twice.missing).toContain('1 of 2')
      expect(twice.approvals).toEqual([{ by: 'ann', digest: first.digest }])

      const path = join(here.folder, playbook)
      writeFileSync(path, readFileSync(path, 'utf8').replace('version: 2.7.6', 'version: 2.7.5'))
      await here.sign(id, 'bob')
      const moved = await counted(5)
      expect(moved.digest).not.toBe(first.digest)
      expect(moved.missing).toContain('0 of 2')
      expect(here.hosts.begun).toEqual([])

      const asAnn = ['approve', id, '--as', 'ann', '--key', here.key('ann')]
      expect(await here.ask(13, ...asAnn)).toContain(`--digest ${moved.digest?.slice(0, 12) ?? ''}`)

      await here.ask(0, 'show', id)
      await here.ask(0, ...asAnn)

      await here.ask(0, 'withdraw', id)
      await until('it is over', async () => (await here.requests.find(id)).stage === 'over')
      expect(await here.requests.find(id)).toMatchObject({ code: 19 })
      const readNotices = (): string => readFileSync(join(here.folder, 'told'), 'utf8')
      await until('the team is told', () => readNotices().includes('dropped'))
      expect(readNotices()).toBe('waits\nvoid\ndropped\n')
      expect(here.hosts.begun).toEqual([])
    } finally {
      await here.close()
    }
  }, 300_000)

  it('goes on when worker and runbook are killed, and each step happens once', async () => {
    const failures: string[] = []
    const counts = new Map<string, number>()
    const here = await team(server.url, 2)
    for (const moment of isLong ? moments() : [{ name: 'record 12', records: 12, victim: 'both' as const }]) {
      const wrong = await killedAt(here, moment)
      // Behind the last record there is no moment.
      if (wrong === undefined) continue
      const place = `${moment.victim} ${moment.records === undefined ? 'before the apply' : 'while it applied'}`
      counts.set(place, (counts.get(place) ?? 0) + 1)
      if (wrong.length > 0) failures.push(`${moment.victim} killed at ${moment.name}: ${wrong.join('; ')}`)
    }
    await here.close()
    const killed = [...counts.values()].reduce((a, b) => a + b, 0)
    process.stdout.write(
      `killed with SIGKILL ${String(killed)} times (${[...counts].map(([place, count]) => `${place}: ${String(count)}`).join(', ')}): ${String(failures.length)} changes not whole, no step done twice in the others\n`,
    )
    expect(failures).toEqual([])
    expect(killed).toBeGreaterThan(isLong ? 20 : 0)
  }, 7_200_000)

  it.runIf(isLong)(
    'goes on in another folder, as on another machine, by what the hosts know',
    async () => {
      const here = await team(server.url, 1)
      try {
        const { code, begun, said } = await killedApart(here)
        expect(code, said).toBe(0)
        expect(begun).toEqual(['dtr install', 'ucp install'])
      } finally {
        await here.close()
      }
    },
    900_000,
  )

  it('runs no time of a schedule twice with two workers, follows the branch, and tells once what stays wrong', async () => {
    const [most, awayMs] = isLong ? [100, 30_000] : [3, 0]
    const observed = await ticks(server, most, awayMs)
    process.stdout.write(
      `schedule: longest gap ${String(observed.longestGap)} s, ran ${String(observed.ran)} times in ${String(observed.started)} processes, database away for ${String(awayMs / 1000)} s, told ${String(observed.told)} time\n`,
    )
    expect(observed.ran).toBeGreaterThanOrEqual(most)
    expect(observed).toMatchObject({ started: observed.ran, told: 1 })
    // Of the times that passed while the database was away, only the last one ran.
    expect(observed.longestGap).toBeGreaterThanOrEqual(awayMs / 1000 - 1)
  }, 1_800_000)
})

describe.skipIf(noServer !== undefined || !isLong)('schedules', () => {
  it('tell what is wrong before the cluster is there, and once that all is well', async () => {
    const server = await testServer()
    try {
      const { bare, applied, told, backups } = await watchSchedules(server.url)
      process.stdout.write(
        `schedules on bare hosts: ${JSON.stringify(bare)}\nafter apply: ${JSON.stringify(applied)}\n`,
      )
      expect(bare.find(({ name }) => name === 'drift')?.wrong).toContain(
        'would run: Install UCP 3.2.6 on m1, creating the swarm',
      )
      expect(applied.map(({ code }) => code)).toEqual([0, 0, 0])
      expect(backups.length).toBeGreaterThan(0)
      for (const name of ['drift', 'ready', 'backup'])
        expect(told.filter(line => line.startsWith(name)).at(-1)).toMatch(/all is well again$/)
    } finally {
      server.end()
    }
  }, 900_000)
})

describe('who has no team', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-team-'))
  afterAll(() => rmSync(folder, { recursive: true }))

  it('installs nothing for it, and is told what to install', () => {
    cpSync(dirname(shipped), join(folder, 'dist'), { recursive: true })
    const alone = join(folder, 'dist/main.cjs')
    const env = { ...process.env, RUNBOOK_TEAM_DATABASE: 'postgresql://nobody@127.0.0.1:1/none' }
    const asked = spawnSync(process.execPath, [alone, 'team', 'list'], { cwd: folder, encoding: 'utf8', env })
    expect(asked.stderr).toMatch(/team mode needs @dbos-inc\/dbos-sdk[^]*npm install/)
    expect(asked.status).toBe(64)
    const root = join(import.meta.dirname, '../../..')
    const listed = execFileSync('npm', ['ls', '--omit=dev', '--all', '--parseable'], {
      cwd: root,
      encoding: 'utf8',
    })
    expect(listed.trim().split('\n')).toEqual([root])
  })

  it('is told where its settings are wrong', () => {
    let output = ''
    const io = { ...createProcessIo(false, true), cwd: folder, err: (text: string) => void (output += text) }
    expect(readTeamSettings('HEAD', io)).toBeUndefined()
    const write = (text: string): void => {
      writeFileSync(join(folder, 'team.yml'), text)
    }
    write("team: 1\nschedules:\n  a: { drift: site.yml, at: '@daily' }\n")
    expect(readTeamSettings('HEAD', io)).toMatchObject({
      schedules: [{ name: 'a', does: 'drift', file: 'site.yml', at: '@daily' }],
    })
    write("team: 1\nschedules:\n  a: { drift: site.yml, at: '61 2 * * *' }\n")
    expect(() => readTeamSettings('HEAD', io)).toThrow("'at' of a, '61 2 * * *', is not a valid cron")
    write('team: 1\ntell: { webhook: https://hooks.example.com/secret }\n')
    expect(() => readTeamSettings('HEAD', io)).toThrow('team.yml: 1 error')
    write("team: 1\nschedules:\n  a: { drfit: site.yml, at: '@daily' }\n")
    expect(() => readTeamSettings('HEAD', io)).toThrow('team.yml: 1 error')
    expect(output).toMatch(/team\.yml:3:8[^]*did you mean 'drift'/)
  })
})

it('speaks up only when something changed', () => {
  expect(haveProblemsChanged({ code: 0, wrong: [], said: '' }, undefined)).toBe(false)
  expect(haveProblemsChanged({ code: 2, wrong: ['a'], said: '' }, undefined)).toBe(true)
  expect(haveProblemsChanged({ code: 2, wrong: ['a'], said: 'later' }, { wrong: ['a'] })).toBe(false)
  expect(haveProblemsChanged({ code: 0, wrong: [], said: '' }, { wrong: ['a'] })).toBe(true)
})

it('writes metrics that Prometheus can read', () => {
  const schedule = { name: 'drift', does: 'drift' as const, file: 'site.yml', at: '@daily' }
  const text = formatMetrics(
    [],
    [{ ...schedule, code: 2, wrong: ['a', 'b'], endedAt: '2026-01-01T00:00:00.000Z' }],
  )
  expect(text).toContain('runbook_team_changes{stage="to approve"} 0\n')
  expect(text).toContain('runbook_team_schedule_wrong{schedule="drift",does="drift"} 2\n')
  expect(text).toContain('runbook_team_schedule_ended_seconds{schedule="drift",does="drift"} 1767225600\n')
  for (const line of text.trimEnd().split('\n'))
    expect(line).toMatch(/^(# (HELP|TYPE) \w+ .+|\w+(\{\w+="[^"]*"(,\w+="[^"]*")*\})? [\d.]+)$/)
})
