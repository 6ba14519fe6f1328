import {
  chmodSync,
  cpSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { expandSteps } from '../../../src/procedures/customSteps/expand.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { type ImportArgs, importFile } from '../../../src/cli/commands/import.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { Op } from '../../../src/plan/step.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { runReal } from '../../unit/steps/real.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const folder = createTempFolder()
cpSync(join(findPackageRoot(), 'test/support/fixtures/ansible'), folder, { recursive: true })

async function run(
  cwd: string,
  args: Partial<ImportArgs>,
): Promise<{ code: number; out: string; err: string }> {
  let out = ''
  let err = ''
  const io = {
    out: (text: string) => void (out += text),
    err: (text: string) => void (err += text),
    coloured: { out: false, err: false },
    env: {},
    cwd: join(folder, cwd),
  } as unknown as Io
  const code = await importFile({ file: 'site.yml', force: false, ...args }, io)
  return { code, out, err }
}

function perform(op: Op, from: string): void {
  if ('write' in op) {
    const { content } = op
    const text =
      typeof content === 'object' && 'file' in content
        ? readFileSync(join(from, content.file), 'utf8')
        : showValue(content)
    writeFileSync(op.write, text)
    chmodSync(op.write, Number.parseInt(op.mode, 8))
  } else if ('exec' in op) {
    expect(runReal({ argv: op.exec.argv.map(showValue) })).toMatchObject({ code: 0 })
  }
}

it('makes the same files as Ansible', async () => {
  writeFileSync(join(folder, 'files/hosts'), 'here ansible_host=198.51.100.1 ansible_user=root\n')
  const result = await run('files', { inventory: 'hosts' })
  expect(result.out).not.toMatch(/not carried over: (?!the task's condition is never true)/)
  const to = join(folder, 'to')
  mkdirSync(to)
  await loadStepTools()
  const { topology, diagnostics } = loadPlaybook(
    join(folder, 'files/runbook.yml'),
    () => [],
    [`to=${to}`],
    false,
    'hosts.inventory.yml',
  )
  expect(diagnostics).toEqual([])
  if (topology === undefined) throw new Error('no topology')
  const { selectedEntries: made, findings } = expandSteps(topology, new Map())
  expect(findings).toEqual([])
  for (const { steps } of made)
    for (const step of steps) for (const op of step.run) perform(op, join(folder, 'files'))
  const observed = readdirSync(to).map(name => {
    const path = join(to, name)
    const stat = lstatSync(path)
    if (stat.isSymbolicLink()) return [name, { link: readlinkSync(path) }]
    const mode = (stat.mode & 0o7777).toString(8).padStart(4, '0')
    return [name, { mode, ...(stat.isFile() && { text: readFileSync(path, 'utf8') }) }]
  })
  const theirs = JSON.parse(readFileSync(join(folder, 'files/made.json'), 'utf8')) as object
  expect(Object.fromEntries(observed)).toEqual(theirs)
})

it('translates a playbook with its roles, templates and inventory, and says what is left to do', async () => {
  rmSync(join(folder, 'site/runbook.yml'), { force: true })
  const result = await run('site', { inventory: 'inventory.ini' })
  expect(result.code).toBe(10)
  expect(result.out).toMatch(/^site\.yml:\d+: nothing: not carried over: the task names no module/m)
  expect(result.out.match(/^[A-Z][\w ]+:$/gm)).toEqual([
    'Not converted:',
    'Differs in some cases:',
    'Without effect on the hosts:',
  ])
  expect(result.out.match(/the command runs in \/, .*\n.*/g)).toEqual([
    expect.stringMatching(/\n {2}also site\.yml:\d+: Migrate$/),
  ])
  expect(result.out).toMatch(/^\d+ values and tasks: \d+ carried over/m)
  expect(result.err).toMatch(
    /mend runbook\.yml first\nnext: runbook validate runbook\.yml -i hosts\.inventory\.yml\n$/,
  )
  const text = ['runbook.yml', 'hosts.inventory.yml', 'roles/web.steps.yml']
    .map(name => readFileSync(join(folder, 'site', name), 'utf8'))
    .join('---\n')
  await expect(text).toMatchFileSnapshot(
    join(findPackageRoot(), 'test/support/fixtures/ansible/site/runbook.yml'),
  )
  const template = readFileSync(join(folder, 'site/roles/web/templates/site.conf.liquid'), 'utf8')
  expect(template).toContain('listen {{ vars.http_port | text }};')
  expect(`${result.out}${result.err}${text}${template}`).not.toMatch(/hunter2|ANSIBLE_VAULT/)
})

it('knows the inventory that ansible.cfg names', async () => {
  writeFileSync(join(folder, 'site/ansible.cfg'), '[defaults]\ninventory = ./inventory.ini\n')
  const result = await run('site', { out: 'usual.yml' })
  expect(result.out).toMatch(/^hosts\.inventory\.yml: 3 hosts, /m)
})

it('keeps templates that are there already, and takes an inventory only for a playbook', async () => {
  writeFileSync(join(folder, 'site/roles/web/templates/site.conf.liquid'), 'mine\n')
  await expect(run('site', { inventory: 'inventory.ini', out: 'other.yml' })).rejects.toMatchObject({
    exit: 'usage',
  })
  await expect(
    run('site', { file: 'inventory.ini', inventory: 'inventory.ini', out: 'x.yml' }),
  ).rejects.toThrow(/--inventory only applies to an Ansible playbook/)
  writeFileSync(join(folder, 'site/vault.yml'), '$ANSIBLE_VAULT;1.1;AES256\n6231\n')
  await expect(run('site', { file: 'vault.yml', out: 'x.yml' })).rejects.toThrow(
    /is encrypted, and the import does not decrypt it/,
  )
})

it('folds the remarks that concern no ordinary host into one line, unless --verbose is given', async () => {
  const tasks = [
    "{ lineinfile: { path: /etc/a, line: a, mode: '0644' } }",
    '{ blockinfile: { path: /etc/b, block: b } }',
    "{ copy: { dest: /etc/c, content: c, mode: '0644' } }",
    '{ apt: { name: cron } }',
  ]
  mkdirSync(join(folder, 'folded'))
  writeFileSync(join(folder, 'folded/site.yml'), `- { hosts: all, tasks: [${tasks.join(', ')}] }`)
  writeFileSync(join(folder, 'folded/hosts.ini'), 'w1 ansible_user=root\n')
  const { out } = await run('folded', { inventory: 'hosts.ini' })
  expect(out).toMatch(/^6 remarks only about unusual hosts.* --verbose$/m)
  expect(out).not.toContain('converted:')
  expect(readFileSync(join(folder, 'folded/runbook.yml'), 'utf8')).not.toContain('# TODO')
  const verbose = await run('folded', { inventory: 'hosts.ini', force: true, verbose: true })
  expect(verbose.out).toContain('converted: editing the file adds a missing final newline')
})
