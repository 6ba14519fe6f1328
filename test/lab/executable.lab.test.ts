import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { packageVersion } from '../../src/adapters/terminal/package.ts'
import { noServer, testServer } from '../e2e/team/server.ts'
import { readValidSbom } from '../support/sbom.ts'
import { admPassword } from './access.ts'
import { command, must } from './command.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { ownMirror, removeTree } from './root.ts'
import { placeExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)
if (noServer !== undefined) console.warn(`team mode is skipped: ${noServer}`)

const repository = 'https://forge.invalid/owner/name'
const schemaLine = `# yaml-language-server: $schema=${repository}/releases/download/v${packageVersion()}/playbook.schema.json\n`

describe.skipIf(reason !== undefined)('the single executable', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-executable-'))
  const [release, root] = [join(folder, 'release'), join(folder, 'root')]
  const executable = join(release, 'runbook-linux-x64')
  let lab: Lab
  let site: Site

  beforeAll(async () => {
    const options = ['--target', 'linux-x64', '--out', release, '--repository', repository]
    await must([process.execPath, 'scripts/package.mjs', ...options])
    // Only a shell, and the libraries that docs/install.md names.
    await must([
      ...['mmdebstrap', '--quiet', '--mode=root', '--variant=extract', '--aptopt=Acquire::Languages "none"'],
      ...[
        '--include=base-files,coreutils,dash,libstdc++6,libatomic1',
        'bullseye',
        root,
        ...(await ownMirror()),
      ],
    ])
    cpSync(executable, join(root, 'usr/bin/runbook'))
    mkdirSync(join(root, 'work'))
    await labDown()
    lab = await labUp({ hosts: ['w1'], release: 'bookworm', images: false })
    site = await placeExample(lab, 'everyday/people.yml')
  })
  afterAll(async () => {
    await labDown()
    await removeTree(folder)
    site.discard()
  })

  const runInRoot = (line: string): Promise<string> =>
    must([
      ...['unshare', '--mount', 'sh', '-c', 'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"', root],
      ...['env', '-i', 'PATH=/usr/bin:/bin', 'HOME=/root', 'sh', '-ec', `cd /work; ${line}`],
    ])

  test('comes with checksums, licences and the npm package', async () => {
    const checked = await must(['sha256sum', '-c', 'SHA256SUMS'], { cwd: release })
    expect(checked.trim().split('\n')).toHaveLength(readdirSync(release).length - 1)
    const licenses = readFileSync(join(release, 'LICENSES.txt'), 'utf8')
    for (const name of ['Node.js', 'ssh2', '@dbos-inc/dbos-sdk', 'pg'])
      expect(licenses).toContain(`\n  ${name} `)
    const sbom = readValidSbom(join(release, 'sbom-executables.cdx.json'))
    expect(sbom.map(({ name }) => name)).toEqual(
      expect.arrayContaining(['node', 'ssh2', '@dbos-inc/dbos-sdk', 'pg']),
    )
    const tarball = join(release, `runbook-${packageVersion()}.tgz`)
    await must(['npm', 'install', '--offline', '--no-audit', '--prefix', folder, tarball])
    expect(await must([join(folder, 'node_modules/.bin/runbook'), '--version'])).toBe(
      await must([executable, '--version']),
    )
  })

  test('runs the demo on Debian 11 without Node, npm, git and ssh, and leaves nothing', async () => {
    expect(
      await runInRoot('cat /etc/debian_version; for p in node npm git ssh; do ! command -v $p; done'),
    ).toMatch(/^11\.\d+\n$/)
    expect(await runInRoot('runbook --version')).toMatch(/^\d\S+ \([0-9a-f]{12}(-dirty)?\)\n$/)
    expect(await runInRoot('runbook demo')).toContain('it left nothing behind')
    expect(await runInRoot('ls -A /work /tmp')).toBe('/tmp:\n\n/work:\n')
  })

  test('takes a user without root through the tutorial', async () => {
    const bin = join(folder, 'bin')
    cpSync(executable, join(bin, 'runbook'))
    chmodSync(folder, 0o755)
    expect(await must(['.ci/tutorial', bin])).toContain('runbook sandbox down')
  })

  test('holds help, schemas and examples, which name the schema of the release', async () => {
    expect(await runInRoot('runbook --help')).toContain('runbook <command>')
    expect(await runInRoot('runbook schema playbook')).toBe(
      readFileSync(join(release, 'playbook.schema.json'), 'utf8'),
    )
    expect(await runInRoot('runbook explain dtr.join')).toContain(
      'Installing playbooks/dtr-ha.yml uses this step',
    )
    expect(await runInRoot('runbook examples /usr/bin/runbook/none --debug 2>&1 || true')).toContain(
      '(src/adapters/',
    )
    await runInRoot('runbook examples; runbook validate playbooks/*.yml')
    expect(await runInRoot('head -n 1 playbooks/dtr-ha.yml')).toBe(schemaLine)
    expect(await runInRoot('runbook plan playbooks/dtr-ha.yml --offline --format json')).toContain('dtr.join')
    await runInRoot(
      "printf '[web]\\nw1.invalid\\n' >hosts.ini; runbook import hosts.ini --out made.yml || test -e made.yml",
    )
    expect(await runInRoot('head -n 1 made.yml')).toBe(schemaLine)
  })

  test('plans and applies over SSH from there', async () => {
    cpSync(site.directory, join(root, 'work/site'), { recursive: true })
    for (const path of [lab.keyPath, lab.knownHostsPath]) cpSync(path, join(root, path))
    expect(await runInRoot('cd site; runbook validate people.yml; runbook plan people.yml')).toContain('ann')
    await runInRoot('cd site; runbook apply people.yml --yes')
    expect(await lab.host('w1').must('id -u ann')).toBe('2001')
    expect(await runInRoot('cd site; runbook apply people.yml --yes')).toMatch(/\b0 changes\b/)
  })

  test("answers OpenSSH's password prompt", async () => {
    const login = await placeExample(lab, 'everyday/rotation.yml', { sudoByPassword: true })
    login.remove('ssh.identityFile')
    login.set('ssh.transport', 'openssh')
    for (const key of ['password', 'sudoPassword']) login.set(`ssh.${key}`, 'env:PASSWORD')
    const env = { PATH: process.env['PATH'], PASSWORD: admPassword }
    const { code, err } = await command([executable, 'plan', login.file], { cwd: login.directory, env })
    login.discard()
    expect(code, err).toBe(0)
  })

  test.skipIf(noServer !== undefined)('works as a worker of a team', async () => {
    await lab.host('w1').must('userdel --remove ben')
    writeFileSync(join(site.directory, 'approvals.yml'), 'people: {}\napprovals: {}\n')
    const commit =
      'git init -q && git add . && git -c user.name=t -c user.email=t@example.com commit -qm Begin'
    await must(['sh', '-c', commit], { cwd: site.directory })
    const server = await testServer()
    const options = { cwd: site.directory, env: { ...process.env, RUNBOOK_TEAM_DATABASE: server.url } }
    const worker = spawn(executable, ['team', 'start'], options)
    const ended = once(worker, 'close')
    let log = ''
    for (const stream of [worker.stdout, worker.stderr])
      stream.on('data', (chunk: Buffer) => (log += String(chunk)))
    try {
      await expect.poll(() => log, { timeout: 90_000 }).toContain('is ready')
      await must([executable, 'team', 'request', site.file, '--wait'], { ...options, timeoutMs: 180_000 })
      expect(await lab.host('w1').must('id -u ben')).toBe('2002')
    } finally {
      worker.kill()
      await ended
      server.end()
    }
  })
})
