import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { buildDataCommand, SHELL_FUNCTIONS } from '../../../../src/products/customServices/data.ts'
import type { CustomService, ServiceMember } from '../../../../src/products/customServices/declared.ts'
import { findProgram } from '../../../support/programs.ts'
import { bench } from '../../procedures/sh.ts'

const sh = bench({ tar: `${findProgram('tar')} "$@" && sleep 0.05 && echo new >>$BENCH/wal` })
afterAll(() => sh.done())

function run(script: 'copy' | 'dump', ...args: string[]) {
  const service = { name: 'etcd', units: [] } as unknown as CustomService
  const member = { commands: { 'data.copy': sh.dir }, env: {} } as unknown as ServiceMember
  const [, , text = '', , ...words] = buildDataCommand(script, service, member, ...args).argv as string[]
  return sh.run(text, words)
}

it("the copy of a service's folder names a file that changed meanwhile", async () => {
  writeFileSync(join(sh.dir, 'wal'), 'old')
  const { code, stderr } = await run('copy', '')
  expect([code, stderr]).toEqual([
    0,
    expect.stringMatching(/^warning\[RB1452\] service etcd .*wal.*\ncount 2\n$/),
  ])
})

it("a service's dump fails with the left side of its pipe", async () => {
  expect((await run('dump', sh.dir, 'false | echo row', '')).code).toBe(3)
})

it("a service's dump fails although it has written a part of its file", async () => {
  expect(await run('dump', sh.dir, 'echo row >"$DUMP"; false', '')).toMatchObject({ code: 3, stdout: '' })
})

it.each([
  ['activating', 'killed\n'],
  ['active', ''],
])('a unit that does not stop is killed only if it was starting: %s', async (state, killed) => {
  const systemctl = `case $1 in
is-active) cat $BENCH/state ;;
stop) echo deactivating >$BENCH/state ;;
kill) echo killed ;;
esac`
  const host = bench({ systemctl, sleep: ':' })
  onTestFinished(() => host.done())
  writeFileSync(join(host.dir, 'state'), `${state}\n`)
  expect(await host.run(`${SHELL_FUNCTIONS}\nstop_units`, ['db', '', 'db'])).toMatchObject({
    code: 0,
    stdout: killed,
  })
})
