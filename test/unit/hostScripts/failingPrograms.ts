import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { quote } from '../../../src/plan/quote.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { Command, Op } from '../../../src/plan/step.ts'
import { findProgram } from '../../support/programs.ts'

/** A host script in a temporary folder. `/host` stands for that folder, which is also the working folder of the shell lines. */
export interface Trial {
  readonly command: Pick<Command, 'argv'>
  /** Shell lines that make the starting state. `put PATH TEXT` writes a file. */
  readonly given: string
  /** Shell lines that all succeed if the script has done its work. Its output is in the file `out`. `has PATH TEXT` tests a file. */
  readonly done: string
  /** Texts that some file must still contain after any failure. */
  readonly keeps?: readonly string[]
  /** Calls, as NAME.NUMBER, whose failure the script ignores by design. */
  readonly optional?: readonly string[]
  /** Stand-ins, as shell scripts by name, for programs that need a daemon. */
  readonly standIns?: { readonly [name: string]: string }
}

export const script = (text: string, ...args: readonly string[]): Trial['command'] => ({
  argv: ['sh', '-c', text, 'runbook-test', ...args],
})

export function commandOf(op: Op | undefined): Command {
  if (op === undefined || !('exec' in op)) throw new Error('this op runs no command')
  return op.exec
}

/** The real programs whose calls are made to fail. So are those of the stand-ins. */
const PROGRAMS = 'tar cp mv rm ln mkdir mktemp chown chmod find df sync awk sha256sum xargs'.split(' ')

/** Only root can give a file away. Others can show only that the owner stays their own. */
export const OWNER = process.getuid?.() === 0 ? 4321 : (process.getuid?.() ?? 0)
if (OWNER !== 4321)
  process.stderr.write('host scripts: foreign owners are not tried, since that needs root\n')

/** Where the temporary folder is put in: for `/host`, and before the system's folders, so that no script changes this machine. */
export const HOST_PATH = /\/host\b|(?<![\w/.}])(?=\/(?:etc|run|var\/lib|usr\/libexec|usr\/local\/sbin)\/)/g

export const HELPERS = `set -e
put() { case $1 in */*) [ -d "\${1%/*}" ] || mkdir -p "\${1%/*}" ;; esac && echo "$2" >"$1"; }
has() { [ "$(cat "$1")" = "$2" ]; }`

/** Begins each program: notes the call as NAME.NUMBER, and fails the one that `$FAILING` names. */
const COUNT_CALL = `#!/bin/sh
n=1; while [ -e "$CALLS/\${0##*/}.$n" ]; do n=$((n + 1)); done; : >"$CALLS/\${0##*/}.$n"
[ "\${0##*/}.$n" != "$FAILING" ] || { echo "$FAILING: Input/output error" >&2; exit 2; }`

/** Runs a script once for each of `failing`, in a folder of its own. One shell starts them all, as a start costs Node far more. */
function runEach(trial: Trial, folder: string, failing: readonly string[]) {
  const own = mkdtempSync(join(folder, 'runs-'))
  const runs = failing.map((call, i) => {
    const [host, calls] = [join(own, `host${i}`), join(own, `calls${i}`)]
    for (const path of [host, calls]) mkdirSync(path)
    const place = (text: string): string => quote(text.replaceAll(HOST_PATH, host))
    const shell = (lines: string): string => `(eval ${place(`${HELPERS}\n${lines}`)}) >&2`
    // Of the real programs, only the one that is to fail needs its calls counted.
    const counted = PROGRAMS.filter(name => call === '' || call.startsWith(`${name}.`))
    const bins = [...Object.keys(trial.standIns ?? {}), ...counted].map(name => join(folder, 'bin', name))
    const env = { HOME: host, TMPDIR: host, HOST: host, CALLS: calls, FAILING: call }
    const words = [
      `PATH=${quote(bins.join(':'))}:$PATH`,
      ...Object.entries(env).map(([name, value]) => `${name}=${quote(value)}`),
      ...trial.command.argv.map(word => place(showValue(word))),
    ]
    return `cd ${quote(host)} || exit
${shell(trial.given)}; [ $? = 0 ] || exit 1
said=$(${words.join(' ')} 2>&1 >out); code=$?; echo "$said" >&2
${(trial.keeps ?? []).map(text => `grep -rqF ${place(text)} .; printf '%s ' $?`).join('\n')}
if [ $code = 0 ]; then ${shell(trial.done)}; echo done=$?; else echo failed; fi`
  })
  writeFileSync(join(own, 'runs'), runs.join('\n'))
  const options = { cwd: own, env: { PATH: process.env['PATH'] }, input: '', encoding: 'utf8' } as const
  const { status, stdout, stderr } = spawnSync('sh', ['runs'], options)
  const lines = stdout.trimEnd().split('\n')
  expect([status, lines.length], stderr).toEqual([0, failing.length])
  return failing.map((call, i) => {
    const results = lines[i]?.split(' ') ?? []
    const calls = readdirSync(join(own, `calls${i}`))
    const lost = (trial.keeps ?? []).filter((_, kept) => results[kept] !== '0')
    return {
      call,
      calls,
      lost,
      stderr,
      isSuccess: !results.includes('failed'),
      isDone: results.includes('done=0'),
    }
  })
}

/**
 * Runs a script undisturbed, then once for each call that it makes, with that call failing.
 * It may fail then, but it may neither report success for work that is not done, nor lose data.
 */
export function tryWithEachFailure(title: string, trial: Trial): void {
  it(`${title}, or fails and loses nothing`, () => {
    const folder = mkdtempSync(join(tmpdir(), 'runbook-script-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const real = PROGRAMS.map(name => [name, `exec ${findProgram(name)} "$@"`] as const)
    for (const [name, text] of [...real, ...Object.entries(trial.standIns ?? {})]) {
      mkdirSync(join(folder, 'bin', name), { recursive: true })
      writeFileSync(join(folder, 'bin', name, name), `${COUNT_CALL}\n${text}\n`, { mode: 0o755 })
    }

    const [undisturbed = expect.fail()] = runEach(trial, folder, [''])
    expect([undisturbed.isSuccess, undisturbed.isDone], undisturbed.stderr).toEqual([true, true])
    expect(undisturbed.calls).not.toEqual([])
    const wrongs = runEach(trial, folder, undisturbed.calls).flatMap(({ call, isSuccess, isDone, lost }) => {
      const falseSuccess =
        isSuccess && !trial.optional?.includes(call) && !isDone
          ? [`${call} fails, and the script reports success`]
          : []
      return [...falseSuccess, ...lost.map(text => `${call} fails, and '${text}' is lost`)]
    })
    expect(wrongs).toEqual([])
  })
}
