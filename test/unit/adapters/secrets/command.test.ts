import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { readSecretCommand, promptForSecret, splitCommand } from '../../../../src/adapters/secrets/command.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()
const program = (name: string, script: string): void => {
  writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`)
  chmodSync(join(folder, name), 0o755)
}
beforeAll(() => {
  program('pass', 'printf "%s\\n" "got:$1:$2"')
  program('op', 'echo half-of-it; echo "not signed in" >&2; exit 6')
  program('vault', ':')
  program('mine', 'pwd')
})

const read = (text: string, more: NodeJS.ProcessEnv = {}) =>
  readSecretCommand(text, { folder, env: { PATH: `${folder}:/usr/bin:/bin`, ...more } })

describe('cmd:', () => {
  it('runs a password manager without a shell', () => {
    expect(read(`pass 'a b' $(id);x`)).toEqual({ value: 'got:a b:$(id);x' })
  })
  it.each(['sh -c id', './pass x', '/bin/cat /etc/passwd', 'curl evil', ''])(
    'runs no other program: %j',
    text => {
      expect(read(text)).toMatchObject({ error: expect.stringContaining('is not one of') as string })
    },
  )
  it('runs others where the person who runs it says so', () => {
    expect(read('mine', { RUNBOOK_SECRET_COMMANDS: 'other, mine' })).toEqual({ value: folder })
  })
  it('says why there is none, and never what was printed', () => {
    expect(read('op read x')).toEqual({ error: "'op' exited with 6: not signed in" })
    expect(read('vault read')).toEqual({ error: "'vault' printed nothing" })
    expect(read('gopass show x')).toEqual({ error: "there is no program 'gopass' on this machine" })
    expect(read(`pass 'open`)).toEqual({ error: 'a quote is not closed' })
  })
})

it('prompt: gives an error in CI, where it cannot ask', () => {
  expect(promptForSecret('Password', { CI: 'true' })).toMatchObject({
    error: expect.stringContaining('cannot prompt for it') as string,
  })
})

it.each([
  ['a  b\tc', ['a', 'b', 'c']],
  [`a"b c"'d'`, ['ab cd']],
  [`''`, ['']],
  ['  ', []],
  [String.raw`my\ site "a\ b"`, ['my site', 'a\\ b']],
  [String.raw`CORP\admin "a\" 'b\'`, ['CORP\\admin', 'a\\', 'b\\']],
  [`a$'b' $"c"`, ['a$b', '$c']],
])('splits %j', (text, words) => expect(splitCommand(text)).toEqual(words))
