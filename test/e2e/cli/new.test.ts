import { X509Certificate } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type CapturedIo, captureIo } from './captureIo.ts'
import { typed } from './readLine.ts'

let folder: string
let shown: CapturedIo
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'runbook-new-'))
  shown = captureIo(folder)
})
afterEach(() => rmSync(folder, { recursive: true }))

const run = (line: string) => typed(line.split(' '), shown.io)
const read = (file: string) => readFileSync(join(folder, file), 'utf8')

it.each([
  'new',
  'new dtr --managers 1 --replicas 1 --workers 0 --balancers 0',
  'new dtr --managers 5 --balancers 2 --user deploy --domain corp.example --name 2026',
  'new registry',
  'new registry --replicas 192.0.2.1,192.0.2.2 --balancers 2 --nfs nfs://192.0.2.9/images',
  'new swarm',
  'new swarm --docker 20.10',
  'new swarm --docker 29',
  'new swarm --system ubuntu',
  'new swarm --system rhel',
  'new swarm --system amazon',
  'new registry --system rhel',
  'new steps --system amazon',
  'new dtr --docker 19.03',
  'new service',
  'new steps --hosts a.example.com',
])('`%s` writes a playbook that can be planned', async line => {
  expect(await run(line), shown.out).toBe(0)
  expect(shown.err).toContain('next: runbook plan runbook.yml')
  expect(await run('plan runbook.yml --offline')).toBe(0)
})

it('gives a registry a login, and a certificate for its name that can be made anew', async () => {
  const readCertificate = () => new X509Certificate(read('registry-cert.pem'))
  expect(await run('new registry --domain corp.example'), shown.out).toBe(0)
  expect(shown.out + shown.err).not.toMatch(/RB100[45]/)
  expect(readCertificate().checkHost('registry.corp.example')).toBeDefined()
  expect(read('.gitignore')).toContain('/registry-key.pem')
  expect(statSync(join(folder, 'registry-key.pem')).mode & 0o777).toBe(0o600)

  writeFileSync(join(folder, 'runbook.yml'), read('runbook.yml').replace('registry.corp', 'images.corp'))
  expect(await run('validate runbook.yml')).not.toBe(0)
  await expect(run('new certificate')).rejects.toThrow('registry-cert.pem already exists')
  expect(await run('new certificate --force')).toBe(0)
  expect(await run('validate runbook.yml'), shown.out).toBe(0)
})

it.each([
  ['users', 'RB1005'],
  ['certificates', 'RB1004'],
])('refuses a registry without %s', async (key, code) => {
  await run('new registry')
  writeFileSync(
    join(folder, 'runbook.yml'),
    read('runbook.yml').replace(new RegExp(`^  ${key}:.*\\n(    .*\\n)*`, 'm'), ''),
  )
  expect(await run('validate runbook.yml')).toBe(10)
  expect(shown.out + shown.err).toContain(`error[${code}]`)
})

it('asks for what the flags do not say, and again after a wrong answer', async () => {
  const answers = [
    'cluster',
    '3',
    'My Swarm',
    'site',
    '192.0.2.300',
    '192.0.2.1, 192.0.2.2 192.0.2.3',
    'ubuntu',
    '',
    '',
  ]
  shown = captureIo(folder, {
    interactive: true,
    question: () => Promise.resolve(answers.shift() ?? 'too many'),
  })
  expect(await run('new --workers 0')).toBe(0)
  expect(answers).toEqual([])
  expect(shown.err.match(/ {2}expected /g)).toHaveLength(3)
  expect(read('runbook.yml')).toMatch(
    /name: site\n[^]* {2}m3: 192\.0\.2\.3\n[^]*managers: \[m1, m2, m3\]\n\nbackup:/,
  )
})

it.each([
  ['dtr', /'29'[^]*3\.9\.7[^]*2\.10\.0/],
  ['swarm', /'26\.1'/],
])('offers a supported %s first, and chooses it for scripts too', async (kind, offered) => {
  const clock = { ...shown.io.clock, now: () => Date.parse('2027-01-01') }
  shown = captureIo(folder, { interactive: true, question: () => Promise.resolve(''), clock })
  expect(await run(`new ${kind}`)).toBe(0)
  expect(read('runbook.yml')).toMatch(offered)
  expect(shown.out + shown.err).not.toMatch(/RB0818|RB04/)
  expect(await run(`new ${kind} --yes --force`)).toBe(0)
  expect(read('runbook.yml')).toMatch(offered)
})

it('gives UCP another port where both frontends have the short form', async () => {
  await run('new')
  writeFileSync(
    join(folder, 'runbook.yml'),
    read('runbook.yml').replaceAll(/\{ name: (\S+), port: \d+ \}/g, '$1'),
  )
  expect(await run('plan runbook.yml --offline'), shown.out).toBe(0)
  expect(shown.out).toContain('ucp.example.com:8443')
})

