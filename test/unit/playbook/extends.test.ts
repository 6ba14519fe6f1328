import { normalize } from 'node:path'
import { describe, expect, it } from 'vitest'
import { formatPlaybook } from '../../../src/playbook/formatPlaybook.ts'
import { readPlaybook } from '../../../src/playbook/read.ts'
import { isLocalPathKey } from '../../../src/playbook/basePaths.ts'
import { readPlaybookFiles } from '../../../src/playbook/bases.ts'
import { mergeBases } from '../../../src/playbook/mergeBases.ts'
import { schemaKeys } from '../../e2e/changes/schemaKeys.ts'

type Files = { readonly [name: string]: string | Buffer }

const BASE = `runbook: 1
name: production
ssh: { user: deploy }
hosts: { m1: 192.0.2.1, w1: 192.0.2.2 }
docker: { version: '19.03' }
swarm: { managers: [m1], workers: [w1] }
`
const STAGING = `extends: base.yml
name: staging
hosts: { m1: 192.0.2.11, w1: 192.0.2.12 }
`

/** Loads `own` as staging.yml. Other files are named relative to it. */
function load(own: string, files: Files = { 'base.yml': BASE }) {
  const find = (name: string) => files[normalize(name)]
  const read = Object.assign(
    (name: string) => (find(name) === undefined ? ('missing' as const) : Buffer.from(find(name) ?? '')),
    { size: (name: string) => find(name)?.length },
  )
  const loaded = readPlaybook(own, 'envs/staging.yml', read)
  const errors = loaded.diagnostics.map(
    ({ file, line, code, message }) => `${file}:${line} ${code} ${message}`,
  )
  return { ...loaded, errors }
}

const extend = (base: string, own = '') => load(STAGING + own, { 'base.yml': BASE + base })

describe('the merge', () => {
  it('joins maps, replaces lists, and removes a key that is null', () => {
    const { written, errors } = extend(
      'vars: { a: 1, b: { c: 2, d: 3 } }\nsupport: { x: 2030-01-01 }\nabsent: { nodes: [w7] }\n',
      'ssh: { port: 2222 }\nswarm: { managers: [w1], workers: [m1] }\nvars: { b: { c: 4 } }\nsupport: null\n',
    )
    expect(errors).toEqual([])
    expect(written).toEqual({
      runbook: 1,
      name: 'staging',
      ssh: { user: 'deploy', port: 2222 },
      hosts: { m1: { address: '192.0.2.11' }, w1: { address: '192.0.2.12' } },
      docker: { version: '19.03' },
      swarm: { managers: ['w1'], workers: ['m1'] },
      vars: { a: 1, b: { c: 4, d: 3 } },
    })
  })

  it('does not take a key without a value for a removal', () => {
    expect(extend('', 'swarm:\n  # workers: []\n').errors).toEqual([
      expect.stringMatching(/^envs\/staging.yml:4 RB0121 'swarm' should be a map/),
    ])
  })

  it('does not take a bare key in braces for a removal', () => {
    expect(extend('', 'swarm: { workers }\n').errors).toEqual([
      expect.stringMatching(/^envs\/staging.yml:4 RB0121 'swarm.workers' should be a list/),
    ])
  })

  it('lets null remove a section that is not inherited anyway', () => {
    const base = 'hostsFrom: { file: hosts.json, outputs: [live] }\nabsent: { nodes: [w7] }\n'
    expect(extend(base, 'hostsFrom: null\nabsent: null\n').errors).toEqual([])
  })

  it('lets an environment ask for a variable that the base has', () => {
    expect(extend('vars: { tag: a }\n', 'vars: { tag: null }\n').errors).toEqual([
      "envs/staging.yml:4 RB0222 'tag' has no value",
    ])
  })

  it('replaces a map of another kind', () => {
    const { written } = extend(
      'storage: { kind: nfs, url: "nfs://a/b" }\nbackup: { to: { directory: sets }, keep: 3 }\n',
      'storage: { kind: local }\nbackup: { to: { host: { name: w1, path: /sets } } }\n',
    )
    expect(written?.storage).toEqual({ kind: 'local' })
    expect(written?.backup).toEqual({ to: { host: { name: 'w1', path: '/sets' } }, keep: 3 })
  })

  it("puts an environment's file of variables above the vars of the base", () => {
    const files = { 'base.yml': `${BASE}vars: { db: live, size: 2 }\n`, 'own.yml': 'db: copy\n' }
    expect(load(`${STAGING}varsFiles: [own.yml]\n`, files).topology?.vars).toEqual({ db: 'copy', size: 2 })
  })

  it('gives a text that means the same alone', () => {
    const { written, digest } = extend("vars: { answer: 'no', mode: '0644', version: '1.10' }\n")
    const alone = load(written ? formatPlaybook(written) : '', {})
    expect([alone.errors, alone.digest]).toEqual([[], digest])
  })
})

