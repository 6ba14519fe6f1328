import { execFile } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Exit } from '../../../../src/plan/exit.ts'
import {
  listUpstreamQueries,
  buildMirrorTestPullOps,
  buildMirrorUpstreamCheckOps,
  upstreamFact,
  listUpstreamFindings,
} from '../../../../src/products/registry/mirror.ts'
import { checkMirrorLogin } from '../../../../src/products/registry/mirrorRules.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Op } from '../../../../src/plan/step.ts'
import type { RegistrySpec } from '../../../../src/playbook/topology.ts'
import { RealRegistry } from '../../adapters/imageCopy/real.ts'
import { testBench } from '../../procedures/testBench.ts'
import { example } from '../dtr/onSimulator.ts'
import { freePort, Members, missing } from './real.ts'

const topology = example('registry-ha')
if (!topology.registry) throw new Error('registry-ha has a registry')
const { users, certificates: _, ...open } = topology.registry
const login = { username: 'team', password: { secret: 'env:HUB' } }

it.each<[string, Partial<RegistrySpec>, string[]]>([
  ['no login', { mirrorOf: { url: 'https://own.example.com' } }, []],
  ['a login at Docker Hub', { mirrorOf: { url: 'https://registry-1.docker.io', login } }, ['RB1015']],
  [
    'a login elsewhere',
    { ...(users && { users }), mirrorOf: { url: 'https://own.example.com', login } },
    ['RB1014'],
  ],
  ['version 3', { version: '3', mirrorOf: { url: 'https://own.example.com', login } }, ['RB1015']],
])('a mirror with %s', (_what, more, codes) => {
  expect(checkMirrorLogin({ ...open, ...more }).map(({ code }) => code)).toEqual(codes)
})

it.each([
  ['2.8', 'basic', ['error RB1146']],
  ['3', 'basic', []],
  ['2.8', 'bearer', []],
  ['2.8', 'unreachable', ['warning RB1147']],
])('a mirror of version %s whose upstream is %s', (version, auth, expected) => {
  const mirror = { ...topology, registry: { ...open, version, mirrorOf: { url: 'https://own.example.com' } } }
  const facts = new Map(listUpstreamQueries(mirror).map(ref => [factKey(ref), { auth }]))
  expect(listUpstreamFindings(mirror, facts).map(({ severity, code }) => `${severity} ${code}`)).toEqual(
    expected,
  )
})

function run(argv: readonly unknown[]): Promise<Exit> {
  const [program = '', ...words] = argv.map(String)
  return new Promise(resolve => {
    const child = execFile(
      program,
      words,
      { env: { PATH: process.env['PATH'] } },
      (_error, stdout, stderr) => {
        resolve({ code: child.exitCode ?? -1, stdout, stderr })
      },
    )
    child.stdin?.end()
  })
}

const AUTHORITY = new URL('../../../../playbooks/files/registry-ca.pem', import.meta.url).pathname

/** Returns a docker whose images have only this file of authorities. */
const packAuthorities = (file: string): string => `[ "$1" != cp ] || tar -c ${file}`

const runOp = ([op]: readonly Op[]): Promise<Exit> => run(op && 'exec' in op ? op.exec.argv : [])

if (missing !== undefined) process.stdout.write(`real mirrors are not tried: ${missing}\n`)

describe.skipIf(missing !== undefined)('with real registries', () => {
  const [origin, mirror, members] = [new RealRegistry(), new RealRegistry(), new Members()]
  beforeAll(async () => {
    await origin.start()
    await origin.push('team/app', '1')
    await mirror.start({ proxy: { remoteurl: origin.url } })
    await members.write('r1')
    await members.start('r1')
  })
  afterAll(() => Promise.all([origin.done(), mirror.done(), members.done()]))

  it('touches no member whose upstream is away or wants basic authentication', async () => {
    const upstreams = [
      [origin.url, 'none', 0],
      [`https://127.0.0.1:${members.ports.get('r1')}`, 'basic', 3],
      [`http://127.0.0.1:${await freePort()}`, 'unreachable', 3],
    ] as const
    for (const [url, auth, code] of upstreams) {
      expect(upstreamFact.parse(await run(upstreamFact.probe({ url }).argv), { url })).toEqual({ auth })
      expect(await runOp(buildMirrorUpstreamCheckOps({ ...open, mirrorOf: { url } }))).toMatchObject({ code })
    }
  })

  it.each([
    ['a package', undefined, 'true', 3],
    [
      'an image without the authority',
      'registry:3',
      packAuthorities('/etc/ssl/certs/ca-certificates.crt'),
      3,
    ],
    ['an image with the authority', 'registry:3', packAuthorities(AUTHORITY), 0],
    ['an image that cannot be read', 'registry:3', 'false', 0],
  ])(
    "with %s, a member whose host refuses the upstream's certificate is judged",
    async (_what, image, docker, code) => {
      const upstream = `registry.example.com:${members.ports.get('r1')}`
      const curl = `PATH=\${PATH#*:} exec curl --noproxy '*' --resolve ${upstream}:127.0.0.1 "$@"`
      const mirrorOf = { url: `https://${upstream}` }
      const [op] = buildMirrorUpstreamCheckOps({ ...open, version: '3', mirrorOf, ...(image && { image }) })
      const [, , script = '', , ...args] = (op && 'exec' in op ? op.exec.argv : []) as string[]
      const result = await testBench({ docker, curl }).run(script, args)
      expect([result.code, result.stderr.includes('cannot start with the certificate')]).toEqual([
        code,
        code === 3,
      ])
    },
  )

  it('fetches the test image through the mirror', async () => {
    const pull = (testImage: string): Promise<Exit> =>
      runOp(buildMirrorTestPullOps({ ...open, port: mirror.port, mirrorOf: { url: origin.url, testImage } }))
    expect(await pull('team/app:1')).toMatchObject({ code: 0 })
    expect((await pull('team/app')).stderr).toContain('answers 404 for team/app:latest')
  })
})
