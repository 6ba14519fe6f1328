import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { findRequiredApprovals } from '../../../src/workflow/approvals/approvals.ts'
import { nameChangedPlaybookFiles } from '../../../src/workflow/approvals/changedFiles.ts'
import { loadSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { captureIo } from './captureIo.ts'
import { operate, type Operated } from './operated.ts'

const NETWORKS = { staging: '203.0.113', production: '192.0.2' }
const NAMES = Object.keys(NETWORKS)
let site: Operated

const read = (name: string, { folder } = site): string => readFileSync(join(folder, name), 'utf8')
const write = (name: string, text: string, { folder } = site): void => writeFileSync(join(folder, name), text)
const git = (...args: string[]): string =>
  execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
    cwd: site.folder,
    encoding: 'utf8',
  }).trim()

beforeAll(async () => {
  site = await operate('dtr-ha', '')
  mkdirSync(join(site.folder, 'envs'))
  const [hosts = ''] = /^hosts:\n(?: .*\n)+/m.exec(read('dtr-ha.yml')) ?? []
  for (const [name, network] of Object.entries(NETWORKS))
    write(
      `envs/${name}.yml`,
      `extends: ../dtr-ha.yml
name: ${name}
${hosts.replaceAll('198.51.100', network)}
dtr: { externalUrl: https://dtr.${name}.example.com }
storage: { url: nfs://${network}.40/export/dtr }
loadBalancer: { ucp: ucp.${name}.example.com, dtr: dtr.${name}.example.com }
`,
    )
})
afterAll(() => site.close())

it.each(Object.entries(NETWORKS))(
  '%s has a plan of its own hosts, which a reviewer can read',
  async (name, network) => {
    const planned = await site.type(`runbook plan envs/${name}.yml --offline -o ${name}.json`)
    expect(planned.code, planned.text).toBe(0)
    expect(read(`${name}.json`)).toContain(`${network}.11`)
    expect(read(`${name}.json`)).not.toMatch(/198\.51\.100|(dtr|ucp)\.example\.com/)
    expect((await site.type(`runbook ci summary ${name}.json`)).text).toContain(`runbook plan · ${name}:`)
  },
)

it.each(NAMES)('%s passes a drill', async name => {
  write('envs/drill.yml', read('drills/dtr-replica-loss.yml').replace('../dtr-ha.yml', `${name}.yml`))
  const { code, text } = await site.type('runbook drill run envs/drill.yml --mode rehearse --yes')
  expect([code, text]).toEqual([0, expect.stringMatching(`every objective met .* Cluster ${name},`)])
})

it("an edit of the base ends an environment's review, and one of its neighbour does not", async () => {
  const commit = (file: string): string => {
    write(file, `${read(file)}# edited\n`)
    git('add', '.')
    git('commit', '-qm', file)
    return git('rev-parse', 'HEAD')
  }
  git('init', '-q')
  const [reviewed = '', neighbour = '', base = ''] = [
    'envs/staging.yml',
    'envs/production.yml',
    'dtr-ha.yml',
  ].map(commit)
  const saved = loadSavedPlan('staging.json', captureIo(site.folder).io)
  const nameChanges = (until: string) =>
    nameChangedPlaybookFiles(join(site.folder, 'envs/staging.yml'), saved, reviewed, until)
  expect([await nameChanges(neighbour), await nameChanges(base)]).toEqual([undefined, 'dtr-ha.yml'])
})

it.each(['motd', 'token'])("an edit of the Compose file's config or secret %s ends a review", async name => {
  mkdirSync(join(site.folder, name))
  const files = {
    motd: 'hello\n',
    token: 'first-Pa55\n',
    'compose.yml': `services: { web: { image: 'nginx:1.27', configs: [motd], secrets: [token] } }
configs: { motd: { file: ./motd } }
secrets: { token: { file: ./token } }
`,
  }
  for (const [file, text] of Object.entries(files)) write(`${name}/${file}`, text)
  write(`${name}.yml`, `${read('swarm-ha.yml')}stacks: { web: { files: [${name}/compose.yml] } }\n`)
  const planned = await site.type(`runbook plan ${name}.yml --offline -o ${name}.json`)
  expect(planned.code, planned.text).toBe(0)
  git('init', '-q')
  git('add', '.')
  git('commit', '-qm', 'reviewed')
  write(`${name}/${name}`, 'edited\n')
  git('commit', '-qam', 'later')
  const saved = loadSavedPlan(`${name}.json`, captureIo(site.folder).io)
  const playbook = join(site.folder, `${name}.yml`)
  expect(await nameChangedPlaybookFiles(playbook, saved, 'HEAD~', 'HEAD')).toBe(`${name}/${name}`)
})

