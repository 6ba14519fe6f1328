import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { mapValues } from '../../../src/plan/collections.ts'
import { loadPlaybook, readPlaybook } from '../../../src/playbook/read.ts'
import { copyPlaybook } from '../../../src/workflow/sandbox/create.ts'
import { listPlaybookFiles } from '../../../src/workflow/observe/playbookFiles.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const readRecorded = (name: string): string =>
  readFileSync(join(import.meta.dirname, '../../support/fixtures/hostsFrom', name), 'utf8')
const [TOFU, ANSIBLE] = [readRecorded('tofu.json'), readRecorded('ansible.json')]
const SECRET = 'made-up-secret'

const toPlaybook = (names: string, more = ''): string =>
  `runbook: 1\nname: shop\nhostsFrom: { file: hosts.json, ${names} }\ndocker: { version: '19.03' }\n${more}`

function load(content: string | Uint8Array, names: string, more?: string) {
  const read = (name: string) => (name === 'hosts.json' ? Buffer.from(content) : ('missing' as const))
  const { topology, digest, diagnostics, findings } = readPlaybook(toPlaybook(names, more), 'site.yml', read)
  expect(JSON.stringify([topology, diagnostics, findings])).not.toContain(SECRET)
  return {
    topology,
    digest,
    output: diagnostics.map(({ code, line, message }) => `${line} ${code} ${message}`),
  }
}

const toOutputs = (outputs: { readonly [name: string]: unknown }): string =>
  JSON.stringify(Object.fromEntries(Object.entries(outputs).map(([name, value]) => [name, { value }])))

