import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { forgetSetValues } from '../../../src/adapters/terminal/setValues.ts'
import { stopService } from '../../../src/simulated/faults/damage.ts'
import { findSwarmOfHost } from '../../../src/simulated/state/docker.ts'
import { type Operated, operateInstalled, operateOnce, type Screen } from './operated.ts'

const SWARM = `runbook: 1
name: pipe
hosts:
  m1: { address: 198.51.100.11 }
  w1: { address: 198.51.100.31 }
docker: { version: '20.10', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1] }
`
const STACKS = `vars: { web: '1', api: '1' }
stacks:
  blog: { files: [blog.yml] }
  shop:
    files: [shop.yml]
    variables: { WEB: '\${{ vars.web }}', API: '\${{ vars.api }}' }
`
const SHOP = `version: '3.8'
services:
  api: { image: 'api:\${API}', secrets: [token], deploy: &pace { update_config: { delay: 1s } } }
  web: { image: 'web:\${WEB}', deploy: { <<: *pace, replicas: 3 } }
secrets: { token: { file: token } }
`
const DIGEST = `sha256:${'a'.repeat(64)}`

let site: Operated
const write = (name: string, text: string): void =>
  writeFileSync(join(site.folder, name), text, { mode: 0o600 })
const edit = (name: string, from: string, to: string): void =>
  write(name, readFileSync(join(site.folder, name), 'utf8').replace(from, to))
const getStack = (name = 'shop') => findSwarmOfHost(site.simulation, 'm1')?.swarm.stacks?.[name]
const getSpec = (service: string) => getStack()?.services[`shop_${service}`]?.spec
const listImages = (): string =>
  Object.values(getStack()?.services ?? {})
    .map(({ spec }) => spec.TaskTemplate.ContainerSpec.Image)
    .join(' ')

/** Types a command as a process of its own would, which remembers no `--set`. */
function type(command: string): Promise<Screen> {
  forgetSetValues()
  return site.type(`runbook ${command}`)
}

async function succeed(command: string): Promise<string> {
  const { code, text } = await type(command)
  expect(code, text).toBe(0)
  return text
}

const apply = (flags = '') => succeed(`apply pipe.yml --yes ${flags}`.trim())

async function deployStacks(): Promise<Operated> {
  site = await operateInstalled('pipe', SWARM)
  site.simulation.shared['images'] = { 'web:bad': 'crashing' }
  write('pipe.yml', SWARM + STACKS)
  write('blog.yml', "version: '3.8'\nservices: { web: { image: 'blog:1' } }\n")
  write('shop.yml', SHOP)
  write('token', 'first-Token')
  await apply()
  return site
}

beforeEach(async () => {
  site = await operateOnce('stacks of a pipeline', deployStacks)
})
afterEach(() => site.close())

it('--only deploys one stack, without a word to the workers', async () => {
  edit('blog.yml', 'blog:1', 'blog:2')
  Reflect.deleteProperty(site.simulation.hosts, 'w1')
  await apply('--only shop --set web=2')
  expect(listImages()).toBe('api:1 web:2')
  expect(JSON.stringify(getStack('blog')?.services)).not.toContain('blog:2')
})

it('--only deploys one service, without the secrets of the others', async () => {
  rmSync(join(site.folder, 'token'))
  await apply('--only shop_web --set web=2 --set api=2')
  expect(listImages()).toBe('api:1 web:2')
  expect(getSpec('web')?.UpdateConfig?.Delay).toBe(1e9)
  expect((await type('apply pipe.yml --yes --only shop_wbe')).text).toContain("did you mean 'shop_web'?")
})

it("a released value stays until the playbook's own value changes, also after a release of another service", async () => {
  await apply('--only shop_web --set web=2')
  await apply('--only shop_api --set api=3')
  expect(await succeed('plan pipe.yml')).toContain('no changes')
  edit('shop.yml', 'replicas: 3', 'replicas: 4')
  await apply()
  expect(listImages()).toBe('api:3 web:2')
  edit('pipe.yml', "web: '1'", "web: '4'")
  expect((await type('status pipe.yml')).text).toContain('A playbook edit is waiting: stacks.shop.')
  await apply()
  expect(listImages()).toBe('api:3 web:4')
  edit('pipe.yml', "web: '4'", "web: '1'")
  await apply()
  expect(listImages()).toBe('api:3 web:1')
})

