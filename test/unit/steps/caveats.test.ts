import { beforeAll, describe, expect, it } from 'vitest'
import { collectFindings } from '../../../src/compile/compile.ts'
import { objectOrEmpty } from '../../../src/os/text.ts'
import { type Facts, factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { ActionSpec } from '../../../src/playbook/steps.ts'
import { remainingRulesFact } from '../../../src/steps/kinds/remainingRules.ts'
import { mountedFact } from '../../../src/steps/kinds/replacedFiles.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { seeReal } from './real.ts'
import { products, createSetup, step, topologyOf } from './toy.ts'

beforeAll(loadStepTools)

/** Lists the findings for a simulated host that gives these answers, by the name of the fact. */
async function forecast(actions: readonly ActionSpec[], answers: Record<string, Json>): Promise<string> {
  const topology = topologyOf(actions.map((action, i) => step(action, { name: `Step ${i}` })))
  const { facts } = await createSetup(topology).plan()
  const changed: Facts = new Map(
    [...facts].map(([key, value]) => {
      const name = key.slice(0, key.indexOf('@'))
      return [key, name in answers ? (answers[name] ?? null) : value]
    }),
  )
  for (const fact of Object.keys(answers))
    expect([...facts.keys()].join()).toContain(factKey({ fact, host: 'm1' }))
  return collectFindings(topology, products, changed)
    .map(({ severity, code, message, help }) => `${severity} ${code} ${message}; ${help ?? ''}`)
    .join('\n')
}

const install = (name: string): ActionSpec => ({ kind: 'package', names: [name], state: 'present' })
const file = { kind: 'file', state: 'file', path: '/etc/app.env', content: 'new' } as const
const line = { kind: 'line', path: '/etc/app.env', line: 'a=1', state: 'present', create: false } as const

describe('a step whose subject is missing', () => {
  const permissions = {
    kind: 'permissions',
    path: '/etc/app.env',
    mode: '0600',
    recursive: false,
    create: false,
  } as const
  const service = { kind: 'service', name: 'app', state: 'running', enabled: true } as const
  it.each<[ActionSpec, string, string]>([
    [line, 'step.line', '/etc/app.env does not exist'],
    [permissions, 'step.permissions', '/etc/app.env does not exist'],
    [service, 'os.service', 'the unit app does not exist'],
  ])('is named, unless an earlier step may bring it: %j', async (action, fact, text) => {
    expect(await forecast([{ ...file, path: '/etc/other' }, action], { [fact]: null })).toContain(text)
    expect(await forecast([action, install('tools')], { [fact]: null })).toContain(text)
    expect(await forecast([install('tools'), action], { [fact]: null })).toBe('')
  })

  it('is no trouble if an earlier step writes it', async () => {
    expect(await forecast([file, permissions], {})).not.toContain('RB1270')
    expect(await forecast([{ ...file, path: '/etc/systemd/system/app.service' }, service], {})).toBe('')
  })
})

describe('a file that is replaced', () => {
  const old = (mode: string) => ({
    'step.same': { kind: 'file', mode, same: false, private: mode.endsWith('0') },
  })
  it('is closed to other users by a secret with a warning', async () => {
    const withSecret = { ...file, content: '${{ secret("env:TOKEN") }}' }
    expect(await forecast([withSecret], old('0644'))).toContain(
      'its mode changes from 0644 to owner-only access',
    )
    expect(await forecast([withSecret], old('0640'))).toBe('')
    expect(await forecast([{ ...withSecret, mode: '0644' }], old('0644'))).toBe('')
  })

  it.each([file, line])('stays the old one in a container: %j', async action => {
    expect(await forecast([action], { 'step.mounted': { paths: ['/etc/app.env'] } })).toContain('RB1272')
    expect(await forecast([action], { 'step.mounted': { paths: ['/etc'] } })).toBe('')
  })

  it("is looked for in this machine's mount tables", () => {
    expect(seeReal(mountedFact)).toEqual({ paths: expect.any(Array) as unknown })
  })
})

it.each([
  ['missing', 'not installed'],
  ['stopped', 'not running'],
])('a job never runs where cron is %s', async (state, text) => {
  const job = {
    kind: 'cron',
    name: 'a',
    schedule: '@daily',
    command: 'true',
    user: 'root',
    state: 'present',
  } as const
  expect(await forecast([job], { 'step.cron': state })).toContain(`error RB1273 cron is ${text}`)
  expect(await forecast([job, install('cronie')], { 'step.cron': state })).toBe('')
})

it.each([
  [{ pam: false }, 'UsePAM no'],
  [{ allowUsers: ['root'] }, 'AllowUsers'],
  [{ allowGroups: ['wheel'] }, 'AllowGroups'],
  [{ allowUsers: ['a*'], allowGroups: ['ssh'] }, /^$/],
])('a new user with a key meets the rules of sshd: %j', async (rules, text) => {
  const keys = { authorizedKeys: ['ssh-ed25519 AAAAC3 ann'], groups: ['ssh'] }
  const user = { kind: 'user', name: 'ann', state: 'present', system: false, ...keys } as const
  const login = { pam: true, locked: [], allowUsers: [], allowGroups: [], ...rules }
  expect(await forecast([user], { 'step.login': login })).toMatch(text)
})

describe('an upgrade', () => {
  const upgrade = { kind: 'package', names: [], state: 'present', upgrade: 'security' } as const
  const fix = (name: string) => ({ name, from: '1', to: '2', security: true })
  it.each<[Json, string]>([
    [
      { packages: [fix('containerd.io')] },
      "warning RB1275 'upgrade' leaves out containerd.io 2 (a security fix)",
    ],
    [
      { packages: [], withheld: ['openssl'] },
      'warning RB1275 the security fixes for openssl will not be installed',
    ],
    [{ packages: [fix('libzypp')], partial: true }, 'warning RB1275 zypper upgrades itself first'],
    [{ packages: [fix('libssl3')], restarts: true }, 'note RB1276 needrestart will restart'],
    [{ error: 'E: Failed to fetch x' }, 'the source that fails on m1: E: Failed to fetch x'],
  ])('says what it does not do, or does besides: %j', async (answer, text) => {
    expect(await forecast([upgrade], { 'step.upgrades': answer })).toContain(text)
  })

  it('leaves the engine to a step that names it', async () => {
    const engine = { kind: 'package', names: ['containerd.io'], state: 'latest' } as const
    const answers = { 'step.upgrades': { packages: [fix('containerd.io')] } }
    expect(await forecast([upgrade, engine], answers)).toBe('')
  })
})

describe("a firewall rule with 'from'", () => {
  const rule = {
    kind: 'firewall',
    ports: [5432],
    from: '192.0.2.0/24',
    state: 'open',
    enable: false,
  } as const
  const active = { 'step.firewall': { backend: 'ufw', active: true, rule: true, open: true } }
  const publishing = (port: string) => {
    const stdout = `ufw yes yes\npublished=${port}\n`
    return {
      ...active,
      'step.remaining': remainingRulesFact.parse({ code: 0, stdout, stderr: '' }, {}) ?? null,
    }
  }

  it('is refused without an active firewall, unless a step switches one on', async () => {
    const { from: _, ...forAll } = rule
    expect(await forecast([forAll, rule], {})).toContain('error RB1602')
    expect(await forecast([forAll], {})).not.toContain('error')
    expect(await forecast([rule], active)).not.toContain('error')
    expect(await forecast([rule, { ...forAll, ports: [22], enable: true }], {})).not.toContain('RB1602')
  })

  it('is refused for a port that Docker publishes, also once the rule is there', async () => {
    expect(await forecast([rule], publishing('5432/tcp'))).toContain('error RB1603')
    expect(await forecast([rule], publishing('5000-6000/tcp'))).toContain('error RB1603')
    expect(await forecast([rule], publishing('5432/udp'))).not.toContain('error')
  })
})

it('a package source for dnf needs a key, or must say that it is unsigned', async () => {
  const source = { kind: 'packageSource', name: 'a', url: 'https://example.com/a', state: 'present' } as const
  const { facts } = await createSetup(topologyOf([step(file)])).plan()
  const machine = { ...objectOrEmpty(facts.get('os.machine@m1')), distribution: 'rocky' }
  expect(await forecast([source], { 'os.machine': machine })).toContain('error RB1604')
  for (const keys of [{ unsigned: true }, { signedBy: '/etc/key' }])
    expect(await forecast([{ ...source, ...keys }], { 'os.machine': machine })).not.toContain('RB1604')
})