it('approval rules beside the base cannot be passed by in CI', () => {
  write('approvals.yml', 'approvals: {}\n')
  const { io } = captureIo(site.folder, { env: { CI: 'true' } })
  expect(() => findRequiredApprovals({ file: 'staging.json' }, 'envs/staging.yml', io)).toThrow(
    'has approval rules',
  )
  write('envs/escaped.yml', read('envs/staging.yml').replace(/^extends:/m, String.raw`"\x65xtends":`))
  expect(read('envs/escaped.yml')).not.toContain('extends')
  expect(() => findRequiredApprovals({ file: 'escaped.json' }, 'envs/escaped.yml', io)).toThrow(
    'has approval rules',
  )
})

it("the editors' schema for parts takes an environment, and refuses a misspelt key", async () => {
  const schema = JSON.parse((await site.type('runbook schema partial')).stdout) as object
  const isValid = new Ajv2020({ strictTypes: false }).compile(schema)
  const environment = parse(read('envs/staging.yml')) as object
  expect(isValid({ ...environment, ucp: { license: null } })).toBe(true)
  expect(isValid({ ...environment, storage: { ulr: 'x' } })).toBe(false)
})

it('a base without name and hosts stands for its environments', async () => {
  mkdirSync(join(site.folder, 'web'))
  write('web/base.yml', 'runbook: 1\nsteps: [{ name: greet, hosts: [a], file: { path: /a, content: a } }]\n')
  write('web/one.yml', 'extends: base.yml\nname: one\nhosts: { a: 192.0.2.1 }\n')
  write('web/two.yml', 'extends: base.yml\nname: two\nhosts: { a: 192.0.2.2 }\n')
  const type = async (command: string) => (await site.type(`runbook ${command}`)).stdout
  const valid = 'web/one.yml: no problems, 1 host\nweb/two.yml: no problems, 1 host\n'
  expect([await type('validate web'), await type('validate web/base.yml')]).toEqual([valid, valid])
  expect(await type('config web/base.yml --environments')).toBe('web/one.yml\nweb/two.yml\n')
  expect(await type('config ./web/two.yml --environments')).toBe('./web/two.yml\nweb/one.yml\n')
  expect((await site.type('runbook plan web/base.yml --offline')).text).toContain(
    'web/base.yml is only a base playbook; name one of its environments: web/one.yml, web/two.yml',
  )
  write('web/two.yml', 'extends: base.yml\nname: two\nhosts: { b: 192.0.2.2 }\n')
  expect(await type('validate web/base.yml')).toMatch(
    /web\/base.yml:2:.*1 error.* in web\/two.yml and its base/s,
  )
  write('web/two.yml', 'extends: base.yml\nname: [two\n')
  expect(await type('config web/one.yml --environments')).toBe('web/one.yml\nweb/two.yml\n')
})

it('a saved plan goes stale with its base, and a backup has a playbook that stands alone', async () => {
  const own =
    'extends: minimal.yml\nname: copy\nhosts: { m1: 192.0.2.1, d1: 192.0.2.2 }\nbackup: { to: { directory: sets }, images: { copy: true } }\naccept: [{ code: RB0523, reason: the tests read the archives }]\ndtr: { externalUrl: https://192.0.2.2 }\n'
  const copy = await operate('copy', own)
  onTestFinished(copy.close)
  const base = read('minimal.yml', copy)
  await copy.type('runbook plan copy.yml -o plan.json')
  write('minimal.yml', `${base}vars: { edited: true }\n`, copy)
  expect(await copy.type('runbook apply plan.json --yes')).toMatchObject({
    code: 13,
    text: expect.stringContaining('the playbook was changed since then') as string,
  })
  write('minimal.yml', base, copy)
  for (const command of ['apply plan.json', 'backup create copy.yml --backup first']) {
    const { code, text } = await copy.type(`runbook ${command} --yes`)
    expect(code, text).toBe(0)
  }
  const kept = execFileSync('tar', [
    '-xOf',
    join(copy.folder, 'sets/first/papers.tar'),
    'playbook.yml',
  ]).toString()
  expect(kept).toBe((await copy.type('runbook config copy.yml')).stdout)
  write('kept.yml', kept, copy)
  write('minimal.yml', '', copy)
  expect((await copy.type('runbook plan kept.yml --detailed-exitcode')).code).toBe(0)
})

it('update passes by a playbook of a folder whose hosts are not listed yet', async () => {
  mkdirSync(join(site.folder, 'cloud'))
  write('cloud/old.yml', read('minimal.yml'))
  write('cloud/new.yml', 'runbook: 1\nname: new\nhostsFrom: { file: hosts.json, outputs: [web] }\n')
  expect(await site.type('runbook update cloud --locked')).toMatchObject({
    code: 0,
    text: expect.stringContaining('cloud/new.yml is left out') as string,
  })
  expect((await site.type('runbook update cloud/new.yml')).code).not.toBe(0)
})