it.each([
  ['new swarm --docker 19.03', "--docker cannot be '19.03'"],
  ['new --managers 0', "--managers cannot be '0'"],
  ['new --managers 12', "--managers cannot be '12'"],
  ['new --nfs /export', "--nfs cannot be '/export'"],
  ['new steps --managers 3', 'new steps has no flag --managers'],
  ['new drill', 'runbook.yml cannot be used'],
])('`%s` writes nothing', async (line, message) => {
  await expect(run(line)).rejects.toThrow(message)
  expect(existsSync(join(folder, 'runbook.yml'))).toBe(false)
})

it('takes an NFS export in the form that mount has', async () => {
  expect(await run('new dtr --nfs 192.0.2.9:/export/images')).toBe(0)
  expect(read('runbook.yml')).toContain('nfs://192.0.2.9/export/images')
})

it.each(['dtr', 'registry', 'swarm'])(
  'gives a new %s encrypted backups, and keeps their key out of Git',
  async kind => {
    writeFileSync(join(folder, '.gitignore'), 'mine')
    await run(`new ${kind}`)
    expect(read('runbook.yml')).toMatch(/^backup:\n[^]*^ {2}encrypt: \{ identity: file:backup\.agekey \}$/m)
    expect(shown.out).toMatch(/wrote backup\.agekey.*\n.*keep a copy of it elsewhere/)
    const key = read('backup.agekey')
    expect(key).toMatch(/^AGE-SECRET-KEY-1/m)
    expect(statSync(join(folder, 'backup.agekey')).mode & 0o777).toBe(0o600)
    await run(`new ${kind} --force`)
    const ofRegistry = kind === 'registry' ? '/registry-key.pem\n' : ''
    expect([read('backup.agekey'), read('.gitignore')]).toEqual([key, `mine\n/backup.agekey\n${ofRegistry}`])
  },
)

it('overwrites no file unless forced', async () => {
  writeFileSync(join(folder, 'runbook.yml'), 'mine')
  await expect(run('new')).rejects.toThrow('already exists')
  expect(read('runbook.yml')).toBe('mine')
  expect(await run('new --force')).toBe(0)
})

it.each([
  ['dtr', 'dtr-replica-loss'],
  ['dtr', 'dtr-majority-loss'],
  ['dtr', 'ucp-manager-loss'],
  ['dtr', 'ucp-quorum-loss'],
  ['registry', 'registry-member-loss'],
  ['registry', 'lb-loss'],
])('writes a drill for a new %s that gets through %s', async (kind, scenario) => {
  await run(`new ${kind}`)
  expect(await run(`new drill --scenario ${scenario} -o drills/first.yml`), shown.out).toBe(0)
  expect(shown.err).toContain('next: runbook drill plan drills/first.yml')
  expect(await run('drill plan drills/first.yml'), shown.out).toBe(0)
})

it('validates the playbooks and drills of a folder, and names what it skips', async () => {
  await expect(run('validate .')).rejects.toMatchObject({ exit: 'invalid' })
  await run('new')
  await run('new drill -o drills/first.yml')
  writeFileSync(join(folder, 'vars.yml'), 'a: 1')
  expect(await run('validate .')).toBe(0)
  expect(shown.err).toMatch(/skipped.*: vars\.yml\n/)
  writeFileSync(join(folder, 'drills/first.yml'), read('drills/first.yml').replace('[d3]', '[d9]'))
  expect(await run('validate .')).toBe(10)
  expect(shown.out).toContain("'d9' is not a host")
})

it('mentions the end of support beside the plan, which stays the same', async () => {
  await run('new --docker 19.03')
  shown.clear()
  await run('plan runbook.yml --offline')
  const before = shown
  expect(before.err).not.toContain('support')
  shown = captureIo(folder, { clock: { ...before.io.clock, now: () => Date.parse('2030-01-01') } })
  await run('plan runbook.yml --offline')
  expect(shown.out).toBe(before.out)
  await run('validate runbook.yml')
  expect(shown.err.match(/^support of DTR 2\.7 ended on /gm)).toHaveLength(2)
})

it('shows settings of several nodes as one step', async () => {
  await run('new swarm')
  const nodes = '  nodes: { m1: { availability: drain }, m2: { availability: drain } }\n'
  writeFileSync(join(folder, 'runbook.yml'), read('runbook.yml').replace('swarm:\n', `$&${nodes}`))
  await run('plan runbook.yml --offline')
  expect(shown.out).toContain('Update each node: availability drain')
})
