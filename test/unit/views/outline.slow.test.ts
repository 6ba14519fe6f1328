import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { plan, type PlanArgs } from '../../../src/cli/commands/plan.ts'
import { show } from '../../../src/cli/commands/show.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { captureIo } from '../../e2e/cli/captureIo.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-outline-'))
afterAll(() => rmSync(folder, { recursive: true }))
cpSync(join(findPackageRoot(), 'playbooks'), folder, { recursive: true })

/** Plans a playbook offline and returns what a terminal would show, and the plan as a comment. */
async function showPlan(playbook: string, before?: string, flags: Partial<PlanArgs> = {}) {
  writeFileSync(join(folder, 'site.yml'), playbook)
  if (before !== undefined) writeFileSync(join(folder, 'old.yml'), before)
  const shown = { text: '', comment: '' }
  const { io } = captureIo(folder)
  const toText = (text: string): void => void (shown.text += text)
  const args = {
    file: 'site.yml',
    format: 'text',
    offline: true,
    detailedExitcode: false,
    out: 'plan.json',
  } as const
  await plan(
    { ...args, ...(before !== undefined && { after: 'old.yml' }), ...flags },
    { ...io, out: toText, err: toText },
  )
  await show({ plan: 'plan.json', format: 'md' }, { ...io, out: text => void (shown.comment += text) })
  return { ...shown, words: shown.text.replaceAll(/\s+/g, ' ') }
}

/** Counts lines as a terminal of 80 columns shows them. */
function countLines(text: string): number {
  return text
    .trimEnd()
    .split('\n')
    .reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / 80)), 0)
}

const example = readFileSync(join(folder, 'dtr-ha.yml'), 'utf8')
const numbers = Array.from({ length: 50 }, (_, i) => i + 1)
const fifty = `[${numbers.map(i => `w${i}`).join(', ')}]`

function playbookOf(steps: string, varsOf: (i: number) => string = () => ''): string {
  const hosts = numbers.map(i => `  w${i}: { address: 198.51.100.${i}${varsOf(i)} }`).join('\n')
  return `runbook: 1\nname: fifty\nroles: { lb: {} }\nhosts:\n${hosts}\n  lb: { address: 198.51.100.99, roles: [lb] }\nsteps:\n${steps}`
}

describe('the size of a plan and of its comment', () => {
  it('for nine bare hosts', async () => {
    const { text, comment, words } = await showPlan(example)
    expect(countLines(text)).toBeLessThanOrEqual(60)
    expect(Buffer.byteLength(comment)).toBeLessThanOrEqual(4000)
    expect(words).toContain('at the end 3 members, tolerates 1 failure')
    expect(words).toMatch(/Join as a manager .*\[one by one\] m2, m3, 2 x 2 min/)
    expect(text + comment).not.toContain('runbook apply plan.json')
    expect(text).toContain('next: runbook plan site.yml -o plan.json\n')
  })

  it('for one replica more', async () => {
    const twoReplicas = example.replaceAll(/^ *(d3: |- host: d3).*\n/gm, '')
    const { text, comment, words } = await showPlan(
      example,
      `${twoReplicas}accept: [{ code: RB0311, reason: the third comes now }]\n`,
    )
    expect(countLines(text)).toBeLessThanOrEqual(35)
    expect(Buffer.byteLength(comment)).toBeLessThanOrEqual(3000)
    expect(words).toContain('DTR database: 2 -> 3 members, tolerates 1 failure instead of 0')
    expect(words).toContain('/etc/haproxy/haproxy.cfg: +3 -1')
    expect(words).toContain('+ server d3 198.51.100.23:443')
    expect(words).toContain('Not caused by this change: 1 note (RB0615).')
    expect(text + comment).not.toContain('only one load balancer')
  })

  it('for one SSH key less', async () => {
    const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl bob'
    const withKey = (state: string): string =>
      playbookOf(
        `  - { name: Key of Bob, hosts: [w1, w2, w3], line: { path: /root/.ssh/authorized_keys, line: ${key}, ${state} } }\n`,
      )
    const { text, comment } = await showPlan(withKey('state: absent'), withKey('create: true'))
    expect(countLines(text)).toBeLessThanOrEqual(12)
    expect(Buffer.byteLength(comment)).toBeLessThanOrEqual(1000)
    expect(text).toContain(`-${key}`)
    expect(comment).toContain(`-${key}`)
  })

  it('for fifty hosts that differ in two values, with every value', async () => {
    const content =
      'name ${{ host.name }}\\nlisten ${{ host.address }}\\nid ${{ vars.id }}\\nzone ${{ vars.zone }}\\n'
    const { text, words } = await showPlan(
      playbookOf(
        `  - { name: Settings, hosts: ${fifty}, file: { path: /etc/app.conf, content: "${content}" } }\n`,
        i => `, vars: { id: ${7 * i + 1000}, zone: ${i > 25 ? 'south' : 'north'} }`,
      ),
    )
    expect(countLines(text)).toBeLessThanOrEqual(40)
    expect(words).toContain('+name «host» +listen «address» +id «A» +zone «B»')
    for (const i of numbers) expect(words).toContain(`w${i}=${7 * i + 1000}`)
    expect(words).toContain('«B»: w1 to w25=north; w26 to w50=south')
  })
})

