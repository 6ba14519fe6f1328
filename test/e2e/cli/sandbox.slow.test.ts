import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { getXdgUserFolder } from '../../../src/hosts/login/home.ts'
import { shipped } from '../../support/shipped.ts'
import { listStore } from '../../support/folders.ts'

const top = mkdtempSync(join(tmpdir(), 'runbook-sandbox-'))
const sandbox = join(top, 'sandbox')
const vaultMark = join(top, 'vault-was-asked')

/** Stands for everything real: the hosts, the bucket, a forge and a git server. */
let realConnections = 0
const real = createServer(socket => {
  realConnections++
  socket.end('SSH-2.0-real\r\n')
})
let port = 0

const buildEnv = () => ({
  ...{ PATH: `${top}/bin:${process.env['PATH'] ?? ''}`, HOME: top, CI: 'true', KEY: 'key', SECRET: 'secret' },
  ...{ GITHUB_ACTIONS: 'true', GITHUB_API_URL: `http://127.0.0.1:${port}`, GITHUB_TOKEN: 'token' },
  ...{ GITHUB_REPOSITORY: 'shop/site', GITHUB_REF: 'refs/pull/1/merge' },
  // Compiled code comes from the cache that other tests have filled.
  XDG_CACHE_HOME: getXdgUserFolder('cache', process.env),
})

function runbook(line: string, cwd = sandbox): Promise<{ code: unknown; text: string }> {
  return new Promise(resolve =>
    execFile(process.execPath, [shipped, ...line.split(' ')], { cwd, env: buildEnv() }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, text: err + out }),
    ),
  )
}

async function expectExit(line: string, code: number, text = '', cwd = sandbox): Promise<void> {
  const ended = await runbook(line, cwd)
  expect(ended.code, `${line}\n${ended.text}`).toBe(code)
  expect(ended.text).toContain(text)
}

const writePlaybook = (): string => `runbook: 1
name: shop
ssh: { port: ${port} }
hosts:
  r1: { address: 127.0.0.1, site: a }
registry:
  hosts: [r1]
  version: '2.8'
  externalUrl: https://registry.example.com
  secret: cmd:vault read secret
  users: { ci: 'cmd:vault read password' }
  certificates: { ca: tls/ca.pem, cert: tls/cert.pem, key: 'cmd:vault read key' }
storage: { kind: nfs, url: 'nfs://127.0.0.1/images', options: 'nfsvers=4.1,hard,lookupcache=positive' }
backup:
  to:
    s3: { endpoint: 'http://127.0.0.1:${port}', region: x, bucket: sets, accessKey: env:KEY, secretKey: env:SECRET }
  encrypt: { identity: file:backup.agekey }
  images: { copy: true }
`

beforeAll(async () => {
  await once(real.listen(0, '127.0.0.1'), 'listening')
  port = (real.address() as AddressInfo).port
  mkdirSync(join(top, 'bin'))
  writeFileSync(join(top, 'bin/vault'), `#!/bin/sh\ntouch ${vaultMark}; echo secret\n`, { mode: 0o755 })
  writeFileSync(join(top, 'site.yml'), writePlaybook())
  await expectExit(
    'sandbox up site.yml',
    0,
    'created dummy files for the sandbox: tls/ca.pem, tls/cert.pem',
    top,
  )
})

afterAll(async () => {
  await runbook('sandbox down')
  real.close()
  rmSync(top, { recursive: true })
})

function editCopy(from: string, to: string): void {
  const path = join(sandbox, 'site.yml')
  writeFileSync(path, readFileSync(path, 'utf8').replace(from, to))
}

