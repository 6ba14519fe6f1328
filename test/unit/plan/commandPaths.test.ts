import { describe, expect, it } from 'vitest'
import { normalizePath, findAccessedPaths, runsUnrecognizedProgram } from '../../../src/plan/commandPaths.ts'

const line = (text: string): unknown => findAccessedPaths(['sh', '-c', text])

describe('the paths that a command touches', () => {
  it.each([
    ['true', [], []],
    ['cat /etc/a', ['/etc/a'], []],
    ['cmp -s /srv/a "/srv/b c"', ['/srv/a', '/srv/b c'], []],
    ['test -e /srv/a || [ ! -f /var/run/b ]', ['/srv/a', '/run/b'], []],
    ["grep -q 'a b' /etc/c 2>/dev/null", ['/etc/c'], []],
    ['mkdir -p /srv/a/ && echo m1 > /srv/a/b', [], ['/srv/a', '/srv/a/b']],
    ['cp /srv/a /srv/b; rm -rf /srv/c', ['/srv/a'], ['/srv/b', '/srv/c']],
    ['! test /srv/a -nt /srv/b', ['/srv/a', '/srv/b'], []],
    ['cat </srv/a | tee /srv/b >/dev/null 2>&1', ['/srv/a'], ['/srv/b']],
  ])('%s', (text, reads, writes) => {
    expect(line(text)).toEqual({ reads, writes })
  })

  it.each([
    'systemctl restart a',
    'cat "$FILE"',
    'cat $(ls /srv)',
    'rm -rf /srv/*',
    'rm /srv/[ab]',
    'cat a',
    'cd /srv && touch a',
    'echo 1 > /proc/sys/vm/swappiness',
    'touch /srv/../etc/a',
    'ln -s /etc/a /srv/b',
    'mkdir -m 0755 /srv/a',
    'touch /srv/a & reboot',
    "cat 'open",
  ])('cannot be told from %s', text => {
    expect(line(text)).toBeUndefined()
  })

  it('cannot be told where a word is known only later', () => {
    expect(findAccessedPaths(['cat', { secret: 'env:FILE' }])).toBeUndefined()
    expect(findAccessedPaths(['cat', '/etc/a'])).toEqual({ reads: ['/etc/a'], writes: [] })
  })

  it('are named without the usual links', () => {
    expect(['/var/run/a', '/bin/sh', '/lib', '/library/', '/'].map(normalizePath)).toEqual([
      '/run/a',
      '/usr/bin/sh',
      '/usr/lib',
      '/library',
      '/',
    ])
  })
})

describe('a program that no distribution brings', () => {
  it.each<[string, boolean]>([
    ['systemctl restart a && /usr/bin/touch /srv/a', false],
    ['docker pull a/b; if test -e /srv/a; then rm /srv/a; fi', false],
    ["awk '{ print $1 }' /etc/passwd # /srv/run", false],
    ['A=1 apt-get update', false],
    ['/srv/setup --all', true],
    ['cd /srv; ./setup', true],
    ['A=1 python3 /srv/setup.py', true],
    ['curl -s https://x.example | sudo bash', true],
    ['$RUN now', true],
    ['ls $(/srv/which)', true],
  ])('%s', (text, expected) => {
    expect(runsUnrecognizedProgram(['sh', '-c', text])).toBe(expected)
  })

  it('is told from a list of words too', () => {
    expect(
      [['/srv/setup'], ['sh', '/srv/setup'], ['systemctl', 'stop', 'a']].map(runsUnrecognizedProgram),
    ).toEqual([true, true, false])
  })
})
