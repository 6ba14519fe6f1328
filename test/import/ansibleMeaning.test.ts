import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { stringify } from 'yaml'
import { importAnsiblePlaybook, writeTemplates } from '../../src/cli/verbs/importPlaybook.ts'
import { showValue } from '../../src/plan/show.ts'
import type { Json } from '../../src/plan/step.ts'
import { loadPlaybook } from '../../src/playbook/read.ts'
import { expandSteps } from '../../src/steps/expand.ts'
import { loadStepTools } from '../../src/steps/language/interpreters.ts'
import type { Io } from '../../src/workflow/terminal/io.ts'
import { compareJinja, hasAnsible } from './differential/compareJinja.ts'

const root = mkdtempSync(join(tmpdir(), 'runbook-meaning-'))
await loadStepTools()
afterAll(() => {
  rmSync(root, { recursive: true })
})

const HOSTS = '[web]\nw1 ansible_user=root size=5\nw2 ansible_user=root\n'

/** Imports `site.yml` from these files. `expand` gives the steps after the user has changed some values. */
function importFiles(files: { readonly [path: string]: string }) {
  const cwd = mkdtempSync(join(root, 'site-'))
  for (const [path, text] of Object.entries({ 'hosts.ini': HOSTS, ...files })) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true })
    writeFileSync(join(cwd, path), text)
  }
  const io = { cwd, out: () => undefined } as unknown as Io
  const options = { file: 'site.yml', out: 'runbook.yml', inventory: 'hosts.ini', force: true, from: '' }
  const imported = importAnsiblePlaybook(files['site.yml'] ?? '', options, io)
  if ('message' in imported) throw new Error(imported.message)
  writeTemplates(imported.templates, cwd, io)
  const { playbook } = imported.draft
  const expand = (vars: { readonly [name: string]: Json } = {}) => {
    writeFileSync(
      join(cwd, 'runbook.yml'),
      stringify({ ...playbook, vars: { ...playbook.vars, ...vars } }, { aliasDuplicateObjects: false }),
    )
    const { topology, diagnostics } = loadPlaybook(join(cwd, 'runbook.yml'), () => [])
    if (topology === undefined) throw new Error(diagnostics[0]?.message)
    const { made, findings } = expandSteps(topology, new Map())
    const effects = made.flatMap(({ steps }) =>
      steps.flatMap(({ host, run }) =>
        run.map(
          op =>
            `${host}: ${
              'write' in op
                ? showValue(op.content)
                : 'exec' in op
                  ? op.exec.argv
                      .map(showValue)
                      .filter(word => !word.includes('\n'))
                      .join(' ')
                  : ''
            }`,
        ),
      ),
    )
    return { effects, codes: findings.map(({ code }) => code) }
  }
  return { playbook, steps: playbook.steps ?? [], said: imported.said.map(({ text }) => text), expand }
}

const NOTIFYING =
  '  tasks: [{ name: Settings, copy: { dest: /etc/x, content: a, mode: "0644" }, notify: restart app }]\n'
const RESTART = { onChange: ['Settings'], command: { argv: ['systemctl', 'restart', 'app'] } }

describe('a handler', () => {
  it.each([
    ['of the play', '[{ name: restart app, service: name=app state=restarted }]'],
    ['from another file', '[{ import_tasks: more.yml }]'],
    ['with a variable in its name', '[{ name: "restart {{ unit }}", service: name=app state=restarted }]'],
    ['in a block', '[{ block: [{ name: restart app, service: name=app state=restarted }] }]'],
  ])('%s only restarts, and leaves the boot alone', (_, handlers) => {
    const { steps } = importFiles({
      'site.yml': `- hosts: all\n  vars: { unit: app }\n  handlers: ${handlers}\n${NOTIFYING}`,
      'more.yml': '- { name: restart app, service: name=app state=restarted }',
    })
    expect(steps).toMatchObject([{ name: 'Settings' }, RESTART])
  })

  it('that is missing gets a remark', () => {
    expect(importFiles({ 'site.yml': `- hosts: all\n${NOTIFYING}` }).said).toContainEqual(
      expect.stringContaining("is called 'restart app'"),
    )
  })
})