describe('a problem', () => {
  it.each([
    ['a syntax error', 'vars: [\n', '', /^envs\/base.yml:[78] RB0106/],
    ['an unknown key', 'sawrm: {}\n', '', /^envs\/base.yml:7 RB0122/],
    ['a wrong format', 'support: { x: soon }\n', '', /^envs\/base.yml:7 RB0125 .*'soon'/],
    ['a missing file', 'varsFiles: [none.yml]\n', '', /^envs\/base.yml:7 RB0204/],
    ['a key beside inherited ones', '', 'ssh:\n  port: 0\n', /^envs\/staging.yml:5 RB0126/],
  ])('is shown where it stands: %s', (_, base, own, expected) => {
    expect(extend(base, own).errors).toEqual([expect.stringMatching(expected)])
  })

  it('that planning finds is shown in the file that has the value', () => {
    const finding = { code: 'RB0860', severity: 'note', message: '', path: ['docker', 'version'] } as const
    expect(extend('').locateFindings([finding])).toMatchObject([
      { file: 'envs/base.yml', line: 5, column: 20, excerpt: "docker: { version: '19.03' }" },
    ])
  })

  it.each([
    [{}, "envs/staging.yml:1 RB0250 the base 'base.yml' does not exist"],
    [
      { 'base.yml': '- a\n' },
      "envs/staging.yml:1 RB0250 the base 'base.yml' is not a YAML map of playbook keys",
    ],
    [
      { 'base.yml': Buffer.from('a: \xe4\n', 'latin1') },
      "envs/staging.yml:1 RB0250 the base 'base.yml' is not UTF-8: the first wrong byte is on line 1",
    ],
    [
      { 'base.yml': '\nextends: ../envs/staging.yml\n' },
      'envs/base.yml:2 RB0250 envs/staging.yml extends envs/base.yml, which extends envs/staging.yml',
    ],
  ])('of the base is named: %#', (files, expected) => {
    expect(load(STAGING, files).errors).toEqual([expected])
  })
})

describe('an environment', () => {
  const withHosts = (hosts: string) => load(`extends: base.yml\nname: staging\nhosts: { ${hosts} }\n`).errors

  it('inherits neither name nor hosts', () => {
    expect(load('extends: base.yml\n').errors).toEqual([
      expect.stringContaining("staging.yml:1 RB0251 staging.yml has no 'name'"),
      expect.stringContaining("staging.yml:1 RB0251 staging.yml has no 'hosts'"),
    ])
    expect(withHosts('m1: 192.0.2.11')).toEqual(["envs/base.yml:6 RB0201 no host 'w1' under 'hosts'"])
  })

  it('may not have the name or a machine of its base', () => {
    expect(load(STAGING.replace('staging', 'production')).errors).toEqual([
      "envs/staging.yml:2 RB0251 'production' is also the name of base.yml",
    ])
    expect(withHosts('m1: 192.0.2.11, w1: 192.0.2.1')).toEqual([
      "envs/staging.yml:3 RB0251 'w1' has the address of host 'm1' of base.yml",
    ])
  })

  it.each([
    ['in other letters', 'm1: One.example.com', 'm1: one.example.com', ''],
    ['on the port that both inherit', 'm1: 192.0.2.1', 'm1: 192.0.2.1', ', port: 2222'],
  ])('may not have a machine of the base of its base, %s', (_, baseHost, ownHost, port) => {
    const files = {
      'base.yml': 'extends: first.yml\n',
      'first.yml': BASE.replace('m1: 192.0.2.1', baseHost).replace('deploy', `deploy${port}`),
    }
    expect(load(STAGING.replace('m1: 192.0.2.11', ownHost), files).errors).toEqual([
      "envs/staging.yml:3 RB0251 'm1' has the address of host 'm1' of first.yml",
    ])
  })

  it('may share a jump host, and an address behind it or with another port', () => {
    const hosts =
      'gate: 192.0.2.1, m1: { address: 192.0.2.2, jump: gate }, w1: { address: 192.0.2.2, port: 2 }'
    expect(withHosts(hosts)).toEqual([])
  })

  it.each([
    ['both', 'm1: 192.0.2.1, w1: { address: 192.0.2.2, jump: m1 }'],
    ['the environment', 'm1: 192.0.2.1, w1: 192.0.2.2'],
  ])('may not share a manager that is a jump host in %s', (_, baseHosts) => {
    const own =
      'extends: base.yml\nname: staging\nhosts: { m1: 192.0.2.1, w1: { address: 192.0.2.12, jump: m1 } }\n'
    expect(load(own, { 'base.yml': BASE.replace(/m1: .*2\.2/, baseHosts) }).errors).toEqual([
      "envs/staging.yml:3 RB0251 'm1' has the address of host 'm1' of base.yml",
    ])
  })

  it('with an empty name is not told that a base without a name has the same', () => {
    const files = { 'base.yml': BASE.replace('name: production\n', '') }
    expect(load(STAGING.replace(' staging', ''), files).errors).toEqual([
      expect.stringContaining(':2 RB0121'),
    ])
  })

  it('may not list the group of hosts that its base lists', () => {
    const listed = (output: string) => `hostsFrom: { file: hosts.json, outputs: [${output}] }\n`
    const files = {
      'base.yml': `runbook: 1\ndocker: { version: '19.03' }\n${listed('live')}`,
      'hosts.json': JSON.stringify({
        live: { value: { a: '192.0.2.1' } },
        copy: { value: { a: '192.0.2.2' } },
      }),
    }
    const loadOutput = (output: string) => load(`extends: base.yml\nname: staging\n${listed(output)}`, files)
    expect(loadOutput('live').errors).toEqual([
      "envs/staging.yml:3 RB0251 'hostsFrom' names the hosts of base.yml",
    ])
    expect(loadOutput('copy').topology?.hosts['a']?.address).toBe('192.0.2.2')
  })

  it.each([
    ...['storage.bucket', 'storage.container', 'storage.rootDirectory'],
    ...['dtr.externalUrl', 'registry.externalUrl'],
    ...['address.ip', 'ucp.name', 'dtr.name', 'dtr.servedBy', 'registry.name', 'add', 'remove'].map(
      key => `loadBalancer.${key}`,
    ),
    ...['restic.repository', 'images.snapshot.command', 'images.snapshot.restore'].map(
      key => `backup.${key}`,
    ),
  ])('does not inherit %s', key => {
    const section = key.split('.').reduceRight((inner, name) => `{ ${name}: ${inner} }`, 'live')
    expect(extend(`${section.slice(2, -2)}\n`).errors.join()).toContain(
      `RB0252 staging.yml would inherit '${key}'`,
    )
  })

  const bucket =
    'endpoint: "https://s3.example.com", region: a, bucket: sets, accessKey: "env:A", secretKey: "env:B"'
  it.each([
    ['backup: { to: { directory: sets }, keep: 3 }', 'backup: { to: { directory: sets } }'],
    [`backup: { to: { s3: { ${bucket} } } }`, 'backup: { to: { s3: { prefix: staging } } }'],
    ['storage: { kind: nfs, url: "nfs://a/b" }', 'storage: { url: "nfs://a/c" }'],
    ['loadBalancer: { kind: haproxy, hosts: [w1], address: 192.0.2.9 }', 'loadBalancer: { address: null }'],
  ])('has to write its own address: %s', (base, own) => {
    expect(extend(`${base}\n`).errors).toEqual([
      expect.stringMatching(/^envs\/base.yml:7 RB0252 staging.yml would/),
    ])
    expect(extend(`${base}\n`, `${own}\n`).errors).toEqual([])
  })
})

