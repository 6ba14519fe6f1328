import { spawnSync } from 'node:child_process'
import { lstatSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { importPlays } from '../../../src/import/ansible/convert/plays.ts'
import type { PlaybookFiles } from '../../../src/import/ansible/task.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { createExampleHosts } from '../../support/exampleHosts.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

await loadStepTools()
const folder = createTempFolder()

const FILES: { readonly [path: string]: string } = {
  'run.sh': '#!/bin/sh\nprintf "[%s]" "$@"\n',
  'windows.j2': '{{ 1 + 1 }}\r\n\r\n',
}
const beside: PlaybookFiles = {
  find: path => ({ path, isFolder: false, mode: '0644' }),
  part: () => undefined,
  read: path => FILES[path],
}

function importTask(task: object, vars: object = {}) {
  const play = { hosts: 'all', become: true, vars, tasks: [task] }
  const imported = importPlays(JSON.stringify([play]), {
    name: 'site',
    head: [],
    beside,
    hosts: createExampleHosts(),
  })
  if ('message' in imported) throw new Error(imported.message)
  const [step] = imported.draft.playbook.steps ?? []
  return {
    step,
    remarks: imported.reportEntries.map(({ text }) => text).join('\n'),
    templates: imported.templates,
  }
}

/** Runs the command of a task's step on this machine, with the programs in `folder` first, and returns its output. */
function runTask(task: object): string {
  const command = importTask(task).step?.command as { argv: string[]; env?: object; stdin?: string }
  const [program = '', ...words] = command.argv
  const env = { ...command.env, PATH: `${folder}:${process.env['PATH'] ?? ''}`, HOME: folder }
  return spawnSync(program, words, { env, input: command.stdin ?? '', encoding: 'utf8' }).stdout
}

describe('an imported MySQL task quotes its names', () => {
  // This client says that no database and no account exists, and prints the statements that would change something.
  const client = `#!/bin/sh\nsql=$(cat)\ncase $sql in 'SELECT count'*) echo 0 ;; 'SELECT concat(quote'*) echo ann ;; CREATE* | GRANT*) printf %s "$sql" ;; esac\n`
  writeFileSync(join(folder, 'mysql'), client, { mode: 0o755 })

  it.each([
    [{ mysql_db: { name: 'a`b\\n' } }, 'CREATE DATABASE `a``b\\n`'],
    [{ mysql_db: { name: 'a', encoding: "b'c" } }, "CREATE DATABASE `a` CHARACTER SET `b'c`"],
    [{ mysql_user: { name: 'ann', priv: '`a b.c`.*:SELECT' } }, 'GRANT SELECT ON `a b.c`.* TO ann;'],
    [{ mysql_user: { name: 'ann', priv: 'a`b:c.d:ALL' } }, 'GRANT ALL ON `a``b:c`.`d` TO ann;'],
  ])('%j', (task, statement) => {
    expect(runTask(task).trim()).toBe(statement)
  })
})

describe('an imported task does as in Ansible', () => {
  it("gives a script's arguments to a shell", () => {
    expect(runTask({ script: `run.sh "a b" $((1 + 1)) | tr a c # note` })).toBe('[c b][2]')
  })

  it('replaces a link by a copy that is made on the host', () => {
    const [src = '', dest = '', target = ''] = ['source', 'link', 'target'].map(name => join(folder, name))
    writeFileSync(src, 'new')
    writeFileSync(target, 'old')
    symlinkSync(target, dest)
    runTask({ copy: { src, dest, remote_src: true } })
    expect([lstatSync(dest).isFile(), readFileSync(target, 'utf8')]).toEqual([true, 'old'])
  })

  it('pauses for whole minutes, and beyond the time limit of a command', () => {
    expect(importTask({ pause: { minutes: 20.5 } }).step?.command).toEqual({
      argv: ['sleep', '1200'],
      timeoutSeconds: 1260,
    })
  })

  it('converts a fetch that keeps the host and the path in its name', () => {
    const fetch = { src: '/var/log/a.log', dest: 'logs' }
    expect(importTask({ fetch }).step?.fetch).toEqual({ source: '/var/log/a.log' })
    expect(importTask({ fetch: { ...fetch, flat: true } }).step?.fetch).toBeUndefined()
  })

  it('names a download without the query of an address in a variable', () => {
    const { step } = importTask(
      { get_url: { url: '{{ url }}', dest: '/srv/' } },
      { url: 'https://a.invalid/b?c' },
    )
    expect(JSON.stringify(step?.download)).toContain('[?].*')
  })

  it('finds a source of apt that is written with other blanks, or switched off', () => {
    const { step } = importTask({ apt_repository: { repo: 'deb  [a=b] http://a.invalid b # ours' } })
    const { line, match } = step?.line as { line: string; match: string }
    expect(line).toBe('deb [a=b] http://a.invalid b')
    const lines = ['# deb [a=b]\thttp://a.invalid  b # old', `${line} c`]
    expect(lines.map(text => new RegExp(match).test(text))).toEqual([true, false])
  })

  it("takes 'insertafter: BOF' of a block for a pattern", () => {
    const { step } = importTask({ blockinfile: { path: '/f', block: 'a', insertafter: 'BOF' } })
    expect(step?.block).toMatchObject({ insertAfter: 'BOF' })
  })

  it('ends a template with Windows line ends in one line end', () => {
    const { templates } = importTask({ template: { src: 'windows.j2', dest: '/f' } })
    expect([...templates.values()].join('')).toMatch(/\{% newlines 1 %\}$/)
  })
})

describe('a remark names a difference that stays', () => {
  it.each([
    [{ copy: { src: '/a', dest: '/b', remote_src: true, mode: 'preserve' } }, 'write the mode'],
    [{ user: { name: 'ann', comment: '' } }, 'keeps its comment'],
    [{ wait_for: { port: 22, delay: 10 } }, "'delay' is left out"],
    [{ mount: { path: '/a b', src: 'c', fstype: 'd', state: 'present' } }, 'write the escaped line yourself'],
  ])('%j', (task, remark) => {
    expect(importTask(task).remarks).toContain(remark)
  })
})