describe('values that change after the import', () => {
  const { expand } = importFiles({
    'site.yml': `- hosts: w1
  vars: { people: [{ name: ann }] }
  tasks:
  - user: { name: "{{ item.name }}", state: "{{ item.state | default('present') }}", shell: "{{ item.shell | default(omit) }}" }
    loop: "{{ people }}"
  - copy: { dest: /x, content: "owner {{ owner | default('nobody') }}", mode: "0644" }`,
  })

  it('count, also under keys that no item had', () => {
    expect(expand().effects.join()).not.toMatch(/--shell|userdel/)
    const { effects } = expand({
      owner: 'ben',
      people: [
        { name: 'ann', state: 'absent' },
        { name: 'ben', shell: '/bin/bash' },
      ],
    })
    expect(effects).toEqual(
      expect.arrayContaining(['w1: userdel ann', 'w1: usermod --shell /bin/bash ben', 'w1: owner ben']),
    )
  })

  it('are refused where no step was written for them', () => {
    expect(expand({ people: [{ name: 'ann', state: 'gone' }] }).codes).toContain('RB0962')
  })
})

describe('variables', () => {
  const print = (name: string): string =>
    `[{ copy: { dest: /${name}, content: "${name} {{ size }}", mode: "0644" } }]`

  it("of a host beat the defaults of every role, and lose to a role's vars", () => {
    const { expand } = importFiles({
      'site.yml': '- { hosts: all, roles: [a, b] }\n- { hosts: all, roles: [c] }',
      ...Object.fromEntries(['a', 'b', 'c'].map(name => [`roles/${name}/tasks/main.yml`, print(name)])),
      'roles/a/defaults/main.yml': 'size: 1',
      'roles/b/defaults/main.yml': 'size: 2',
      'roles/c/vars/main.yml': 'size: 3',
    })
    expect(expand().effects).toEqual(['w1: a 5', 'w2: a 1', 'w1: b 5', 'w2: b 2', 'w1: c 3', 'w2: c 3'])
  })

  it('from set_fact hold from their task on, where its condition holds', () => {
    const { expand } = importFiles({
      'site.yml': `- hosts: all
  tasks:
  - { set_fact: { size: 1 }, when: size is not defined }
  - block: ${print('a')}
  - { set_fact: { size: "{{ size + 1 }}" }, when: inventory_hostname == "w2" }
  - block: ${print('b')}`,
    })
    expect(expand().effects).toEqual(['w1: a 5', 'w2: a 1', 'w1: b 5', 'w2: b 2'])
  })

  it('are secrets by name and value together', () => {
    const { playbook, said } = importFiles({
      'site.yml': `- hosts: w1
  vars: { password_max_days: 90, password_auth: "no", people: [{ name: ann, password: hunter2 }] }
  tasks:
  - copy: { dest: /x, content: "{{ password_max_days }} {{ password_auth }}", mode: "0644" }
  - { user: { name: "{{ item.name }}", password: "{{ item.password }}" }, loop: "{{ people }}" }`,
    })
    expect(playbook.vars).toEqual({
      password_max_days: 90,
      password_auth: 'no',
      people: [{ name: 'ann', password: '${{ secret("env:PEOPLE_0_PASSWORD") }}' }],
    })
    expect(JSON.stringify([playbook, said])).not.toContain('hunter2')
  })
})

it('runs a command at planning time only if it is known to read', () => {
  const factsOf = (line: string) =>
    importFiles({
      'site.yml': `- hosts: all\n  tasks:\n  - { shell: "${line}", register: r, changed_when: false }\n  - { shell: id, when: r.stdout == "a" }`,
    }).playbook.facts
  expect(factsOf('cat /etc/x | grep a')).toHaveProperty('r_stdout')
  for (const line of ['/srv/migrate', 'cat /etc/x >/etc/y', 'cat /etc/x; rm /etc/x', 'echo $(reboot)'])
    expect(factsOf(line)).toBeUndefined()
})

it('refuses a task that is not translated only on the hosts that need it', () => {
  const { expand } = importFiles({
    'site.yml': '- hosts: all\n  vars: { wanted: false }\n  tasks: [{ zfs: name=x, when: wanted }]',
  })
  expect(expand()).toEqual({ effects: [], codes: [] })
  expect(expand({ wanted: true }).codes).toEqual(['RB0962'])
})

const isMissing = !hasAnsible()
if (isMissing)
  process.stderr.write("skipped: the comparison with Ansible's templating needs Debian's ansible-core\n")

it.skipIf(isMissing).each(['when', 'string', 'template'] as const)(
  'gives what Ansible gives for a random %s',
  { timeout: 600_000 },
  kind => {
    const count = Number(process.env['CASES'] ?? 60)
    const tally = compareJinja(kind, count, process.env['SEED'] ?? '1')
    if (process.env['CASES'] !== undefined)
      process.stdout.write(`${kind}: ${JSON.stringify({ ...tally, silent: tally.silent.length })}\n`)
    expect(tally.silent).toEqual([])
    expect(tally.same).toBeGreaterThan(count * 0.8)
  },
)