describe('a relative path', () => {
  it('is read from the folder of the file that has it, through two bases', () => {
    const { written, errors } = load(
      `${STAGING.replace('base.yml', '../shared/middle.yml')}stacks: { shop: { secrets: { own: "file:own.txt" } } }\n`,
      {
        '../shared/middle.yml': 'extends: ../base.yml\nvarsFiles: [vars.yml]\n',
        '../shared/vars.yml': 'a: 1\n',
        '../base.yml': `${BASE}stacks:
  shop:
    files: [shop.yml]
    variables: { TEXT: "file:text" }
    secrets: { a: "file:a.txt", b: "age:/b.age", c: "cmd:sops -d c.yml", d: "env:D" }
steps:
  - uses: common.steps.yml
  - name: group
    steps:
      - { name: copy, file: { path: /a, source: motd } }
      - { name: key, file: { path: /b, mode: '0600', content: '\${{ secret("file:key") }}' } }
`,
        '../shop.yml': 'services: {}\n',
        '../c.yml': 'x',
        '../motd': 'x',
        '../common.steps.yml': 'steps: [{ name: near, file: { path: /c, source: motd } }]\n',
      },
    )
    expect(errors).toEqual([])
    expect(written).toMatchObject({
      varsFiles: ['../shared/vars.yml'],
      stacks: {
        shop: {
          files: ['../shop.yml'],
          variables: { TEXT: 'file:text' },
          secrets: {
            a: 'file:../a.txt',
            b: 'age:/b.age',
            c: 'cmd:sops -d ../c.yml',
            d: 'env:D',
            own: 'file:own.txt',
          },
        },
      },
      steps: [
        { uses: '../common.steps.yml' },
        { steps: [{ file: { source: '../motd' } }, { file: { content: '${{ secret("file:../key") }}' } }] },
      ],
    })
  })

  it.each([
    ['backup.passphrase', 'age:key.age', 'age:../key.age'],
    ['steps.rescue.always.template.source', 'motd', '../motd'],
  ])("at %s of a base in another folder is the base's", (key, path, rebased) => {
    const base = key.split('.').reduceRight((inner, name) => `{ ${name}: ${inner} }`, `"${path}"`)
    const read = () => Buffer.from(base)
    const { files } = readPlaybookFiles(STAGING.replace('base.yml', '../base.yml'), 'staging.yml', read)
    expect(mergeBases(files, read).root?.value).toHaveProperty(key, rebased)
  })

  it('is known for each key that the schema calls relative to the playbook', () => {
    const isPathText = (text: string) => /(?<!\()relative to the playbook/.test(text)
    const keys = [...schemaKeys]
      .filter(([, text]) => isPathText(text))
      .map(([key]) => key.replaceAll('[]', ''))
    expect(keys).toContain('ucp.license')
    expect(keys.filter(key => !isLocalPathKey(key))).toEqual([])
  })
})
