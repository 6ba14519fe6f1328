import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { embedScript, fillConstants, readScript } from '../../../src/embed/script.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

it('drops comment lines, and includes files by their path from the including file', () => {
  const folder = createTempFolder(onTestFinished)
  mkdirSync(join(folder, 'lib'))
  writeFileSync(
    join(folder, 'main.sh'),
    '# Greets.\n#\n\n. ./lib/a.sh\n. /etc/os-release\n  # Twice.\na $#\n',
  )
  writeFileSync(join(folder, 'lib/a.sh'), 'a() {\n  . ./b.sh\n}\n')
  writeFileSync(join(folder, 'lib/b.sh'), 'echo "# @WORD@ $&"\n')
  const script = embedScript(relative('src', join(folder, 'main.sh')), { WORD: 'hello' })
  expect(script).toBe('a() {\n  echo "# hello $&"\n}\n. /etc/os-release\na $#')
})

it('fills in constants as they are, and refuses a script whose constant is missing', () => {
  const script = 'rm -rf @paths.old@/"$@" @COUNT@'
  expect(fillConstants(script, { paths: { old: '$&' }, COUNT: 0 })).toBe('rm -rf $&/"$@" 0')
  expect(() => fillConstants(script, { paths: {}, COUNT: 0 })).toThrow('@paths.old@')
  expect(() => fillConstants(script, { paths: { old: '/a' } })).toThrow('placeholder @COUNT@')
})

// dash runs no EXIT trap when a signal ends it, and these files may hold secrets.
it('a script that deletes its temporary files at its exit also does so at its time limit', () => {
  const scripts = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(path =>
    path.endsWith('.sh'),
  )
  const cleaning = scripts.filter(path => /trap 'rm .*EXIT/.test(readScript(path)))
  expect(cleaning.length).toBeGreaterThan(10)
  expect(cleaning.filter(path => !/trap '.*' .*\bTERM\b/.test(readScript(path)))).toEqual([])
})
