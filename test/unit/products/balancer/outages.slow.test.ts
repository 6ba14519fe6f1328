import { execFile, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, it } from 'vitest'
import { renderHaproxyConfig } from '../../../../src/products/balancer/haproxyConfig.ts'
import { renderNginxConfig } from '../../../../src/products/balancer/nginxConfig.ts'
import type { Pool } from '../../../../src/products/balancer/pool.ts'
import { whyMissing } from '../../../support/programs.ts'
import type { Outcome, Trial } from './outageTrials.ts'

const NAMESPACES = ['--map-root-user', '--net', '--pid', '--kill-child']

function explainWhyTrialsCannotRun(): string | undefined {
  const missing = whyMissing('haproxy', 'nginx', 'iptables', 'ip', 'openssl', 'unshare')
  if (missing !== undefined || spawnSync('unshare', [...NAMESPACES, 'true']).status === 0) return missing
  const reason = 'this user may not create a network namespace'
  process.stderr.write(`tests are skipped, ${reason}\n`)
  return reason
}

const KINDS = {
  ucp: { product: 'ucp' },
  dtr: { product: 'dtr', isSticky: true },
  registry: { product: 'registry', check: { path: '/v2/', answers: [200, 401], isPlain: true } },
} as const

const DISTURBANCES = [
  { fault: 'freezes', stallMs: 5000 },
  { fault: 'drops packets', stallMs: 5000 },
  { fault: 'freezes' },
  { fault: 'drops packets' },
  { fault: 'refuses connections' },
] as const

const trials = (['haproxy', 'nginx'] as const)
  .flatMap(program =>
    Object.values(KINDS).flatMap(kind =>
      DISTURBANCES.map(disturbance => ({ program, kind, ...disturbance })),
    ),
  )
  // NGINX sends no health checks, so it cannot tell a frozen member from a slow one.
  .filter(trial => trial.program === 'haproxy' || trial.fault !== 'freezes' || 'stallMs' in trial)
  .map((trial, i) => ({
    ...trial,
    name: `${trial.program}: a member of ${trial.kind.product} that ${trial.fault}${'stallMs' in trial ? ' for five seconds' : ''}`,
    frontend: `127.1.${i}.1`,
    // A member that stalls is alone, so that no other can hide that it was taken out.
    members: ('stallMs' in trial ? [11] : [11, 12]).map(host => `127.1.${i}.${host}`),
    isPlain: 'check' in trial.kind,
  })) satisfies readonly Trial[]

const listPoolsOf = (program: string): readonly Pool[] =>
  trials
    .filter(trial => trial.program === program)
    .map(({ kind, frontend, members }, i) => ({
      ...kind,
      name: `pool${i}`,
      bind: frontend,
      port: 5000,
      clientName: 'example.com',
      servers: members.map((address, n) => ({ host: `host${n}`, address, port: 5000, checkPort: 5000 })),
    }))

describe.skipIf(explainWhyTrialsCannotRun())('behind the real programs', () => {
  let outcomes: { readonly [name: string]: Outcome } = {}

  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), 'runbook-outages-'))
    const write = (name: string, text: string) => writeFileSync(join(folder, name), text)
    const needsHost = /^ {4}(log|user|group|stats|server-state-file|load-server-state-from-file) .*\n/gm
    write('haproxy.cfg', renderHaproxyConfig('test', listPoolsOf('haproxy')).text.replaceAll(needsHost, ''))
    // The status page would need folders of the host.
    const { text } = renderNginxConfig('test', listPoolsOf('nginx'))
    write('nginx.conf', text.replace('/run', folder).replace(/^http \{[^]*?^\}/m, ''))
    write('trials.json', JSON.stringify(trials))
    const env = { PATH: `${process.env['PATH']}:/usr/sbin`, XTABLES_LOCKFILE: join(folder, 'lock') }
    const run = (program: string, args: readonly string[]) =>
      promisify(execFile)(program, args, { cwd: folder, env, timeout: 50_000, killSignal: 'SIGKILL' })
    try {
      const newKey = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem'
      await run('openssl', `req -x509 ${newKey} -subj /CN=test -out cert.pem`.split(' '))
      const program = join(import.meta.dirname, 'outageTrials.ts')
      const { stdout } = await run('unshare', [...NAMESPACES, process.execPath, program, folder])
      outcomes = JSON.parse(stdout) as typeof outcomes
    } finally {
      rmSync(folder, { recursive: true })
    }
  }, 60_000)

  const dead = trials.filter(trial => !('stallMs' in trial))

  it.each(trials.filter(trial => 'stallMs' in trial).map(({ name }) => name))('%s fails no client', name => {
    expect(outcomes[name]).toMatchObject({ upload: { result: 'answered' }, failedRequests: 0 })
  })

  it.each(dead.map(({ name, program }) => [name, program]))(
    '%s gets no client after ten seconds',
    (name, program) => {
      const { sentMs, endedMs } = outcomes[name]?.lastDisturbed ?? {}
      // NGINX takes a member out only when a client's attempt has ended.
      expect(program === 'nginx' ? endedMs : sentMs).toBeLessThan(10_000)
    },
  )

  it.each(dead.filter(({ program }) => program === 'haproxy').map(({ name }) => name))(
    '%s loses its connections within ten seconds',
    name => {
      expect(outcomes[name]?.upload.result).toBe('cut')
      expect(outcomes[name]?.upload.afterMs).toBeLessThan(10_000)
    },
  )
})