describe('the output of OpenTofu', () => {
  it('gives hosts and roles, and fills the lists of members', () => {
    const swarm =
      'ssh: { user: deploy }\nswarm: { managers: [managers], workers: [w9, workers] }\nhosts: { w9: 198.51.100.39 }'
    const { topology, output } = load(TOFU, 'outputs: [managers, workers, hidden]', swarm)
    expect(output).toEqual([])
    expect(topology?.swarm).toMatchObject({ managers: ['m1', 'm2', 'm3'], workers: ['w9', 'w1', 'w2'] })
    expect(topology?.hosts).toMatchObject({
      m2: { address: '198.51.100.12', site: 'b', user: 'deploy', roles: ['manager', 'managers'] },
      w1: { address: '198.51.100.31', port: 22 },
      h_1: { address: '10.0.0.5', port: 2222, user: 'ops', jump: 'm1', roles: ['hidden'] },
    })
  })

  it.each([
    ['workers', 443],
    ['{ host: workers, httpsPort: 8443 }', 8443],
  ])("fills DTR's replicas from %s", (replica, httpsPort) => {
    const { topology } = load(
      TOFU,
      'outputs: [managers, workers]',
      `ucp: { version: 3.2.6, managers: [managers], adminPassword: env:A }
dtr: { version: 2.7.6, externalUrl: https://dtr.example.com, replicas: [${replica}] }`,
    )
    expect(topology?.dtr?.replicas).toMatchObject([
      { host: 'w1', httpsPort },
      { host: 'w2', httpsPort },
    ])
  })

  it('is suggested for a misspelt member', () => {
    const playbook = toPlaybook('outputs: [workers]', 'swarm: { managers: [wrokers] }')
    const { diagnostics } = readPlaybook(playbook, 'site.yml', () => Buffer.from(TOFU))
    expect(diagnostics[0]?.help).toContain("did you mean 'workers'?")
  })

  it('is read as PowerShell writes it', () => {
    expect(load(Buffer.from(`\uFEFF${TOFU}`, 'utf16le'), 'outputs: [workers]').output).toEqual([])
  })

  it('changes the digest with an address, and not with a sensitive value or the order of hosts', () => {
    const digestOf = (text: string) =>
      load(text, 'outputs: [workers]', 'swarm: { managers: [workers] }').digest
    expect(digestOf(TOFU.replace('100.32', '100.33'))).not.toBe(digestOf(TOFU))
    expect(digestOf(TOFU.replaceAll(SECRET, 'other'))).toBe(digestOf(TOFU))
    expect(digestOf(toOutputs({ workers: { w2: '198.51.100.32', w1: '198.51.100.31' } }))).toBe(
      digestOf(TOFU),
    )
  })

  it.each([
    ['secret_hosts', "'secret_hosts' is marked as sensitive"],
    ['none', "'none' has no host"],
    ['constructor', "'constructor' is missing"],
  ])('refuses the output %s', (name, message) => {
    expect(load(TOFU, `outputs: [${name}]`).output).toEqual([`3 RB0133 in 'hosts.json', ${message}`])
  })

  it.each([
    'productiondatabase01',
    'ProductionDatabase01.Example.com',
    'i-0a1b2c3d4e5f67890',
    '2001:db8:85a3:8d3:1319:8a2e:370:7348',
    'a0a1b2c3d4e5f0a1b2c3d4e5f0a1b2c3-123456.us-east-1.elb.amazonaws.com',
  ])('takes %s for an address', address => {
    expect(load(toOutputs({ a: { w1: address } }), 'outputs: [a]').output).toEqual([])
  })

  it.each([
    'SWMTKN-1-made-up',
    'x.m4deUp7Tok3nM4deUp9x',
    '0a1b2c3d4e5f0a1b2c3d4e5f0a1b2c3d',
    '0a1b2c3d-4e5f-4a1b-8c3d-4e5f0a1b2c3d',
  ])('only warns of %s, which can be a host name', address => {
    const { topology, output } = load(toOutputs({ a: { w1: address } }), 'outputs: [a]')
    expect(topology?.hosts['w1']?.address).toBe(address)
    expect(output).toEqual(["3 RB0135 in 'hosts.json', the address of w1 looks like a token or a password"])
  })

  const BY_ADDRESS = { 'ip-10-0-1-11': '10.0.1.11', 'ip-10-0-1-12': '10.0.1.12' }
  it.each([
    ['10.0.1.11', '', { 'ip-10-0-1-11': '10.0.1.11' }],
    ['10.0.1.11\n10.0.1.12\n', '', BY_ADDRESS],
    [['10.0.1.12', '10.0.1.11'], '', BY_ADDRESS],
    [
      ['db.example.com', '2001:DB8::1'],
      '',
      { 'db.example.com': 'db.example.com', 'ip-2001-db8--1': '2001:DB8::1' },
    ],
    [{ vm0: [['127.0.0.1'], ['10.0.1.11', 'fe80::1']] }, '', { vm0: '10.0.1.11' }],
    [{ m0: { public_ip: '10.0.1.11', password: SECRET } }, ', address: public_ip', { m0: '10.0.1.11' }],
    [
      [
        { ip: '10.0.1.11', id: 7 },
        { ip: '10.0.1.12', id: 8 },
      ],
      ', address: ip',
      BY_ADDRESS,
    ],
  ])('reads the shape %j', (value, more, addresses) => {
    const { topology, output } = load(toOutputs({ a: value }), `outputs: [a]${more}`)
    expect(output).toEqual([])
    expect(mapValues(topology?.hosts ?? {}, host => host.address)).toEqual(addresses)
  })

  it('knows a host of a list by its address, and not by its place', () => {
    const digestOf = (a: readonly string[]) =>
      load(toOutputs({ a }), 'outputs: [a]', 'swarm: { managers: [a] }').digest
    expect(digestOf(['10.0.1.12', '10.0.1.11', '10.0.1.13'])).toBe(
      digestOf(['10.0.1.11', '10.0.1.13', '10.0.1.12']) ?? 'valid',
    )
  })

  it.each([
    [
      toOutputs({ a: { m0: { id: 'x', lan: '10.0.1.11', wan: '198.51.100.11' } } }),
      "write 'address: lan' or 'address: wan'",
    ],
    [toOutputs({ a: 'kind: Cluster' }), 'output "a_hosts" { value = { for h in'],
    [`Warning: no lock file\n${toOutputs({ a: '10.0.1.11' })}`, 'write only the standard output'],
    [`${TOFU}\nWarning: no lock file`, 'write only the standard output'],
    ['too big', "keep only what 'hostsFrom' names"],
  ])('gives the way out of a file that it cannot read (%#)', (text, help) => {
    const read = () => (text === 'too big' ? text : Buffer.from(text))
    expect(readPlaybook(toPlaybook('outputs: [a]'), 'site.yml', read).diagnostics[0]?.help).toContain(help)
  })

  it.each([
    [{ w1: null }, "'a.w1.address' is missing"],
    [{ w1: '' }, "'a.w1.address' is empty"],
    [{ w1: '-oProxyCommand=x' }, "'a.w1.address' is not valid"],
    [{ w1: `postgres://shop:${SECRET}@db/shop` }, "'a.w1.address' is not valid"],
    [{ w1: { address: 'w1', port: SECRET } }, "'a.w1.port' is not valid"],
    [{ w1: 'ghp_MADEUPMADEUPMADEUP' }, "'a.w1.address' looks like a token or a password"],
    [{ w1: `SWMTKN-1-${'madeup'.repeat(12)}` }, "'a.w1.address' looks like a token or a password"],
    [{ w1: { address: { v4: '198.51.100.1' } } }, "'a.w1.address' cannot be a list or a map"],
    [{ w1: ['198.51.100.1', '10.0.0.1'] }, "'a.w1' has 2 addresses, but must have exactly one"],
    [SECRET, "'a' is neither a map of hosts, nor IP addresses or DNS names"],
    [['198.51.100.1', SECRET], "'a' is neither a map of hosts, nor IP addresses or DNS names"],
    [['198.51.100.1', null], "'a.1.address' is missing"],
    ['', "'a' has no host"],
    [{ w1: { address: 'w1', port: 0 } }, "'a.w1.port' is not valid"],
    [{ w1: { address: 'w1', password: SECRET } }, "'a.w1.password' is an unknown key"],
    [{ 'w 1': 'w1' }, "'a.w 1' is not a valid name for a host"],
  ])('names the key of the wrong host %j', (hosts, message) => {
    expect(load(toOutputs({ a: hosts }), 'outputs: [a]').output).toEqual([
      `3 RB0133 in 'hosts.json', ${message}`,
    ])
  })

  it.each([
    [{ a: { w1: 'x' }, b: { w1: 'y' } }, "'b.w1' differs from 'w1' in another output"],
    [{ a: { w1: 'x' }, b: { a: 'y' } }, "'a' is also the name of a host"],
  ])('refuses two meanings of a name in %j', (outputs, message) => {
    expect(load(toOutputs(outputs), 'outputs: [a, b]').output).toEqual([
      `3 RB0246 in 'hosts.json', ${message}`,
    ])
  })

  it("adds the keys of an entry without an address to the file's host", () => {
    const more = 'hosts: { w1: { roles: extra, vars: { weight: 2 } } }'
    const { topology, output } = load(toOutputs({ a: { w1: 'x' } }), 'outputs: [a]', more)
    expect(output).toEqual([])
    expect(topology).toMatchObject({
      hosts: { w1: { address: 'x', roles: ['a', 'extra'] } },
      hostVars: { w1: { weight: 2 } },
    })
    expect(load(toOutputs({ a: { w2: 'x' } }), 'outputs: [a]', more).output).toEqual([
      "5 RB0123 'hosts.w1' has no 'address'",
    ])
  })

  it.each(['all:\n  hosts:\n    w1: { ansible_host: x }\n', '[a]\nw1\n'])(
    'recognizes the inventory %j',
    text => {
      expect(load(text, 'groups: [a]').output).toEqual([expect.stringContaining('inventory in YAML or INI')])
    },
  )

  it('accepts a host in two outputs, and an output that is named after its only host', () => {
    const { topology } = load(toOutputs({ a: { gate: 'x' }, gate: { gate: 'x' } }), 'outputs: [a, gate]')
    expect(topology?.hosts['gate']?.roles).toEqual(['a', 'gate'])
  })
})