describe('a sandbox', () => {
  it('has an unchanged copy of the playbook, and backs up into itself', async () => {
    expect(readFileSync(join(sandbox, 'site.yml'), 'utf8')).toBe(writePlaybook())
    await expectExit('sandbox push team/app:1', 0, '[sandbox]')
    await expectExit('backup create site.yml --yes', 0)
    expect(listStore(join(sandbox, 'stores/sets'))).toHaveLength(1)
  })

  it('lets its backup grow older', async () => {
    // A repair lets a minute pass.
    await expectExit('sandbox repair', 0)
    const { text } = await runbook('status site.yml --json')
    expect(Number(/"ageSeconds":(\d+)/.exec(text)?.[1])).toBeGreaterThanOrEqual(60)
  })

  it('loses images, and gets them back from the backup', async () => {
    await expectExit('sandbox break images', 0)
    await expectExit('sandbox pull team/app:1', 15, 'the registry has no such image')
    await expectExit('restore site.yml --yes-name shop', 0)
    await expectExit('sandbox pull team/app:1', 0)
  })

  it('runs in real time while a drill waits for an answer, and says in the report where it ran', async () => {
    // Without storage, requests hang on the host. The sandbox would skip that time.
    const fault = '{ fault: { faults: [{ do: cut-storage, on: { host: r1 } }] } }'
    const phases = `[${fault}, { detect: { by: human, prompt: Who got paged? } }, { recover: { recipe: undo } }]`
    writeFileSync(join(sandbox, 'ask.yml'), `drill: 1\nname: ask\ncluster: site.yml\nphases: ${phases}\n`)
    const preload = join(top, 'terminal.cjs')
    writeFileSync(preload, 'process.stdin.isTTY = process.stdout.isTTY = process.stderr.isTTY = true')
    const line = ['-r', preload, shipped, ...'drill run ask.yml --mode live --yes'.split(' ')]
    const child = spawn(process.execPath, line, { cwd: sandbox, env: { HOME: top, TERM: 'dumb' } })
    const closed = once(child, 'close')
    let text = ''
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (text += chunk.toString()))
    const waitForText = (part: string) => expect.poll(() => text, { timeout: 20_000 }).toContain(part)
    await waitForText('Who got paged?')
    const askedMs = Date.now()
    await sleep(2500)
    await expectExit('sandbox repair', 0)
    child.stdin.write('kim\n')
    await waitForText('who is answering?')
    child.stdin.end('kim\n')
    await closed
    const realSeconds = (Date.now() - askedMs) / 1000
    const { text: json } = await runbook('drill report --format json')
    const report = JSON.parse(json.slice(json.indexOf('{'))) as { phases: { seconds: number }[] }
    expect(report.phases[1]?.seconds).toBeLessThan(realSeconds + 3)
    expect(text.replaceAll(/\s+/g, ' ')).toContain('in a sandbox, on simulated hosts')
  })

  it('keeps its state when its server is killed', async () => {
    await expectExit('sandbox down', 0)
    await expectExit('status site.yml', 11, 'the sandbox is down')
    const server = spawn(process.execPath, [shipped, 'sandbox', 'serve'], { cwd: sandbox })
    await once(server.stdout, 'data')
    await expectExit('sandbox up', 0, 'edit sandbox/site.yml', top)
    await expectExit('sandbox break site a', 0, 'r1: switched off')
    server.kill('SIGKILL')
    await once(server, 'exit')
    await expectExit('plan site.yml', 11, 'r1 does not answer')
    await expectExit('sandbox repair site a', 0, 'r1: running again')
    await expectExit('sandbox pull team/app:1', 0)
  })

  it('simulates a host that is added to the copy', async () => {
    editCopy('hosts:\n', 'hosts:\n  new: { address: 127.0.0.2 }\n')
    await expectExit('exec new -f site.yml -- hostname', 0, 'new | new')
  })

  it('advises the playbook of the host that it breaks', async () => {
    const steps = 'steps: [{ name: Greeting, file: { path: /etc/motd, content: hi } }]'
    writeFileSync(join(sandbox, 'app.yml'), `runbook: 1\nname: app\nhosts: { a1: 127.0.0.3 }\n${steps}\n`)
    await expectExit('plan app.yml', 0)
    await expectExit('sandbox break host a1', 0, 'next: runbook status app.yml')
    await expectExit('sandbox repair', 0, 'next: runbook status app.yml')
    await expectExit('sandbox break host r1', 0, 'next: runbook status site.yml')
    await expectExit('sandbox repair', 0)
  })

  it('refuses what would leave it, and playbooks from the other side', async () => {
    await expectExit('plan site.yml --offline -o plan.json', 0)
    await expectExit('ci comment plan.json', 12, 'would connect to 127.0.0.1')
    await expectExit('status sandbox/site.yml', 12, 'the playbook belongs to a sandbox', top)
    cpSync(join(sandbox, 'tls'), join(top, 'tls'), { recursive: true })
    await expectExit('status ../site.yml', 12, 'outside of this sandbox')
  })

  it.each([
    ['fetch', `fetch('http://127.0.0.1:PORT').catch(() => {})`],
    ['TLS', `require('node:tls').connect(PORT, '127.0.0.1')`],
    ['a program', `require('node:child_process').execFile('vault')`],
    ['a program, at once', `require('node:child_process').execFileSync('vault')`],
    ['git', `require('node:child_process').execFileSync('git', ['ls-remote', 'http://127.0.0.1:PORT/x'])`],
  ])('stops %s in code that knows nothing of it', async (_, code) => {
    const preload = join(top, 'later.cjs')
    writeFileSync(preload, `process.once('beforeExit', () => { ${code.replace('PORT', String(port))} })`)
    const child = spawn(process.execPath, ['-r', preload, shipped, 'history'], {
      cwd: sandbox,
      env: buildEnv(),
      stdio: 'ignore',
    })
    expect((await once(child, 'exit'))[0]).not.toBe(0)
  })

  it('has reached nothing real, as the same playbook does outside', async () => {
    expect([realConnections, existsSync(vaultMark)]).toEqual([0, false])
    await runbook('apply site.yml --yes', top)
    expect([realConnections > 0, existsSync(vaultMark)]).toEqual([true, true])
  })

  it('takes the files of a playbook along, and assumes that unknown commands work', async () => {
    const other = join(top, 'other')
    mkdirSync(join(other, 'web'), { recursive: true })
    writeFileSync(join(other, 'motd'), 'Hello\n')
    writeFileSync(
      join(other, 'web/site.yml'),
      `runbook: 1
name: web
hosts: { web1: { address: 127.0.0.1, port: ${port} } }
steps:
  - { name: Greeting, file: { path: /etc/motd, source: ../motd } }
  - { name: Port, line: { path: /etc/app.conf, match: '^port=', line: port=80, create: true } }
  - { name: Tables, command: { argv: [app, migrate], unless: { argv: [app, is-migrated] } } }
`,
    )
    await expectExit('sandbox up web/site.yml --bare', 0, 'runbook apply web/site.yml', other)
    await expectExit('apply web/site.yml --yes', 0, '3 changes', join(other, 'sandbox'))
    await expectExit('plan web/site.yml --detailed-exitcode', 0, '', join(other, 'sandbox'))
    await expectExit('sandbox down', 0, '', other)
  })

  it('passes the drill of `new drill` for a stack with a public client, and plans no request to it', async () => {
    const [other, inside] = [join(top, 'public'), join(top, 'public/sandbox')]
    mkdirSync(other)
    const compose = (ports: string) =>
      `version: '3.8'\nservices: { web: { image: 'web:1', ports: [${ports}] } }\n`
    writeFileSync(join(other, 'shop.yml'), compose("'443:443'"))
    writeFileSync(join(other, 'wiki.yml'), compose("'8000:80'"))
    writeFileSync(
      join(other, 'runbook.yml'),
      `runbook: 1
name: site
hosts: { m1: 198.51.100.11 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
stacks:
  shop: { files: [shop.yml], client: 'https://shop.example.com/health' }
  wiki: { files: [wiki.yml], client: 'https://wiki.example.com:8443/' }
`,
    )
    await expectExit('sandbox up', 0, '', other)
    onTestFinished(() => expectExit('sandbox down', 0, '', other))
    await expectExit('backup create --yes', 0, '', inside)
    await expectExit('new drill --scenario backup --yes', 0, 'sends no request to wiki.example.com', inside)
    await expectExit('drill run drill.yml --yes', 0, 'its request is sent to site-spare instead', inside)
    const [drill = ''] = readdirSync(join(inside, '.runbook/drills'))
    const read = (file: string) => readFileSync(join(inside, '.runbook/drills', drill, file), 'utf8')
    const requests = new Set(read('restore.plan.json').match(/"[^"]*example\.com[^"]*"/g))
    expect([...requests]).toEqual([expect.stringContaining('--resolve shop.example.com:443:127.0.0.1')])
    expect(JSON.parse(read('report.json'))).toMatchObject({
      passed: true,
      findings: ['the test client of stack wiki would reach site at wiki.example.com, so it is skipped'],
    })
  })

  it('says that only real hosts need a licence for a push', async () => {
    const other = join(top, 'unlicensed')
    mkdirSync(other)
    await expectExit('new dtr --managers 1 --replicas 1 --workers 0 --yes', 0, '', other)
    await expectExit('sandbox up', 0, '', other)
    const { text } = await runbook('status runbook.yml --verbose', join(other, 'sandbox'))
    await expectExit('sandbox push', 0, '', other)
    await expectExit('sandbox down', 0, '', other)
    expect(text.replaceAll(/\s+/g, ' ')).toContain('`runbook sandbox push` works without')
  })
})

it('assumes that the owner of a file exists, and sends no notice', async () => {
  const folder = join(top, 'owned')
  const inside = join(folder, 'sandbox')
  mkdirSync(folder)
  writeFileSync(
    join(folder, 'runbook.yml'),
    `runbook: 1\nname: app\nhosts: { h1: { address: 127.0.0.1, port: ${port} } }
notify: { webhook: env:GITHUB_API_URL }
steps: [{ name: Settings, file: { path: /etc/app.conf, content: new, owner: app } }]\n`,
  )
  await expectExit('sandbox up runbook.yml --bare', 0, '', folder)
  onTestFinished(() => expectExit('sandbox down', 0, '', inside))
  const connectionsBefore = realConnections
  const { code, text } = await runbook('apply --yes', inside)
  expect([code, realConnections], text).toEqual([0, connectionsBefore])
  expect(text).not.toContain('notice')
})
