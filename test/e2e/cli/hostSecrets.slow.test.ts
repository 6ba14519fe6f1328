import { randomBytes } from 'node:crypto'
import { appendFileSync, chmodSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { describe, expect, it } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { plan } from '../../../src/cli/commands/plan.ts'
import { show } from '../../../src/cli/commands/show.ts'
import { sha256Hex } from '../../../src/plan/canonical.ts'
import { readSavedPlan } from '../../../src/plan/saved.ts'
import { planFormats } from '../../../src/views/planFormats.ts'
import { renderApprovableComment } from '../../../src/workflow/reviews/comment.ts'
import { captureIo } from './captureIo.ts'
import { noHostOnLoopback, useHostOnLoopback } from './hostOnLoopback.ts'

const MODES = ['0400', '0600', '0640', '0644', '0664', '0666', '0755']
const PLANNING = { format: 'text', offline: false, detailedExitcode: false } as const
const RUNNING = { output: 'plain', parallel: 1, runsDir: 'runs', yes: true, dryRun: false } as const

/** Each kind of step that can change a line of the file at `path`. */
const EDITS: readonly ((path: string) => object)[] = [
  path => ({ line: { path, match: '^WORKERS=', line: 'WORKERS=8' } }),
  path => ({ line: { path, insertAfter: '^WORKERS=', line: 'THREADS=8' } }),
  path => ({ line: { path, match: '^WORKERS=', state: 'absent' } }),
  path => ({ block: { path, insertAfter: '^WORKERS=', content: 'THREADS=8\n' } }),
  path => ({ replace: { path, match: '^WORKERS=4', with: 'WORKERS=8' } }),
  path => ({ file: { path, content: 'WORKERS=8\n' } }),
  path => ({ file: { path, content: 'WORKERS=8\n', validate: { argv: ['test', '-s', '${{ file }}'] } } }),
  path => ({ file: { path, source: 'new.env' } }),
  path => ({ template: { path, source: 'new.env' } }),
  path => ({ download: { path, url: 'https://example.com/new.env', sha256: sha256Hex('WORKERS=8\n') } }),
]

describe.skipIf(noHostOnLoopback !== undefined)("the lines of a host's files", { timeout: 120_000 }, () => {
  const { folder, at, writePlaybook } = useHostOnLoopback()
  const planted: string[] = []
  function createSecret(): string {
    planted.push(randomBytes(8).toString('hex'))
    return planted.at(-1) ?? ''
  }
  function plant(path: string, mode: string, text?: string): void {
    const content = text ?? `DSN=${createSecret()}\nWORKERS=4 # ${createSecret()}\n${createSecret()}\n`
    mkdirSync(dirname(at(path)), { recursive: true })
    writeFileSync(at(path), content)
    chmodSync(at(path), mode)
    planted.push(sha256Hex(content))
  }

  it('are in no comment, saved plan, report or JSON, and neither is their digest', async () => {
    writeFileSync(at('new.env'), 'WORKERS=8\n')
    const edits = MODES.flatMap(mode =>
      EDITS.map((edit, i) => {
        plant(`/etc/app/${mode}-${i}`, mode)
        return edit(`/etc/app/${mode}-${i}`)
      }),
    )
    plant('/etc/fstab', '0644', `//nas/a /srv/a cifs pass=${createSecret()} 0 0\n# ${createSecret()}\n`)
    const file = writePlaybook([
      ...edits,
      { mount: { path: '/srv/a', source: '//nas/a', type: 'cifs', options: 'credentials=/etc/nas' } },
      { cron: { name: 'nightly', schedule: '0 3 * * *', command: 'true' } },
      { sysctl: { name: 'vm.swappiness', value: '11' } },
    ])
    appendFileSync(at(file), 'accept: [{ code: RB1273, reason: the job need not run }]\n')
    const captured = captureIo(folder)
    const offline = plan({ ...PLANNING, file, offline: true, out: 'plan.json' }, captured.io)
    expect(await offline.catch(() => captured.err)).toBe(0)
    const { steps } = readSavedPlan(readFileSync(at('plan.json'), 'utf8')).plan
    const ofOtherKinds = steps.slice(edits.length).flatMap(({ run }) => run.filter(op => 'write' in op))
    expect(ofOtherKinds).toHaveLength(2)
    for (const op of ofOtherKinds) plant(op.write, '0644')
    chmodSync(at('plan.json'), 0o644)

    captured.clear()
    await plan({ ...PLANNING, file, out: 'plan.json' }, captured.io)
    expect(captured.out).toMatch(/-\(hidden line\)\s+\+WORKERS=8/)
    for (const format of planFormats) await show({ plan: 'plan.json', format, commands: true }, captured.io)
    await apply({ ...RUNNING, file, dryRun: true }, captured.io)
    const saved = readFileSync(at('plan.json'), 'utf8')
    const comment = renderApprovableComment({ commentBudget: 1e6 } as never, readSavedPlan(saved))
    const published = [captured.out, captured.err, saved, comment].join('\n')
    expect(planted.filter(secret => published.includes(secret))).toEqual([])
    expect(statSync(at('plan.json')).mode & 0o777).toBe(0o600)
  })

  it('appear on a terminal, but not in the plan that is saved there', async () => {
    plant('/etc/seen', '0644', 'NEIGHBOUR=1\nWORKERS=4\n')
    const file = writePlaybook([{ line: { path: '/etc/seen', match: '^WORKERS=', line: 'WORKERS=8' } }])
    const captured = captureIo(folder, { isScreen: true })
    await plan({ ...PLANNING, file, out: 'plan.json' }, captured.io)
    expect(captured.out).toContain('-WORKERS=4')
    expect(readFileSync(at('plan.json'), 'utf8')).not.toMatch(/WORKERS=4|NEIGHBOUR/)
  })

  it.each([
    ['line', { match: '^WORKERS=', line: 'WORKERS=8' }, true],
    ['file', { content: 'WORKERS=8\n' }, true],
    ['line', { match: '^WORKERS=', line: 'WORKERS=8' }, false],
  ])('are covered by the digest of a plan with %s %j; the host has an id: %s', async (kind, keys, hasId) => {
    rmSync(at('/etc/machine-id'), { force: true })
    if (hasId) writeFileSync(at('/etc/machine-id'), `${randomBytes(16).toString('hex')}\n`)
    plant('/etc/covered', '0644', 'WORKERS=4\n')
    const file = writePlaybook([{ [kind]: { path: '/etc/covered', ...keys } }])
    const { io } = captureIo(folder)
    await plan({ ...PLANNING, file, out: 'plan.json' }, io)
    plant('/etc/covered', '0644', 'WORKERS=5\n')
    await expect(apply({ ...RUNNING, file: 'plan.json' }, io)).rejects.toThrow('the saved plan is stale')
    await plan({ ...PLANNING, file, out: 'plan.json' }, io)
    expect(await apply({ ...RUNNING, file: 'plan.json' }, io)).toBe(0)
    expect(readFileSync(at('/etc/covered'), 'utf8')).toBe('WORKERS=8\n')
  })
})