describe('the list of ansible-inventory', () => {
  it('gives the hosts of groups and their children, also of a group named like a built-in role', () => {
    const { topology, output } = load(
      ANSIBLE,
      'groups: [manager, workers]',
      'swarm: { managers: [manager], workers: [workers] }',
    )
    expect(output).toEqual([])
    expect(topology?.hosts).toMatchObject({
      m1: { address: '198.51.100.11', user: 'deploy', port: 22, site: '{{ a }}', roles: ['manager'] },
      w1: { address: '10.0.0.5', user: 'ops', port: 2222, jump: 'm1', roles: ['worker', 'workers'] },
      'w2.example.com': { address: 'w2.example.com', user: 'deploy', port: 2222 },
    })
    expect(Object.keys(topology?.hosts ?? {})).toHaveLength(3)
  })

  it.each([
    ['computed', "'_meta.hostvars.c1.ansible_user' is a template or is encrypted"],
    ['encrypted', "'_meta.hostvars.e1.ansible_user' is a template or is encrypted"],
    ['local', "'_meta.hostvars.localhost.ansible_connection' is not ssh"],
    ['none', "'none' has no host"],
  ])('refuses the group %s', (name, message) => {
    expect(load(ANSIBLE, `groups: [${name}]`).output).toEqual([`3 RB0133 in 'hosts.json', ${message}`])
  })

  it('gives the hosts of grandchildren, also if the groups form a circle', () => {
    const groups = { a: { children: ['b'] }, b: { children: ['c'] }, c: { hosts: ['w1'], children: ['a'] } }
    const { topology } = load(JSON.stringify({ _meta: { hostvars: {} }, ...groups }), 'groups: [a]')
    expect(Object.keys(topology?.hosts ?? {})).toEqual(['w1'])
  })

  it('refuses the form of --export, in which hosts lack the variables of their groups', () => {
    const exported = { _meta: { hostvars: {} }, a: { hosts: ['w1'], vars: { ansible_user: 'ops' } } }
    expect(load(JSON.stringify(exported), 'groups: [a]').output).toEqual([expect.stringContaining('RB0132')])
  })
})

