// A database is pinned to one of three managers, and that manager dies.
import { appendFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { editFile, type Operated, operateInstalled, operateOnce } from './operated.ts'

const PLAYBOOK = `runbook: 1
name: wiki
hosts: { m1: 192.0.2.1, m2: 192.0.2.2, m3: 192.0.2.3, w1: 192.0.2.4, w2: 192.0.2.5 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1, m2, m3], workers: [w1, w2] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
`
const STACKS = 'stacks: { blog: { files: [blog.yml], volumes: { data: { dump: dump, load: load } } } }\n'
const GIVE_UP = 'recover swarm-manager-loss wiki.yml --give-up m1'

async function installWiki(stacks = STACKS): Promise<Operated> {
  const site = await operateInstalled('wiki', PLAYBOOK)
  // As in a sandbox.
  site.simulation.shared['hasUnknownLabels'] = true
  appendFileSync(join(site.folder, 'wiki.yml'), stacks)
  return site
}

function withCommands(site: Operated) {
  const place = (constraints: string) =>
    writeFileSync(
      join(site.folder, 'blog.yml'),
      `version: '3.8'
services:
  db: { image: mariadb, volumes: ['data:/data'], deploy: { placement: { constraints: [${constraints}] } } }
volumes: { data: {} }
`,
    )
  const run = (command: string) => site.type(`runbook ${command}`)
  const succeed = async (command: string): Promise<string> => {
    const { code, text } = await run(command)
    expect(code, text).toBe(0)
    return text
  }
  return { site, place, run, succeed }
}

async function backUpDatabaseOn(host: string) {
  const site = await operateOnce(`wiki, backed up on ${host}`, async () => {
    const wiki = withCommands(await installWiki())
    wiki.place(`node.hostname == ${host}`)
    await wiki.succeed('apply wiki.yml --yes')
    addRows(wiki.site.simulation, 'blog_data', ['tea', 'milk'])
    expect(await wiki.succeed('backup create wiki.yml --yes --backup good')).not.toContain('RB0524')
    return wiki.site
  })
  onTestFinished(site.close)
  return withCommands(site)
}

async function loseDatabaseNode() {
  const wiki = await backUpDatabaseOn('m1')
  powerOff(wiki.site.simulation, 'm1')
  return wiki
}

it('a volume without data is advised onto a worker', async () => {
  const { site, place, succeed } = withCommands(
    await installWiki(
      'stacks: { blog: { files: [blog.yml] } }\naccept: [{ code: RB0526, reason: it has no data }]\n',
    ),
  )
  onTestFinished(site.close)
  place('')
  expect(await succeed('plan wiki.yml')).not.toContain('RB1441')
  // A job is not pinned.
  editFile(site, 'blog.yml', 'deploy: {', 'deploy: { mode: replicated-job,')
  expect(await succeed('plan wiki.yml')).toMatch(/RB1441.*`node\.hostname == w1`/)
})

it('the way back to the data is on every screen, whole', async () => {
  const { site, place, run, succeed } = await loseDatabaseNode()
  const change =
    'change the constraint `node.hostname == m1` of service db in blog.yml to `node.hostname == w1`'
  const first = await run('status wiki.yml')
  expect(first.text).toContain(`Volume blog_data is on m1. To get it back, ${change}`)
  expect(await succeed(`${GIVE_UP} --yes`)).toMatch(/warning\[RB1442\].* volume blog_data is on m1/)
  const second = await run('status wiki.yml')
  expect(second.text).toContain(`${change}. next:`)
  expect(second.text).toMatch(/^wiki: DOWN/)
  expect((await run('status wiki.yml --verbose')).text).toContain(`${change}; then \`runbook restore`)

  place('node.hostname == w1')
  const restore = 'restore wiki.yml --backup good --volume blog_data'
  expect((await site.adviseByHand()).at(-1)).toBe(`runbook ${restore}`)
  expect(await succeed(restore)).toMatch(
    /is left behind: the old volume blog_data on m1.* blog_db on w1:.* 42 bytes when dumped in service blog_db; the backup had 42/,
  )
  expect(listRows(site.simulation, 'blog_data')).toEqual(['tea', 'milk'])
  expect(await succeed('backup create wiki.yml --yes')).toMatch(/warning\[RB0524\] with 2 managers/)
})

it.each(['m1', 'w1'])('a repair that stops at the dead node %s names the constraint', async host => {
  const { site, run } = await backUpDatabaseOn(host)
  powerOff(site.simulation, host)
  const { text } = await run(`repair wiki.yml --give-up ${host} --yes`)
  expect(text.split('wiki: DOWN').at(-1)).toContain(`change the constraint \`node.hostname == ${host}\``)
})

it('a repair that has given up a worker ends by saying how to retire it', async () => {
  const { site, place, succeed } = await backUpDatabaseOn('w1')
  powerOff(site.simulation, 'w1')
  place('node.hostname == w2')
  const text = await succeed('repair wiki.yml --give-up w1 --restore good --yes')
  expect(text.split('The repair is done.').at(-1)).toContain('To retire the node')
})

it.each([
  ['another worker is', ['w2'], 1],
  ['two managers are', ['m2', 'm3'], 2],
])('the advice brings the data back to a wiped worker while %s off', async (_, off, commands) => {
  const { site, succeed } = await backUpDatabaseOn('w1')
  site.reinstall(['w1'])
  for (const host of off) powerOff(site.simulation, host)
  for (let typed = 0; typed < commands; typed++) {
    const advice = (await site.adviseByHand()).at(-1) ?? ''
    expect(advice).toMatch(/^runbook (recover|restore) /)
    const dryRun = advice.endsWith('--dry-run') ? await site.type(advice) : undefined
    await succeed((dryRun?.next.at(-1) ?? advice).replace('runbook ', ''))
  }
  expect(listRows(site.simulation, 'blog_data')).toEqual(['tea', 'milk'])
})

it('a plan that prunes the dead node warns of its volume', async () => {
  const { site, place, succeed } = await loseDatabaseNode()
  place('')
  writeFileSync(
    join(site.folder, 'wiki.yml'),
    PLAYBOOK.replace('[m1, m2, m3], workers: [w1, w2]', '[m2, m3, w2], workers: [w1]') +
      STACKS.replace('dump: dump, load: load', 'elsewhere: snapshots'),
  )
  expect(await succeed('plan wiki.yml --prune --without m1')).toMatch(
    /warning\[RB1442\].* volume blog_data is on m1/,
  )
})

it('after the restore on another node, status says how to remove the dead one', async () => {
  const { site, place, run, succeed } = await backUpDatabaseOn('w1')
  powerOff(site.simulation, 'w1')
  place('node.hostname == w2')
  await succeed('restore wiki.yml --volume data')
  expect((await run('status wiki.yml')).text).toContain('add `absent: { nodes: [w1] }`')
  const edited = PLAYBOOK.replace(' w1: 192.0.2.4,', '').replace('[w1, w2]', '[w2]')
  writeFileSync(join(site.folder, 'wiki.yml'), `${edited}${STACKS}absent: { nodes: [w1] }\n`)
  expect(await succeed('apply wiki.yml --yes')).toContain("Remove w1 from the swarm's node list")
})

it('one abandon gives up a restore that has left the dead node out', async () => {
  const { place, run, succeed } = await loseDatabaseNode()
  place('node.hostname == w1')
  await run('restore wiki.yml --volume data')
  expect(await succeed('abandon --yes')).not.toContain('could not reach')
})
