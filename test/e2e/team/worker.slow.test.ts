import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { playbook, start } from '../../simulation/faults/processes.ts'
import { whyMissing } from '../../support/programs.ts'
import { startPgBouncer } from './pgbouncer.ts'
import { startMailServer, startWebhook } from './receivers.ts'
import { noServer, type TestServer, testServer } from './server.ts'
import { team, until } from './team.ts'

const isLong = process.env['RUNBOOK_TEAM_LONG'] !== undefined
if (!isLong)
  process.stdout.write(
    'notices, the page and poolers are not tried with workers: npm run suite sim/team does\n',
  )

describe.skipIf(noServer !== undefined || !isLong)('a worker', () => {
  let server: TestServer
  beforeAll(async () => {
    server = await testServer()
  })
  afterAll(() => server.end())

  it('tells each target once that a change waits and why it failed, and the page shows both', async () => {
    const [hook, smtp] = [await startWebhook(2), await startMailServer()]
    const here = await team(server.url, 1, { HOOK: hook.url, SMTP: smtp.url })
    const path = join(here.folder, playbook)
    const failing = `\nsteps:\n  - { name: Tidy up <b>, hosts: [d1], command: { argv: [no-such-program], creates: /x } }\n`
    writeFileSync(path, failing, { flag: 'a' })
    writeFileSync(
      join(here.folder, 'team.yml'),
      `team: 1
link: https://ops.example.com/runbook/
tell: { webhook: env:HOOK, mail: { from: runbook@example.com, to: [ops@example.com], server: env:SMTP } }
schedules: { drift: { drift: ${playbook}, at: '*/20 * * * * *' } }
`,
    )
    const served = { page: undefined as ReturnType<typeof start> | undefined }
    try {
      await here.staff(1)
      const id = (await here.ask(0, 'request', playbook, '--as', 'ann')).trim().split('\n')[0] ?? ''
      await until('it waits', async () => (await here.requests.find(id)).counts > 0)
      expect(await here.ask(0, 'approve', id, '--as', 'ann', '--key', here.key('ann'))).toContain(
        'ann approves',
      )
      await until(
        'ann alone is not enough',
        async () => (await here.requests.find(id)).missing?.includes('ann asked for this change') === true,
      )
      await here.sign(id, 'bob')
      const ofChange = () => hook.received.filter(({ change }) => change === id)
      await until('the webhook has both', () => ofChange().length === 2)
      const failed = ofChange().find(({ event }) => event === 'failed')
      expect(failed?.['body']).toContain('no-such-program')
      expect(failed?.['link']).toBe(`https://ops.example.com/runbook/#${id}`)
      expect(smtp.mails.filter(mail => mail.includes(`#${id}`))).toHaveLength(2)

      const second = await here.requests.ask('minimal', { file: playbook, by: 'bob' })
      await until(
        'there is more to show',
        async () =>
          (await here.requests.find(second)).counts > 0 &&
          (await here.requests.schedules())[0]?.cluster !== undefined,
      )
      const page = (served.page = start(here.folder, ['team', 'page', '--listen', '0'], {
        env: { RUNBOOK_TEAM_DATABASE: server.url },
      }))
      await until('the page is served', () => page.output().includes('http:') || page.child.exitCode !== null)
      const url = /http:\S+/.exec(page.output())?.[0] ?? page.output()
      const html = await (await fetch(url)).text()
      for (const text of [
        `id="${id}"`,
        'no-such-program',
        'Tidy up &lt;b&gt;',
        'waiting for approval',
        'UCP etcd',
      ])
        expect(html).toContain(text)
      expect((await fetch(url, { method: 'POST' })).status).toBe(405)
      const statusAs = (host: string) =>
        new Promise(resolve => get(url, { headers: { host } }, answer => resolve(answer.resume().statusCode)))
      expect([await statusAs('ops.example.com'), await statusAs('other.example.com')]).toEqual([200, 421])
      const everything = [
        html,
        JSON.stringify(hook.received),
        ...smtp.mails,
        here.workers()[0]?.output(),
      ].join()
      expect(everything).not.toMatch(new RegExp(`Pa55-phrase|s3cret|${new URL(server.url).password}`))
      const kept = process.env['RUNBOOK_TEAM_PAGE']
      if (kept !== undefined) writeFileSync(kept, html)
      await here.requests.tell(second, { kind: 'withdrawn', by: 'bob' })
      await until('it is over', async () => (await here.requests.find(second)).stage === 'over')
    } finally {
      served.page?.child.kill('SIGTERM')
      await served.page?.ended
      await here.close()
    }
  }, 900_000)

  it('ends and says why when its folder is gone, and then the lack of workers is said', async () => {
    const here = await team(server.url, 1)
    try {
      const folder = join(here.hosts.folder, 'copy')
      cpSync(here.folder, folder, { recursive: true })
      const worker = await here.workerIn(folder)
      expect(await here.ask(0, 'list')).not.toContain('no worker is running')
      rmSync(folder, { recursive: true })
      await until('the worker ends', () => worker.child.exitCode !== null, 200, 60_000)
      expect((await worker.ended).code).toBe(64)
      expect(worker.output()).toContain(`a team worker cannot use the folder ${folder}`)
      expect(await here.ask(0, 'list')).toContain('no worker is running')
    } finally {
      await here.close()
    }
  }, 300_000)

  it.runIf(isLong && whyMissing('pgbouncer') === undefined).each([
    ['transaction', 'server_round_robin=0'],
    ['transaction', 'server_round_robin=1'],
    ['statement', 'default_pool_size=1'],
  ])(
    'ends behind PgBouncer in %s mode with %s',
    async (mode, setting) => {
      const pooler = await startPgBouncer(server.url, mode, setting)
      const here = await team(pooler.url, 1)
      try {
        expect(await here.ask(64, 'start')).toContain('set pool_mode=session')
      } finally {
        await here.close()
        pooler.end()
      }
    },
    300_000,
  )
})