describe.each([
  ['outputs: [managers, hidden]', TOFU],
  ['outputs: [addresses]', TOFU],
  ['outputs: [a], address: ip', toOutputs({ a: [{ ip: '10.0.1.11', password: SECRET }] })],
  ['groups: [manager, workers]', ANSIBLE],
])('a file with %s', (names, text) => {
  it('is refused wherever it is cut off', () => {
    const cuts = Array.from({ length: Math.floor(text.length / 20) }, (_, i) => text.slice(0, i * 20))
    for (const content of ['{}\n', 'null', '[]', ...cuts])
      expect(load(content, names).output).toEqual([
        expect.stringMatching(/^3 RB0132 file 'hosts.json' is (empty|cut off)/),
      ])
  })

  it('has the line of a trailing comma named', () => {
    for (const content of ['{\n"a": 1,\n}', '{\n\n"a": [1,]\n}'])
      expect(load(content, names).output).toEqual([expect.stringContaining('is not valid JSON at line 3')])
  })

  it('is not called cut off if other text stands before it, and that text is not quoted', () => {
    for (const content of [`${SECRET}${text}`, `[WARNING]: ${SECRET}\n${text}`]) {
      const { output } = load(content, names)
      expect(output).toEqual([
        expect.stringMatching(/^3 RB0132 file 'hosts.json' has other text before its JSON/),
      ])
      expect(output.join()).not.toContain(SECRET)
    }
  })

  it('is one of the files of a review, and reaches a sandbox without its secrets', async () => {
    const folder = createTempFolder(onTestFinished)
    const [path, sandbox] = [join(folder, 'site.yml'), join(folder, 'sandbox')]
    writeFileSync(path, toPlaybook(names))
    writeFileSync(join(folder, 'hosts.json'), text)
    expect(await listPlaybookFiles(path)).toEqual(['site.yml', 'hosts.json'])
    const copy = join(sandbox, await copyPlaybook(path, sandbox))
    expect(loadPlaybook(copy).digest).toBe(loadPlaybook(path).digest ?? 'valid')
    for (const name of readdirSync(sandbox))
      expect(readFileSync(join(sandbox, name), 'utf8')).not.toContain(SECRET)
  })
})

it.each([
  ['outputs: [workers], groups: [workers]', 'RB0123'],
  ['groups: [workers], address: ip', 'RB0123'],
  ['output: workers', 'RB0122'],
  ['outputs: workers', 'RB0121'],
])('reports only the mistake in the section with %s', (names, code) => {
  expect(load(TOFU, names).output).toEqual([expect.stringContaining(`3 ${code}`)])
})
