import { beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { computeEffects } from '../../../src/plan/effects.ts'
import { createEffectForecaster } from '../../../src/plan/influence.ts'
import type { Step } from '../../../src/plan/step.ts'
import type { ActionSpec } from '../../../src/playbook/steps.ts'
import { made } from '../steps/toy.ts'

beforeAll(loadStepTools)

const file = (path: string, content = 'a'): ActionSpec => ({ kind: 'file', path, state: 'file', content })
const line = (path: string, text: string, state: 'present' | 'absent' = 'present'): ActionSpec => ({
  kind: 'line',
  path,
  line: text,
  state,
  create: false,
})
const link = (path: string, target = '/srv/b'): ActionSpec => ({ kind: 'file', path, state: 'link', target })
const unpacked = (path: string): ActionSpec => ({
  kind: 'download',
  path,
  url: 'https://x.example/a.tar',
  sha256: 'ab'.repeat(32),
  extract: '.',
})
const source: ActionSpec = {
  kind: 'packageSource',
  name: 'a',
  state: 'present',
  url: 'https://x.example',
  suites: ['./'],
}
const absent = (path: string): ActionSpec => ({ kind: 'file', path, state: 'absent' })
const folder = (path: string): ActionSpec => ({ kind: 'file', path, state: 'directory' })
const run = (shell: string, more: object = {}): ActionSpec => ({
  kind: 'command',
  shell,
  timeoutSeconds: 9,
  ...more,
})
const unless = (shell: string): ActionSpec => run('true', { unless: { shell } })
const creates = (path: string): ActionSpec => run(`touch ${path}`, { creates: path })
const service = (name: string, state: 'running' | 'stopped' = 'running'): ActionSpec => ({
  kind: 'service',
  name,
  state,
  enabled: true,
})
const pkg = (name: string, state: 'present' | 'absent' = 'present'): ActionSpec => ({
  kind: 'package',
  names: [name],
  state,
})
const user = (name: string): ActionSpec => ({ kind: 'user', name, state: 'present', system: false })
const group = (name: string): ActionSpec => ({ kind: 'group', name, state: 'present', system: false })
const sysctl: ActionSpec = { kind: 'sysctl', name: 'vm.swappiness', value: 10 }
const hostname: ActionSpec = { kind: 'system', hostname: 'web-1' }
const timezone: ActionSpec = { kind: 'system', timezone: 'UTC' }
const reboot: ActionSpec = { kind: 'reboot', withinSeconds: 600 }
const pause: ActionSpec = { kind: 'pause', message: 'Go on?', always: false }
const port: ActionSpec = { kind: 'waitFor', port: 80, withinSeconds: 9 }
const mount: ActionSpec = {
  kind: 'mount',
  path: '/mnt/a',
  state: 'mounted',
  source: 'nas:/a',
  type: 'nfs',
  options: 'rw',
}

/** What `earlier` does to the first question of `later`. */
function does(earlier: ActionSpec | Step, later: ActionSpec): string {
  const [, effects] = computeEffects('id' in earlier ? earlier : made(earlier))[0] ?? []
  const asking = made(later)
  const [check] = asking.goal
  return effects === undefined || check === undefined
    ? 'none'
    : createEffectForecaster(check, asking)(effects)
}

describe('what a step does to the answer of a later question', () => {
  it.each<[string, ActionSpec, ActionSpec, string]>([
    ['a file, to a command that may read anything', file('/etc/a'), unless('systemctl is-active a'), 'may'],
    ['a file, to a command that reads it', file('/etc/a'), unless('cmp /etc/a /srv/a'), 'may'],
    ['a file, to a command that reads others', file('/etc/a'), unless('cmp /etc/b /srv/a'), 'none'],
    ['a file, to itself with another text', file('/etc/a'), file('/etc/a', 'b'), 'breaks'],
    ['a file, to `creates` of it', file('/etc/a'), creates('/etc/a'), 'makes'],
    ['a file, to the absence of its folder', file('/etc/a/b'), absent('/etc/a'), 'breaks'],
    ['a file, to a line in it', file('/etc/a'), line('/etc/a', 'b'), 'may'],
    ['a line, to the file it is in', line('/etc/a', 'b'), file('/etc/a'), 'may'],
    ['a line, to `creates` of its file', line('/etc/a', 'b'), creates('/etc/a'), 'makes'],
    ['a line, to another one', line('/etc/a', 'b'), line('/etc/a', 'c'), 'none'],
    ['a link, to what lies behind it', link('/srv/a'), file('/srv/a/b'), 'may'],
    ['a link, to itself elsewhere', link('/srv/a'), link('/srv/a', '/srv/c'), 'breaks'],
    ['a file, to an archive unpacked over it', file('/srv/a'), unpacked('/srv/a'), 'may'],
    ['an archive, to a file in its folder', unpacked('/srv/a'), file('/srv/a/b'), 'may'],
    ['a folder that goes, to a line in it', absent('/etc/a'), line('/etc/a/b', 'c'), 'breaks'],
    [
      'a folder that goes, to the absence of a line',
      absent('/etc/a'),
      line('/etc/a/b', 'c', 'absent'),
      'makes',
    ],
    ['a command that names a file, to a line in it', run('sed -i s/a/b/ /etc/a'), line('/etc/a', 'c'), 'may'],
    ['a file, to another file', file('/etc/a'), file('/etc/ab'), 'none'],
    ['a file, to a service', file('/etc/a.conf'), service('a'), 'none'],
    ['a folder that goes, to what lies in it', absent('/srv/a'), file('/srv/a/b'), 'breaks'],
    ['a folder that goes, to itself', absent('/srv/a'), folder('/srv/a'), 'breaks'],
    ['a folder that goes, to the absence of a file in it', absent('/srv/a'), absent('/srv/a/b'), 'makes'],

    ['any command, to what a command asks', run('systemctl reload a'), unless('cat /srv/a'), 'may'],
    ['any command, to `creates`', run('systemctl reload a'), creates('/srv/a'), 'may'],
    ['any command, to a port', run('systemctl reload a'), port, 'may'],
    ['a command that touches a file, to one who reads it', run('touch /srv/a'), unless('cat /srv/a'), 'may'],
    ['a command that touches a file, to others', run('touch /srv/a'), unless('cat /srv/b'), 'none'],
    ['a command that touches a file, to that file', run('echo > /srv/a'), file('/srv/a'), 'may'],
    ['a command that touches a file, to a package', run('touch /srv/a'), pkg('a'), 'none'],
    ['a command, to a file it names', run('sed -i s/a/b/ /etc/a'), file('/etc/a'), 'may'],
    ['a command, to a file in a folder it names', run('cd /etc; rm a'), file('/etc/a'), 'may'],
    ['a command, to files that fit its pattern', run('rm /etc/a*'), file('/etc/ab'), 'may'],
    ['a command, to a file it does not name', run('docker pull a/b'), file('/etc/a'), 'none'],
    ['a command, to a service it names', run('systemctl stop a.service'), service('a'), 'may'],
    ['a command, to a service it does not name', run('systemctl stop b'), service('aa'), 'none'],
    ['an upgrade of all, to a package', run('apt-get -y dist-upgrade'), pkg('a=1'), 'may'],
    ['an upgrade of all, to a file', run('apt-get -y dist-upgrade'), file('/srv/a'), 'none'],
    ["a site's own program, to any file", run('/srv/setup --all'), file('/etc/a'), 'may'],
    ['a script, to any service', run('cd /srv && sh setup'), service('a'), 'may'],
    ['what was downloaded, to any package', run('curl -s https://x.example | sh'), pkg('a'), 'may'],

    [
      'a script of somebody else, to any service',
      run('cd /srv && sh setup', { user: 'a' }),
      service('b'),
      'may',
    ],
    [
      'a plain command with other codes, to others',
      run('touch /srv/a', { exits: [0, 1] }),
      service('a'),
      'none',
    ],
    ['a package, to a reboot', pkg('linux'), reboot, 'may'],
    ['any command, to a reboot', run('update-grub'), reboot, 'may'],
    ['a file, to a reboot', file('/etc/a'), reboot, 'none'],
    ['a reboot, to a service', reboot, service('a'), 'may'],
    ['a reboot, to a port', reboot, port, 'may'],
    ['a reboot, to a file', reboot, file('/etc/a'), 'none'],
    ['a reboot, to a file in memory', reboot, file('/run/a'), 'may'],
    ['a reboot, to a package', reboot, pkg('a'), 'none'],

    ['a service, to a command that asks anything', service('a'), unless('pgrep a'), 'may'],
    ['a service, to a command that reads its files', service('a'), unless('cat /var/lib/a/b'), 'may'],
    ['a service, to settings', service('a'), unless('grep b /etc/a'), 'none'],
    ['a service, to a port', service('a'), port, 'may'],
    ['a service, to a file', service('a'), file('/var/lib/a'), 'none'],
    ['a service, to another one', service('a'), service('b'), 'none'],
    ['a service, to itself by its other name', service('a', 'stopped'), service('a.service'), 'may'],

    ['a package, to what is to be absent', pkg('a'), absent('/etc/b'), 'may'],
    ['a package, to a file', pkg('a'), file('/etc/b'), 'none'],
    ['a package source, to packages', source, pkg('a'), 'none'],
    ['a package, to its own service', pkg('a'), service('a'), 'may'],
    ['a package, to another one', pkg('a'), pkg('b'), 'none'],
    ['a package, to one that is to be absent', pkg('a'), pkg('b', 'absent'), 'may'],

    ['a user, to a file of somebody else', user('a'), file('/etc/b'), 'none'],
    ['a user, to a file of his', user('a'), { ...file('/etc/b'), owner: 'a' } as ActionSpec, 'may'],
    ['a user, to the list of users', user('a'), unless('grep a /etc/passwd'), 'may'],
    ['a user, to the group of his name', user('a'), group('a'), 'may'],
    ['a group, to a file of its own', group('a'), { ...file('/etc/b'), group: 'a' } as ActionSpec, 'may'],
    ['a group, to another one', group('a'), group('b'), 'none'],
    ['a parameter, to a file', sysctl, file('/etc/a'), 'none'],
    ['a parameter, to who reads it', sysctl, unless('cat /proc/sys/vm/swappiness'), 'may'],
    ['a mount, to what lies below', mount, file('/mnt/a/b'), 'may'],
    ['a mount, to what lies beside', mount, file('/mnt/b'), 'none'],
    ['a mount, to a line of fstab', mount, line('/etc/fstab', 'b'), 'may'],
    ['a line of fstab, to a mount', line('/etc/fstab', 'b'), mount, 'may'],
    ['a host name, to a command that reads it', hostname, unless('grep -qx old /etc/hostname'), 'may'],
    ['a host name, to its file', hostname, file('/etc/hostname'), 'may'],
    ['a host name, to other files', hostname, unless('cat /etc/timezone'), 'none'],
    ['a file, to the host name in it', file('/etc/hostname'), hostname, 'may'],
    [
      'a command, to the time zone that it links',
      run('ln -sf /usr/share/zoneinfo/CET /etc/localtime'),
      timezone,
      'may',
    ],
    ['a time zone, to a command that reads it', timezone, unless('readlink /etc/localtime'), 'may'],
    ['a package source, to the package lists', source, unless('ls /var/lib/apt/lists'), 'may'],
    ['a user, to a file in the home folder', user('a'), line('/home/a/.ssh/authorized_keys', 'b'), 'may'],
    ['a user, to another one', user('a'), user('b'), 'none'],
    ['a question to a person, to anything', pause, unless('uptime'), 'none'],
    ['a wait, to anything', port, unless('uptime'), 'none'],
  ])('%s', (_, earlier, later, expected) => {
    expect(does(earlier, later)).toBe(expected)
  })

  it('a step that does not say what it touches, to anything', () => {
    const { touches: _, ...undeclared } = { ...made(file('/etc/a')), kind: 'step.future' as Step['kind'] }
    for (const later of [file('/srv/b'), unless('cat /etc/b'), service('b'), pkg('b'), port])
      expect(does(undeclared, later)).toBe('may')
  })

  it('a package source, to what can be upgraded', () => {
    const [, effects] = computeEffects(made(source))[0] ?? []
    const check = { fact: 'step.upgrades', host: 'm1', is: {} }
    expect(effects && createEffectForecaster(check, made(pkg('a')))(effects)).toBe('may')
  })

  it('a step of a product, to what commands ask, but to no file of others', () => {
    const { touches: _, ...command } = made(run('engine upgrade'))
    const upgrade: Step = { ...command, kind: 'engine.upgrade', id: 'engine.upgrade@m1' }
    expect(does(upgrade, unless('engine version'))).toBe('may')
    expect(does(upgrade, unless('test -x /usr/bin/engine'))).toBe('may')
    expect(does(upgrade, file('/etc/a'))).toBe('none')
    const note = run('mkdir -p /var/lib/a && echo m1 > /var/lib/a/b', {
      goal: { argv: ['cat', '/var/lib/a/b'] },
    })
    expect(does(upgrade, note)).toBe('none')
    const configure: Step = { ...upgrade, run: [{ write: '/etc/engine', content: '', mode: '0644' }] }
    expect(does(configure, file('/etc/engine'))).toBe('may')
  })
})