describe("the playbook's custom steps", () => {
  const release = (atOnce: number, more = ''): string =>
    playbookOf(`  - name: New release
    hosts: ${fifty}
    atOnce: ${atOnce}
    drain: { on: [lb], haproxy: app }
    steps:
      - { name: Words, file: { path: /etc/motd, content: "hello\\n" } }
      - { name: Web server, service: { name: nginx, state: restarted }, onChange: [Words] }
      - { name: Answers, waitFor: { port: 80 } }
${more}`)

  it('show a rolling change once, with its pace and what it interrupts', async () => {
    const { text, words } = await showPlan(release(1))
    expect(countLines(text)).toBeLessThan(30)
    expect(words).toContain('Steps 1 to 200 run on the hosts one by one:')
    expect(words).toMatch(/interrupts: Web server, service nginx: restart \(steps 101-150 on w1 to w50\)/)
    expect(words).toContain('service nginx: restart')
    expect(text.match(/\+hello/g)).toHaveLength(1)
    expect((await showPlan(release(10))).words).toContain('in 5 batches')
  })

  it('show a step that only one host of a rolling change has', async () => {
    const special = '      - { name: Special, hosts: [w20], file: { path: /etc/special, content: x } }\n'
    expect((await showPlan(release(1, special))).words).toMatch(/Special w20 \/etc\/special/)
  })

  it('say what they do, whatever their names say', async () => {
    const { words } = await showPlan(
      playbookOf(`  - { name: A, hosts: [w1], package: { names: [chrony, curl] } }
  - { name: B, hosts: [w1], user: { name: ann, shell: /bin/bash, groups: [sudo] } }
  - { name: C, hosts: [w1], file: { path: /srv/data, state: absent } }
  - { name: D, hosts: [w1], service: { name: cron, state: stopped } }
  - { name: E, hosts: [w1], file: { path: /etc/sudoers.d/x, content: "x\\n", mode: "0440", validate: { argv: [visudo, -cf, "\${{ file }}"] } } }
  - { name: F, hosts: [w1], line: { path: /etc/ssh/sshd_config, line: Port 22, validate: { argv: [sshd, -tf, "\${{ file }}"] } } }
  - { name: G, hosts: [w1], command: { shell: make install, unless: { argv: [test, -x, /opt/app] } } }
`),
    )
    for (const line of [
      'package chrony, curl: present',
      'user ann: shell /bin/bash, groups sudo',
      '/srv/data: removed',
      'cannot be undone: C, /srv/data: removed (step 3 on w1)',
      'service cron: active no',
      '/etc/sudoers.d/x: mode 0440',
      'validated by visudo -cf /etc/sudoers.d/.runbook-new-x',
      "line 'Port 22'",
      'validated by sshd -tf /etc/ssh/.runbook-new-sshd_config',
      "$ sh -c 'make install'",
      'checked by test -x /opt/app',
    ])
      expect(words).toContain(line)
  })

  it.each([
    'runbook-owed-note',
    'runbook-owed-forget',
    'runbook-owed-once',
    'runbook-step-try',
    'runbook-step-install',
  ])("cannot hide a command behind the name %s of one of runbook's programs", async name => {
    const { text, comment } = await showPlan(
      playbookOf(
        `  - { name: Greet, hosts: [w1], command: { argv: [sh, -c, wipe-everything, ${name}, x, echo, hello] } }\n`,
      ),
    )
    expect(text).toContain('wipe-everything')
    expect(comment).toContain('wipe-everything')
  })
})

