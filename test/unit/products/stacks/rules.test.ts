import { expect, it } from 'vitest'
import { readPlaybook } from '../../../../src/playbook/read.ts'
import { checkStacks } from '../../../../src/products/stacks/rules.ts'

const SWARM =
  "docker: { version: '20.10', install: { manager: apt, packages: [docker.io] } }\nswarm: { managers: [m1] }"

function listDiagnostics(compose: string, keys = '', cluster = SWARM) {
  const files: { readonly [name: string]: Buffer | 'too big' } = {
    'app/compose.yml': Buffer.from(
      `version: '3.8'\nservices:\n  web:\n    image: nginx\n${compose}`,
      'latin1',
    ),
    'app/prod.env': Buffer.from('A=1\n'),
    'app/logo.png': Buffer.from([0xff, 0xd8, 0x00]),
    'app/windows.env': Buffer.from('\uFEFFA=1\r\n', 'utf16le'),
    'app/latin.env': Buffer.from('A=1\nB=Gr\xFC\xDF\n', 'latin1'),
    'app/large.env': 'too big',
    '../far.env': Buffer.from(''),
  }
  const playbook = `runbook: 1\nname: a\nhosts: { m1: 192.0.2.1 }\n${cluster}\nvars: { stage: prod }\nstacks:\n  shop:\n    files: [app/compose.yml]\n    ${keys}\n`
  const { diagnostics } = readPlaybook(playbook, 'a.yml', name => files[name] ?? 'missing', checkStacks)
  return diagnostics
}

function check(compose: string, keys = '', cluster = SWARM): string {
  const diagnostics = listDiagnostics(compose, keys, cluster)
  return diagnostics.map(({ code, message }) => `${code} ${message}`).join('\n')
}

it.each([
  ['    mem_limit: 1g', '', 'RB1302 app/compose.yml:5: Compose file contains unsupported options: mem_limit'],
  ['    privileged: true', '', 'RB1304 app/compose.yml:5: a swarm ignores privileged of service web'],
  ['    volumes: [./html:/srv]', '', 'RB1304 app/compose.yml:3: service web mounts a relative path'],
  [
    '    ports: ["127.0.0.1:5432:5432"]',
    '',
    'RB1306 app/compose.yml:5: service web would publish 127.0.0.1:5432:5432 on every address',
  ],
  ['    user: $WHO', '', 'RB1305 the variable WHO has no value'],
  ['', 'variables: { A: env:PASSWORD }', "RB1305 A is set to the literal text 'env:PASSWORD'"],
  [
    '',
    'variables: { DB_PASSWORD: file:password }',
    "RB1305 DB_PASSWORD is set to the literal text 'file:password'",
  ],
  [
    '    environment: { A: env:PASSWORD }',
    '',
    "RB1305 app/compose.yml:3: A of service web is set to the literal text 'env:PASSWORD'",
  ],
  ['', 'variables: { A: "${{ vars.other }}" }', "RB0222 'vars.other' has no value here"],
  ['', 'secrets: { db: env:A }', "RB1303 the Compose files have no secret 'db'"],
  [
    '    command: run $A',
    'secretVariables: { A: env:A }',
    "uses the secret variable A outside of 'environment'",
  ],
  [
    'configs: { a: { file: a.conf } }',
    '',
    "RB1303 app/compose.yml:5: config a: file 'app/a.conf' does not exist",
  ],
  ['configs: { a: { file: logo.png } }', '', "file 'app/logo.png' is not UTF-8 text"],
  [
    '    env_file: ../../far.env',
    '',
    "RB1303 env_file '../../far.env' is too far above the Compose file's folder",
  ],
  ['    user: Gr\xFC\xDF', '', "file 'app/compose.yml' is not UTF-8: the first wrong byte is on line 5"],
  ['    env_file: latin.env', '', "file 'app/latin.env' is not UTF-8: the first wrong byte is on line 2"],
  ['    env_file: large.env', '', "file 'app/large.env' is bigger than the limit of 1 MiB"],
  ['    deploy: { mode: replicated-job }', '', 'RB1302 app/compose.yml:5: Unknown mode: replicated-job'],
  [
    '    deploy: { replicas: 1000000000 }',
    '',
    'RB1323 app/compose.yml:3: service web has 1000000000 replicas',
  ],
])('reports %s %s', (compose, keys, output) => {
  expect(check(compose, keys)).toContain(output)
})

it('finds a file whose path has a variable', () => {
  expect(check('    env_file: ${STAGE:-test}.env', 'variables: { STAGE: "${{ vars.stage }}" }')).toBe('')
})

it('reads an env file in UTF-16, and a comment in Latin-1', () => {
  expect(check('    env_file: windows.env # Gr\xFC\xDF')).toBe('')
})

it('reads a large file without aliases', () => {
  expect(check(`x-values: [${'1,'.repeat(50_001)}]`)).toBe('')
})

it('wants a swarm', () => {
  expect(check('', '', "docker: { version: '20.10' }")).toContain('RB1301')
})

it('gives the line that keeps a password out of the playbook', () => {
  const compose = '    environment: { A: $DB_PASSWORD }'
  const line = 'secretVariables: { DB_PASSWORD: env:DB_PASSWORD }'
  const help = listDiagnostics(compose)[0]?.help
  expect(help).toContain(line)
  expect(help).toContain('.env is not read')
  expect(check(compose, line)).toBe('')
})

it('does not advise a config in place of an ignored key', () => {
  expect(listDiagnostics('    depends_on: [db]')[0]?.help).not.toContain('config')
})
