import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { HELPERS, HOST_PATH } from './failingPrograms.ts'

type ShellTexts = { readonly [name: string]: string }

/** No case reaches a daemon of this machine, waits, or flushes its disks. */
const STAND_INS = { docker: 'exit 99', curl: 'exit 99', systemctl: 'exit 99', sleep: '', sync: '' }

/** `ends CODE COMMAND…` leaves the output in the files `out` and `err`, which `says` searches. `stub NAME TEXT` replaces a program. */
const CHECKS = `${HELPERS}
ends() { wanted=$1 code=0; shift; "$@" >out 2>err || code=$?; [ $code = $wanted ] || { cat err >&2; return 1; }; }
says() { grep -q -e "$1" out err; }
never() { ! grep -q -e "$1" "$2" && [ -e "$2" ]; }
gone() { for path; do [ ! -e "$path" ] || return; done; }
mode() { [ "$(stat -c %a "$1")" = "$2" ]; }
stub() { printf '#!/bin/sh\\n%s\\n' "$2" >"bin/$1"; chmod +x "bin/$1"; }
umask 022; exec </dev/null`

/**
 * Runs each case after `given`, in a temporary folder for which `/host` stands. All its commands must succeed, so none may
 * begin with `!` or be joined by `&&`. `programs` are the host scripts and the stand-ins, by the names with which cases call them.
 */
export function tryCases(
  subject: string,
  programs: ShellTexts,
  given: string,
  cases: ShellTexts,
  parent = tmpdir(),
): void {
  describe(subject, () => {
    it.each(Object.entries(cases))('%s', (_, lines) => {
      const host = mkdtempSync(join(parent, 'runbook-case-'))
      onTestFinished(() => rmSync(host, { recursive: true }))
      const place = (text: string): string => text.replaceAll(HOST_PATH, host)
      mkdirSync(join(host, 'bin'))
      for (const [name, text] of Object.entries({ ...STAND_INS, ...programs }))
        writeFileSync(join(host, 'bin', name), `#!/bin/sh\n${place(text)}\n`, { mode: 0o755 })
      const env = { PATH: `${host}/bin:${process.env['PATH'] ?? ''}`, HOME: host, TMPDIR: host }
      const options = { cwd: host, env, timeout: 20_000 }
      const { status, stderr } = spawnSync(
        'sh',
        ['-c', place(`${CHECKS}\n${given}\nset -x\n${lines}`)],
        options,
      )
      expect(status, String(stderr).slice(-600)).toBe(0)
    })
  })
}