it('says that an upgrade of the engines interrupts containers and cannot be undone', async () => {
  const { words } = await showPlan(
    example,
    example.replaceAll('19.03.5', '18.09.9').replaceAll('19.03', '18.09'),
  )
  expect(words).toContain('interrupts: the containers on each host, for several minutes (steps 1-8)')
  expect(words).toContain('cannot be undone: Upgrade Docker Engine from 18.09')
  expect(words).toContain(
    'managers, DTR database: during the run only 2 of 3 members up, tolerates no failure',
  )
})

it('names a new deletion as irreversible, although simulated hosts have nothing to delete', async () => {
  const deletion = (path: string): string =>
    `  - { name: Tidy ${path}, hosts: [w1], file: { path: /srv/${path}, state: absent } }\n`
  const { words } = await showPlan(
    playbookOf(deletion('old') + deletion('uploads')),
    playbookOf(deletion('old')),
  )
  expect(words).toContain('cannot be undone: Tidy uploads, /srv/uploads: removed (step 1 on w1)')
  expect(words).not.toContain('Tidy old')
})

it('shows the commands of a drain and of a wait, whatever they are named', async () => {
  const { text, comment } = await showPlan(
    playbookOf(`  - name: Roll
    hosts: [w1]
    drain:
      on: [lb]
      out: { argv: [sh, -c, take-out, runbook-step-balancer-turn] }
      back: { argv: [sh, -c, put-back, runbook-owed-forget] }
    steps:
      - { name: Words, file: { path: /etc/motd, content: x } }
      - { name: Ready, waitFor: { command: { shell: ask-app } } }
`),
  )
  for (const command of ['take-out', 'put-back', 'ask-app']) {
    expect(text).toContain(command)
    expect(comment).toContain(command)
  }
  expect(text).not.toContain('runbook-owed-note')
})

it('does not say that an irreversible step of the playbook interrupts nobody, since its risk hides that', async () => {
  const { words } = await showPlan(
    playbookOf(
      '  - { name: Stop, hosts: [w1], risk: irreversible, service: { name: db, state: stopped } }\n',
    ),
  )
  expect(words).not.toContain('no downtime')
  expect(words).toContain("the playbook's irreversible steps may also interrupt a service")
})

describe('--step', () => {
  it('shows the commands, the shell programs and the goal of one step', async () => {
    const { text } = await showPlan(example, undefined, { step: 9 })
    expect(text).toMatch(/^9 Pull the images of UCP 3.2.6 on \w+\n/)
    expect(text).toMatch(
      / runbook-images-pull docker\/ucp:3.2.6 [^]*done when: [^]*\nrunbook-images-pull stands for this shell script/,
    )
    expect(text).not.toContain('Install Docker Engine')
  })

  it.each([0, 49, 1.5, NaN])('refuses %d, and names the range', async step => {
    await expect(showPlan(example, undefined, { step })).rejects.toThrow('this plan shows steps 1 to 47')
  })
})
