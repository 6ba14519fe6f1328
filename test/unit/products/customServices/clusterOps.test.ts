import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { buildColdStartOps, getPositionPath } from '../../../../src/products/customServices/clusterOps.ts'
import type { CustomService } from '../../../../src/products/customServices/declared.ts'
import { bench } from '../../procedures/sh.ts'

const shell = bench({ systemctl: '[ "$1" != is-active ] || [ -n "$ACTIVE" ]' })
const folder = shell.dir
afterAll(() => shell.done())

/** Runs the scripts of a cold start in a real shell, and returns the hosts that ran `bootstrap`, or the first error. */
function start(
  positions: readonly string[],
  { healthyHost = '', identity = ':' } = {},
): readonly string[] | string {
  const members = positions.map((position, i) => ({
    host: `n${i + 1}`,
    address: '',
    env: {},
    commands: { healthy: 'true', identity, position, bootstrap: 'echo "$HOST" >>first' },
  }))
  const settings = { path: [], units: ['db'], packages: [], withinSeconds: 1, otherHosts: [] }
  const service: CustomService = { ...settings, name: 'db', needs: 'majority', needed: 2, members }
  const read = (file: string): string =>
    existsSync(join(folder, file)) ? readFileSync(join(folder, file), 'utf8') : ''
  writeFileSync(join(folder, 'first'), '')
  for (const op of buildColdStartOps(service).slice(0, 2 * members.length)) {
    if (!('exec' in op)) continue
    const [program = '', ...words] = op.exec.argv.map(word =>
      typeof word === 'string'
        ? word.replace(getPositionPath('$name'), '$HOST')
        : read('fact' in word ? word.fact.host : ''),
    )
    const env = {
      PATH: `${folder}/bin:${process.env['PATH'] ?? ''}`,
      HOST: op.on,
      ACTIVE: op.on === healthyHost ? '1' : '',
    }
    const { status, stderr } = spawnSync(program, words, { cwd: folder, env, encoding: 'utf8' })
    if (status !== 0) return stderr
  }
  return read('first').split('\n').filter(Boolean)
}

it.each([
  [[':', ':', ':'], 'n1'],
  [[':', 'echo 0', ':'], 'n2'],
  [['echo 9', 'echo 10', 'echo 10'], 'n2'],
  [['echo 08', 'echo 7', 'echo 4294967297'], 'n3'],
])('with the positions %j, only %s starts first', (positions, host) => {
  expect(start(positions)).toEqual([host])
})

it('founds nothing if a member has become healthy', () => {
  expect(start(['echo 9', ':', 'echo 1'], { healthyHost: 'n3' })).toEqual([])
})

it('founds nothing if a member has an identity, and no position', () => {
  expect(start([':', ':'], { identity: '[ "$HOST" = n1 ] || echo 7' })).toContain('this member has data')
})

it.each(['false', 'false | cat', 'echo -1', 'echo 9999999999999999999'])(
  'founds nothing if a position is `%s`',
  position => {
    expect(start(['echo 1', position])).toContain("'position' command of db")
  },
)
