import { expect, test } from 'vitest'
import { isChildlessProgram } from '../../../../src/hosts/protocol/simpleCommand.ts'

const isChildless = (text: string): boolean => isChildlessProgram({ argv: ['sh', '-c', text], env: {} })

test.each(['cat /a/b > /c', 'cat /a>>/b', 'mkdir -p /srv/a'])('a single process: %s', text => {
  expect(isChildless(text)).toBe(true)
})

test.each([
  ...[
    '',
    'docker ps',
    './cat',
    'X=1 cat',
    'cat; b',
    'cat && b',
    'cat | b',
    'cat &',
    'cat\nb',
    'cat $x',
    'cat `a`',
  ],
  ...['cat "b"', 'cat *', 'cat >', 'cat > b > c', 'cat < b', 'cat # b'],
])('needs a shell and a session: %j', text => {
  expect(isChildless(text)).toBe(false)
})

test('install is a single process when it makes a folder, but may start strip otherwise', () => {
  expect(isChildlessProgram({ argv: ['install', '-d', '-m', '0750', '/a'], env: {} })).toBe(true)
  expect(isChildlessProgram({ argv: ['install', '-s', '/a', '/b'], env: {} })).toBe(false)
})

test('the arguments of a program do not matter', () => {
  expect(isChildlessProgram({ argv: ['cat', '$x; y'], env: {} })).toBe(true)
  expect(isChildlessProgram({ argv: ['sh', 'cat'], env: {} })).toBe(false)
})
