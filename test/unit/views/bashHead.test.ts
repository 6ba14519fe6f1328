import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, chownSync, mkdtempSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { quote } from '../../../src/plan/quote.ts'
import { BASH_HEAD } from '../../../src/views/bashHead.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

/** The functions of the bash form, run: a host is this machine, and its ssh hands the last word to a login shell, as sshd does. */
const folder = createTempFolder()
beforeAll(() => {
  const ssh = join(folder, 'ssh')
  writeFileSync(ssh, '#!/bin/bash\nprintf "%s\\n" "$*" >> "$0.log"\nexec sh -c "${!#}"\n')
  chmodSync(ssh, 0o755)
})

const run = (lines: string) =>
  spawnSync('bash', ['-c', `set -uo pipefail\n${BASH_HEAD}\nhost h root@h 22 '' no\n${lines}`], {
    encoding: 'utf8',
    env: { ...process.env, RUNBOOK_SSH: join(folder, 'ssh') },
  })
const odd = ["it's", 'a  b', '$HOME `id` "q"', 'back\\slash', 'two\nlines', '', '*', 'ä', '-n', '!x']

describe('the functions of the bash form', () => {
  it('bring every word to a host as it is', () => {
    const words = ['printf', '[%s]\\n', ...odd].map(quote).join(' ')
    const end = run(`words=(${words}); vars=(); input=''; call h 10`)
    expect(end).toMatchObject({ status: 0, stderr: '', stdout: odd.map(one => `[${one}]\n`).join('') })
  })

  it('bring values by environment and another by standard input, and none shows', () => {
    // What a value holds is all in the first; what matters of a whole one is whether it is empty, a flag, or ends with its line.
    const values = [odd.join(' '), '', '-n', 'secret\n']
    const script = 'printf "<%s>" "$A" "$B" "$C" "$D"; cat'
    const variables = values.flatMap((value, i) => ['ABCD'.charAt(i), quote(value)]).join(' ')
    const input = `-n ${odd.join('\n')}\n`
    const end = run(`words=(sh -c ${quote(script)}); vars=(${variables}); input=${quote(input)}; call h 10`)
    const stdout = `${values.map(value => `<${value}>`).join('')}${input}`
    expect(end).toMatchObject({ status: 0, stderr: '', stdout })
    const log = readFileSync(join(folder, 'ssh.log'), 'utf8')
    const shown = log.slice(log.lastIndexOf('BatchMode'))
    expect(shown).toContain('"$A"')
    for (const value of ['secret', ...odd.filter(one => one.length > 4)]) expect(shown).not.toContain(value)
  })

  it('fail as the command fails, when a line says that it failed, and when the time is over', () => {
    const end = run(`vars=() input=''
words=(sh -c 'exit 7'); on h 10 ''; echo $?
words=(echo FATAL); on h 10 '^FATAL'; echo $?
words=(echo fine); on h 10 '^FATAL'; echo $?
words=(sleep 5); on h 1 ''; echo $?`)
    expect(end.stdout).toBe('7\nFATAL\n1\nfine\n0\n124\n')
  })

  it.each([
    [0, 'mkdir -p -m 700 /var/lib/runbook\n'],
    [1000, ''],
  ])('make the folder of records before a change by root, and never for a look: user %i', (uid, made) => {
    const bin = mkdtempSync(join(folder, 'bin-'))
    writeFileSync(join(bin, 'id'), `#!/bin/sh\necho ${String(uid)}\n`, { mode: 0o755 })
    writeFileSync(join(bin, 'mkdir'), '#!/bin/sh\necho mkdir "$@"\n', { mode: 0o755 })
    const end = run(`PATH=${bin}:$PATH; words=(echo look); call h 10; words=(echo change); on h 10 ''`)
    expect(end.stdout).toBe(`look\n${made}change\n`)
  })

  it('write a whole file with its mode, whatever its name', () => {
    const path = join(folder, "a folder/it's $x")
    expect(run(`input=$'one\\ntwo'; put h ${quote(path)} 0640`).stderr).toBe('')
    expect(readFileSync(path, 'utf8')).toBe('one\ntwo')
    expect((statSync(path).mode & 0o777).toString(8)).toBe('640')
    // Others than root have to get to the file.
    expect((statSync(join(folder, 'a folder')).mode & 0o777).toString(8)).toBe('755')
    if (userInfo().uid !== 0) return
    chownSync(path, 1, 2)
    run(`input=new; put h ${quote(path)} 0640`)
    expect(statSync(path)).toMatchObject({ uid: 1, gid: 2, size: 3 })
  })

  it('take a late value out of what a probe prints, and stop without one', () => {
    const probe = `words=(printf '{"NodeAddr":"10.0.0.1"}'); vars=(); input=''`
    const filter = quote(`sed -n 's/.*"NodeAddr":"\\([^"]*\\)".*/\\1/p'`)
    expect(run(`${probe}; late addr h 'x addr' open ${filter}; echo "$addr"`).stdout).toBe('10.0.0.1\n')
    const none = run(`words=(true); vars=(); input=''; late addr h 'x addr' secret ${filter}; echo on`)
    expect(none).toMatchObject({ status: 1, stdout: '', stderr: 'STOP: x addr on h is empty\n' })
  })

  it.each([
    ['echo SWMKEY', 0, '<SWMKEY>'],
    ['echo no unlock key is set >&2; exit 1', 0, '<>'],
    ['echo no leader >&2; exit 1', 1, ''],
  ])('take a late value for empty only if the host says that it has none: %s', (probe, status, stdout) => {
    const late = `late key h 'x key' secret cat 'no unlock key is set'`
    expect(run(`words=(sh -c '${probe}'); ${late}; printf '<%s>' "$key"`)).toMatchObject({ status, stdout })
  })

  it('write JSON strings that are read back as they were', () => {
    const { stdout } = run(odd.map(value => `json ${quote(value)}; echo`).join('\n'))
    expect(
      stdout
        .trimEnd()
        .split('\n')
        .map(line => JSON.parse(line) as unknown),
    ).toEqual(odd)
  })

  it('take no other file than the plan was made with', () => {
    writeFileSync(join(folder, 'f'), 'text\n\n')
    const sum = execFileSync('sha256sum', [join(folder, 'f')], { encoding: 'utf8' }).slice(0, 64)
    const read = run(`pinned it ${join(folder, 'f')} ${sum}; printf '<%s>' "$it"`)
    expect(read.stdout).toBe('<text\n\n>')
    expect(run(`pinned it ${join(folder, 'f')} ${'0'.repeat(64)}`)).toMatchObject({ status: 1 })
  })

  it('ask nobody where there is no terminal', () => {
    const end = spawnSync('setsid', ['bash', '-c', `${BASH_HEAD}\nagree 'Nothing undoes this.'; echo on`], {
      encoding: 'utf8',
    })
    expect(end.stdout).not.toContain('on\n')
    expect(end.stderr).toContain('STOP: not confirmed')
  })
})
