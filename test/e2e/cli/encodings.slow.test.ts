import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { createHostKeyStore } from '../../../src/hosts/login/trust.ts'
import { decodeText, decodeIfDigestMatches } from '../../../src/plan/encoding.ts'
import { readApprovalRules } from '../../../src/workflow/approvals/approvalRules.ts'
import { loadSavedPlan, readFileTextIfSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { readSecretCommand } from '../../../src/adapters/secrets/command.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { captureIo } from './captureIo.ts'
import { typed } from './readLine.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const root = createTempFolder()

const readByCommand = (folder: string) =>
  readSecretCommand('cat secret', { folder, env: { ...process.env, RUNBOOK_SECRET_COMMANDS: 'cat' } })

const asPowerShell = (text: string): Buffer =>
  Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le')

describe.each<[string, (text: string) => Buffer]>([
  ['UTF-16 little-endian', asPowerShell],
  ['UTF-16 big-endian', text => asPowerShell(text).swap16()],
  ['UTF-8', text => Buffer.from(`\uFEFF${text}`)],
])('files in %s with a byte order mark', (name, encode) => {
  const folder = join(root, name)
  cpSync(join(findPackageRoot(), 'playbooks'), folder, { recursive: true })
  const captured = captureIo(folder)
  const convert = (file: string): void =>
    writeFileSync(join(folder, file), encode(readFileSync(join(folder, file), 'utf8')))
  const plannedSteps = async (playbook: string) => {
    expect(
      await typed(['plan', playbook, '--offline', '--out', 'plan.json'], captured.io),
      captured.err,
    ).toBe(0)
    return loadSavedPlan('plan.json', captured.io).plan.steps
  }

  it.each([
    ['registry-ha.yml', ['files/registry-ca.pem', 'files/registry-cert.pem', 'files/registry-key.pem']],
    ['everyday/people.yml', ['everyday/who.yml']],
    ['everyday/chrony.yml', ['everyday/templates/chrony.conf.liquid']],
    ['everyday/monitoring.yml', ['everyday/node-exporter.steps.yml']],
  ])('give the same plan for %s', async (playbook, files) => {
    const clean = await plannedSteps(playbook)
    for (const file of [playbook, ...files]) convert(file)
    expect(await plannedSteps(playbook)).toEqual(clean)
  })

  it('are read as saved plans', async () => {
    await plannedSteps('everyday/people.yml')
    const clean = loadSavedPlan('plan.json', captured.io)
    convert('plan.json')
    expect(readFileTextIfSavedPlan(join(folder, 'plan.json'))).toBeDefined()
    expect(loadSavedPlan('plan.json', captured.io)).toEqual(clean)
  })

  it('reach a host unchanged when a step copies them, and as UTF-8 when they are pinned as text', async () => {
    const sha256 = (content: Buffer | string): string => createHash('sha256').update(content).digest('hex')
    const content = encode('größe\n')
    writeFileSync(join(folder, 'note'), content)
    const steps = 'steps: [{ name: Note, file: { path: /srv/note, source: note } }]'
    writeFileSync(
      join(folder, 'copy.yml'),
      `runbook: 1\nname: copy\nhosts: { h: { address: 192.0.2.1 } }\n${steps}\n`,
    )
    expect(await plannedSteps('copy.yml')).toMatchObject([{ goal: [{ is: { sha256: sha256(content) } }] }])
    expect(decodeIfDigestMatches(content, sha256('größe\n'))).toBe('größe\n')
    expect(decodeIfDigestMatches(content, sha256('other'))).toBeUndefined()
  })

  it('are read as approval rules from git', () => {
    writeFileSync(join(folder, 'approvals.yml'), encode('people: { ann: ssh-ed25519 AAAA }\napprovals: {}\n'))
    const commit = 'git -c user.name=x -c user.email=x@example.com -c commit.gpgsign=false commit -qm rules'
    execFileSync('sh', ['-c', `git init -q -b main && git add approvals.yml && ${commit}`], { cwd: folder })
    expect(readApprovalRules('main', 'site.yml', captured.io)?.people).toEqual({ ann: 'ssh-ed25519 AAAA' })
  })

  it("are read as a password manager's output", () => {
    writeFileSync(join(folder, 'secret'), encode('größe\n'))
    expect(readByCommand(folder)).toEqual({ value: 'größe' })
  })

  it('keep their encoding when a host key is added', () => {
    const file = join(folder, 'known_hosts')
    writeFileSync(file, encode('# keys\n'))
    const key = Buffer.concat([Buffer.from('\0\0\0\vssh-ed25519\0\0\0 '), Buffer.alloc(32, 7)])
    const at = { address: '192.0.2.1', port: 22 }
    const route = (hostKeys: string) => ({ ...at, known: at, knownHostsFiles: [file], hostKeys }) as never
    expect(createHostKeyStore().check(route('accept-new'), key)).toBeUndefined()
    expect(decodeText(readFileSync(file), file)).toBe(
      `# keys\n192.0.2.1 ssh-ed25519 ${key.toString('base64')}\n`,
    )
    expect(createHostKeyStore().check(route('strict'), key)).toBeUndefined()
  })
})

describe('files in Windows-1252', () => {
  const put = (name: string, text: string): void => writeFileSync(join(root, name), text, 'latin1')
  const hosts = 'hosts: { h: { address: 192.0.2.1 } }'
  const step = '{ name: Note, file: { path: /srv/Müller, content: x } }'

  it.each([
    [
      'variables',
      `${hosts}\nvarsFiles: [old]\nsteps: [{ name: A, show: a }]`,
      '# the owner\nowner: Müller',
      true,
    ],
    ['steps', `${hosts}\nsteps: [{ uses: old }]`, `steps:\n  - ${step}`, true],
    ['a template', `${hosts}\nsteps: [{ name: A, template: { source: old, path: /a } }]`, '\nMüller', false],
    [
      'hosts',
      'hostsFrom: { file: old, outputs: [a] }',
      '{\n"a": { "value": { "mü": "192.0.2.1" } } }',
      false,
    ],
  ])('are refused by name as %s', async (_, keys, text, stillBacksUp) => {
    put('site.yml', `runbook: 1\nname: site\n${keys}\n`)
    put('old', text)
    const captured = captureIo(root)
    await expect(typed(['plan', 'site.yml', '--offline'], captured.io)).rejects.toThrow('cannot be used')
    expect(captured.err).toContain("file 'old' is not UTF-8: the first wrong byte is on line 2")
    if (!stillBacksUp) return
    const { findings } = await loadValidPlaybook('site.yml', captured.io)
    expect(findings).toContainEqual(expect.objectContaining({ code: 'RB0136', isRisk: true }))
  })

  it("are refused as a password manager's output", () => {
    put('secret', 'pässword')
    expect(JSON.stringify(readByCommand(root))).toContain("the output of 'cat' is not UTF-8")
  })
})

it('a replacement character that was written on purpose is text', () => {
  expect(decodeText(Buffer.from('\uFFFD'), 'it')).toBe('\uFFFD')
})