it("the values of a return stay until the playbook's own value changes", async () => {
  edit('pipe.yml', "web: '1'", "web: '2'")
  await apply()
  await succeed('rollback --stack shop -f pipe.yml --yes')
  await apply('--set api=2')
  await apply()
  expect(listImages()).toBe('api:2 web:1')
  edit('pipe.yml', "web: '2'", "web: '3'")
  await apply()
  expect(listImages()).toBe('api:2 web:3')
})

it("a release without the playbook's value is kept if the history has that value, and otherwise apply shows both", async () => {
  await apply('--set web=2')
  for (const record of Object.values(getStack()?.records ?? {}))
    Object.assign(record, { text: record.text.replace(/,"overridden":\{.*?\}/, '') })
  expect(await succeed('plan pipe.yml')).toContain('no changes')
  edit('pipe.yml', "web: '1'", "web: '3'")
  const { code, text } = await type('apply pipe.yml --yes')
  expect([code, listImages()]).toEqual([exits.refused, 'api:1 web:2'])
  expect(text).toMatch(/RB1329.*has WEB=2 .*the playbook has 3.*--set web=2/)
  await succeed('status pipe.yml')
  await apply('--set web=3')
  expect(await succeed('plan pipe.yml')).toContain('no changes')
})

it('a kept variable has the value of the last release that has not failed', async () => {
  write('pipe.yml', `${SWARM}${STACKS}    keep: { variables: [WEB] }\n`)
  await apply('--set web=2')
  expect(await succeed('plan pipe.yml')).toContain('no changes')
  expect((await type('apply pipe.yml --yes --set web=bad')).code).toBe(exits.failed)
  await apply('--set api=2')
  expect(listImages()).toBe('api:2 web:2')
  edit('pipe.yml', "web: '1'", "web: '5'")
  expect(await succeed('plan pipe.yml')).toContain('no changes')
  await apply('--set web=1')
  expect(listImages()).toBe('api:2 web:1')
})

it('replicas that are left to an autoscaler outlast a release and its return', async () => {
  write('pipe.yml', `${SWARM}${STACKS}    keep: { replicas: [web] }\n`)
  Object.assign(getSpec('web')?.Mode ?? {}, { Replicated: { Replicas: 7 } })
  expect(await succeed('plan pipe.yml')).toContain('no changes')
  await apply('--set web=2')
  expect([listImages(), getSpec('web')?.Mode]).toEqual(['api:1 web:2', { Replicated: { Replicas: 7 } }])
  await succeed('rollback --stack shop -f pipe.yml --yes')
  expect([listImages(), getSpec('web')?.Mode]).toEqual(['api:1 web:1', { Replicated: { Replicas: 7 } }])
})

it('a service is scaled while the registry is down, but gets no new tasks of a tag that nobody could look up', async () => {
  site.simulation.shared['images'] = { 'web:1': DIGEST }
  await apply()
  site.simulation.shared['images'] = { 'web:1': 'missing' }
  edit('shop.yml', 'replicas: 3', 'replicas: 5')
  await apply()
  expect([listImages(), getSpec('web')?.Mode]).toEqual([
    `api:1 web:1@${DIGEST}`,
    { Replicated: { Replicas: 5 } },
  ])
  edit('shop.yml', "image: 'web:", "user: www, image: 'web:")
  expect((await type('apply pipe.yml --yes')).code).toBe(exits.failed)
})

it("status advises no rollback of another playbook's run", async () => {
  await type('apply pipe.yml --yes --set web=bad')
  write('other.yml', SWARM.replace('pipe', 'other') + STACKS)
  expect((await type('status pipe.yml')).next.join()).toMatch(/rollback \d/)
  expect((await type('status other.yml')).next.join()).not.toMatch(/rollback \d/)
})

it('history tells who released what, and how it ended', async () => {
  await type('apply pipe.yml --yes --set web=bad')
  await apply('--set web=2')
  await succeed('rollback --yes')
  expect(await succeed('history pipe.yml --stack shop')).toMatch(
    /^shop release 1: done, \d{4}-\S+Z by \S+@\S+, run \S+ api: api:1 web: web:1 .*release 2: failed.* WEB=bad \(--set\).*non-zero exit.*release 3: undone/,
  )
})

