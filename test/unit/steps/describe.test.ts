import { beforeAll, expect, it } from 'vitest'
import { factKey } from '../../../src/plan/fact.ts'
import type { ActionSpec } from '../../../src/playbook/steps.ts'
import { describeGoal } from '../../../src/procedures/customSteps/describe.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { made, seen } from './toy.ts'

beforeAll(loadStepTools)

const packages = [
  { name: 'nginx', from: '1.22', to: '1.23', security: false },
  { name: 'libx', from: null, to: '2', security: false },
]
const facts = new Map([...seen, [factKey({ fact: 'step.upgrades', host: 'm1' }), { packages }]])

it.each<[ActionSpec, readonly string[]]>([
  [
    { kind: 'package', names: [], state: 'present', upgrade: 'all' },
    ['package nginx: 1.22 -> 1.23', 'package libx: new, 2'],
  ],
  [
    { kind: 'firewall', ports: [80, 443], from: '192.0.2.1', state: 'open', enable: false },
    ['firewall 80/tcp, 443/tcp: allowed from 192.0.2.1'],
  ],
  [{ kind: 'firewall', ports: [80], state: 'absent', enable: false }, ['firewall 80/tcp: no longer allowed']],
  [{ kind: 'replace', path: '/a', match: '^x', with: 'y' }, ["/a: replaces /^x/ with 'y'"]],
  [
    { kind: 'line', path: '/a', match: '^x', state: 'absent', create: false, mode: '0600' },
    ['/a: removes lines /^x/', 'permissions /a: mode 0600'],
  ],
  [
    { kind: 'permissions', path: '/srv/a', owner: 'app', recursive: true, create: false },
    ['permissions /srv/a: owner app, also for everything below'],
  ],
])('a plan describes $kind in plain words', (spec, lines) => {
  expect(describeGoal(made(spec, {}, facts), facts, new Set())).toEqual(lines)
})
