import { execFileSync } from 'node:child_process'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { isSingleExternalProgramCall } from '../../../../src/hosts/protocol/simpleCommand.ts'
import { SHELLS } from '../localShell.ts'

const shell = (text: string): boolean => isSingleExternalProgramCall({ argv: ['sh', '-c', text], env: {} })

test.each([
  'docker ps',
  'cat /a/b > /c',
  'cat /a>>/b',
  './run.sh --now=1',
  'systemctl restart docker',
  'install -d -m 0750 /srv/a',
])('plain: %s', text => {
  expect(shell(text)).toBe(true)
})

test.each([
  ...[
    '',
    ' ',
    'a; b',
    'a && b',
    'a | b',
    'a &',
    'a\nb',
    '$x',
    '`a`',
    '(a)',
    'a "b"',
    "a 'b'",
    'a \\b',
    '~/a',
    'a *',
    'a ?',
    'a [b]',
    'a {b,c}',
  ],
  ...[
    'a >',
    'a > ',
    'a > b > c',
    'a >>> b',
    'a < b',
    'a # b',
    'X=1 a',
    'exit 3',
    'cd /',
    'exec a',
    'if',
    'while',
    'time a',
    '! a',
  ],
])('not plain: %j', text => {
  expect(shell(text)).toBe(false)
})

test('a line with an environment, an input or arguments for its text is not plain', () => {
  expect(isSingleExternalProgramCall({ argv: ['cat'], env: { A: '1' } })).toBe(false)
  expect(isSingleExternalProgramCall({ argv: ['cat'], env: {}, stdin: '' })).toBe(false)
  expect(isSingleExternalProgramCall({ argv: ['sh', '-c', 'cat', 'a'], env: {} })).toBe(false)
  expect(isSingleExternalProgramCall({ argv: ['cat', '$x; y'], env: {} })).toBe(true)
})

describe.each(SHELLS)('%s', (name, command) => {
  const [file = '', ...flags] = command

  test('the shell’s built-ins and keywords are not taken for simple commands', () => {
    // The help of busybox-static also lists its programs.
    const busybox = 'for word in $(help); do case $(type $word) in *builtin) echo $word ;; esac; done'
    const asked = { dash: '', bash: 'compgen -b; compgen -k', busybox }[name] ?? ''
    const output = execFileSync(file, [...flags, '-c', asked], { encoding: 'utf8' })
    const own = output.split(/\s+/)
    if (name !== 'dash') expect(own).toContain('cd')
    const harmless = ['', 'echo', 'test', 'true', 'false']
    for (const word of [...own, 'chdir', 'exit', 'eval'])
      if (!harmless.includes(word)) expect(shell(`${word} a`), word).toBe(false)
  })

  test('what is plain can be read by it, or the whole shell would end of it', async () => {
    const characters = fc.constantFrom(...'ab2./:=,@%+-_ >>  '.split(/(?:)/))
    const texts = (
      await fc.sample(fc.string({ unit: characters, maxLength: 12 }), { numRuns: 20_000 })
    ).filter(shell)
    expect(texts.length).toBeGreaterThan(500)
    execFileSync(file, [...flags, '-n'], { input: texts.join('\n'), stdio: 'pipe' })
  })
})