it('a checkout without runs and secrets returns to a release, with the secret and the services that it had', async () => {
  write('token', 'second-Token')
  await apply('--set web=2')
  edit('shop.yml', 'services:\n', 'services:\n  extra: { image: extra }\n')
  await apply('--set web=3')
  for (const name of ['token', '.runbook']) rmSync(join(site.folder, name), { recursive: true })
  const command = 'rollback --stack shop --to 1 -f pipe.yml'
  expect(await succeed(`${command} --dry-run`)).toMatch(
    /Return stack shop to release 1.*web:3 → web:1.*extra: is removed/,
  )
  await succeed(`${command} --yes`)
  expect(listImages()).toBe('api:1 web:1')
  expect(getSpec('api')?.TaskTemplate.ContainerSpec.Secrets?.[0]?.SecretName).toBe('shop_token_v1')
  expect(await succeed(`${command} --dry-run`)).toContain('no changes')
})

it('a return is refused to a release that failed, or whose secret was pruned', async () => {
  await type('apply pipe.yml --yes --set web=bad')
  write('token', 'second-Token')
  await apply('--prune')
  await apply('--prune')
  for (const [release, why] of [
    [1, 'the swarm no longer has secret shop_token_v1'],
    [2, 'that release never started successfully'],
    [9, 'the swarm keeps no such release'],
  ] as const) {
    const { code, text } = await type(`rollback --stack shop --to ${release} -f pipe.yml --yes`)
    expect([code, text]).toEqual([exits.refused, expect.stringContaining(why)])
  }
})

it('ten releases are kept, with their secrets', async () => {
  for (let release = 2; release <= 12; release++) {
    write('token', `Token-of-${release}`)
    await apply('--only shop')
  }
  expect((await succeed('history pipe.yml --stack shop')).match(/release \d+/g)).toHaveLength(10)
  expect(Object.keys(getStack()?.objects ?? {}).filter(name => name.includes('token'))).toHaveLength(10)
  await succeed('rollback --stack shop --to 3 -f pipe.yml --yes')
})

it('the plan of a release that has failed before says how many healthy tasks it may cost', async () => {
  await type('apply pipe.yml --yes --set web=bad')
  await succeed('rollback --yes')
  const text = await succeed('plan pipe.yml --set web=bad')
  expect(text).toContain('healthy tasks drop by 1 meanwhile, and by 2 or more if the new tasks fail')
  expect(text).toMatch(
    /release 2 of stack shop had the same specs, and failed.*web drops from 3 healthy tasks to 2 or 1/,
  )
})

it('the plan lists the wait that a resume may run in place of the deployment', async () => {
  expect(await succeed('plan pipe.yml --set web=2')).toContain('Wait for stack shop to finish deploying')
})

it("status does not advise taking back a pipeline's tag, whatever else differs", async () => {
  await apply('--only shop_web --set web=2')
  const quiet = await type('status pipe.yml')
  expect([quiet.code, quiet.next, quiet.text]).toEqual([0, [], expect.stringContaining('web 2')])
  edit('blog.yml', 'blog:1', 'blog:2')
  const edited = await type('status pipe.yml')
  expect([edited.next, edited.text]).toEqual([
    [],
    expect.stringContaining('A playbook edit is waiting: stacks.blog.'),
  ])
  await type('apply pipe.yml --yes --only shop_web --set web=bad')
  expect((await type('status pipe.yml')).next).toEqual([expect.stringMatching(/^runbook rollback /)])
})

it.each(['w1', 'm1'])(
  'the advice for a stopped engine on %s starts it, and keeps the release',
  async host => {
    await apply('--only shop_web --set web=2')
    stopService(site.simulation, host, 'docker')
    const advice = (await type('status pipe.yml')).next.at(-1) ?? ''
    await succeed(`${advice.replaceAll(/^runbook | --dry-run/g, '')} --yes`)
    expect(await succeed('status pipe.yml')).toContain('web 2')
  },
)

it("status needs none of the applications' secrets, and sees a new content if it has them", async () => {
  const keys =
    'secretVariables: { KEY: file:key }\n    logins: { docker.io: { username: ci, password: file:key } }'
  write('pipe.yml', `${SWARM}${STACKS}    ${keys}\n`)
  write('key', 'a-Key-value')
  edit('shop.yml', 'secrets: [token]', "secrets: [token], environment: ['URL=db://${KEY}@db']")
  await apply()
  write('token', 'second-Token')
  expect((await type('status pipe.yml')).next).toEqual(['runbook plan pipe.yml'])
  for (const name of ['token', 'key']) rmSync(join(site.folder, name))
  const { code, text, next } = await type('status pipe.yml --verbose')
  expect([code, next], text).toEqual([0, []])
  expect(text).toContain('the secrets of stack shop could not be read')
})
