// The trial of a service's dump, in real namespaces. The "server" is a file of rows.
import { spawn, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { CustomService, ServiceMember } from '../../../../src/products/customServices/declared.ts'
import { buildServiceRestoreTrialOp } from '../../../../src/products/customServices/trial.ts'

const canIsolate = spawnSync('unshare', ['-mnipf', '--mount-proc', 'ip', 'link']).status === 0
if (!canIsolate) process.stderr.write('skipped: this user cannot make namespaces, or `ip` is missing\n')

function tryDump(dump: string, { trial = 'true', live = 'live', address = '198.51.100.1' } = {}) {
  // The trial hides /tmp.
  const root = mkdtempSync('/var/tmp/runbook-trial-')
  onTestFinished(() => rmSync(root, { recursive: true }))
  const [folder, scratch] = [join(root, 'db'), join(root, 'scratch')]
  mkdirSync(folder)
  writeFileSync(join(folder, 'rows'), 'live\n')
  const service = { name: 'db', units: [] } as unknown as CustomService
  const member = { commands: { 'data.folder': folder }, env: { FOLDER: folder } } as unknown as ServiceMember
  const run = (script: 'prepare' | 'try' | 'discard', ...args: string[]) => {
    const op = buildServiceRestoreTrialOp(script, service, member, scratch, ...args)
    const { argv, env } = 'exec' in op ? op.exec : expect.unreachable()
    const variables = { ...process.env, ...(env as Record<string, string>) }
    return spawnSync('sh', argv.slice(1) as string[], { env: variables, encoding: 'utf8' })
  }
  expect(run('prepare', '1').status).toBe(0)
  writeFileSync(join(scratch, 'tmp/dump'), dump)
  const load = '! grep ERROR "$DUMP" >&2 && cat >>"$FOLDER/rows"'
  const ended = run('try', address, trial, '5', load, live, 'wc -l <"$FOLDER/rows"', '10')
  run('discard')
  expect([readdirSync(root), readFileSync(join(folder, 'rows'), 'utf8')]).toEqual([['db'], 'live\n'])
  return [ended.status, ended.stderr + ended.stdout]
}

const rows = (count: number): string => 'row\n'.repeat(count)
const matching = (pattern: RegExp): unknown => expect.stringMatching(pattern)

describe.skipIf(!canIsolate)("the trial of a service's dump", () => {
  it.each([
    ['passes', rows(10), /^passed \d+ service db: 10 rows\n$/],
    [
      'warns of a dump that lacks some rows',
      rows(7),
      /^warning\[RB1463\].*\npassed .*, but the backup had 10\n$/,
    ],
    ['fails for an empty dump', '', /reports 0 after the load, but the backup had 10\nfailed /],
    ['fails with the error of the load', 'ERROR: no role\n', /has failed: ERROR: no role\nfailed /],
  ])('%s', (_, dump, printed) => expect(tryDump(dump)).toEqual([0, matching(printed)]))

  it('has a verdict only if the server that does not start has got the data', () => {
    const trial = 'echo FATAL: no start; exit 7'
    expect(tryDump(rows(10), { trial })).toEqual([1, matching(/with 7: FATAL: no start\n$/)])
    expect(tryDump(rows(10), { trial, live: '' })).toEqual([0, matching(/no start\nfailed /)])
  })

  it('is ended without a verdict if its disk runs full', () => {
    const programs = mkdtempSync('/var/tmp/runbook-df-')
    onTestFinished(() => rmSync(programs, { recursive: true }))
    const df =
      'echo; if [ -e "${2%/data}/data/big" ]; then echo a 1 0 1024 0 /data; else echo a 1 0 9999999 0 /data; fi'
    writeFileSync(join(programs, 'df'), `#!/bin/sh\n${df}`, { mode: 0o755 })
    vi.stubEnv('PATH', `${programs}:${process.env['PATH']}`)
    onTestFinished(() => void vi.unstubAllEnvs())
    expect(tryDump(rows(10), { trial: 'touch "$FOLDER/big"; sleep 9', live: '' })).toEqual([
      1,
      matching(/only 1 MB were free on \/data.*\n$/),
    ])
  })

  it('writes nowhere else, sees no live process or interface, and leaves no process', () => {
    const member = spawn('sleep', ['60'])
    onTestFinished(() => void member.kill())
    const trial = `! touch "$FOLDER/../beside" && [ ! -e /proc/${member.pid} ] && [ -z "$(ls /run)" ] &&
      [ "$(ip -o address show up | grep -vc ' lo ')" = 0 ] && ip address | grep -q 198.51.100.1 && { sleep 6543 & }`
    expect(tryDump(rows(10), { trial })).toEqual([0, matching(/^passed /)])
    expect(spawnSync('pgrep', ['-fx', 'sleep 6543']).status).toBe(1)
  })

  it('reaches its own server by the name of the member', () => {
    const trial = 'getent hosts db1.example.com | grep -q 127.0.0.1'
    expect(tryDump(rows(10), { trial, address: 'db1.example.com' })).toEqual([0, matching(/^passed /)])
  })
})
