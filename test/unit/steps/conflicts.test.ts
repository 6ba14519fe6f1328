import { describe, expect, it } from 'vitest'
import { writtenPlaybooks } from './written.ts'

describe('two steps that undo each other', () => {
  const { told } = writtenPlaybooks(
    'runbook: 1\nname: toy\nhosts: { m1: { address: 198.51.100.11 } }\nsteps:\n',
  )
  const check = (first: string, second: string) =>
    told(`  - { name: A, ${first} }\n  - { name: B, ${second} }\n`)

  it('are a firewall rule, and the whole configuration of nftables', async () => {
    expect(
      await check('firewall: { ports: [80] }', 'file: { path: /etc/nftables.conf, content: a }'),
    ).toEqual([expect.stringMatching(/RB0979 .*'B' overwrites/)])
  })

  it.each([
    ['service: { name: a }', 'service: { name: a.service, state: stopped }', 'service a not active'],
    [
      'service: { name: a, enabled: false }',
      'service: { name: a, state: restarted }, onChange: [A]',
      'service a enabled',
    ],
    ['package: { names: [a, b] }', 'package: { names: [b], state: absent }', 'package b absent'],
    ['package: { names: [a=1] }', 'package: { names: [a=2] }', 'with version 2'],
    ['user: { name: a, shell: /bin/sh }', 'user: { name: a, shell: /bin/bash }', 'with shell /bin/bash'],
    ['user: { name: a, state: absent }', 'user: { name: a }', 'user a present'],
    ['group: { name: a, gid: 1500 }', 'group: { name: a, gid: 1501 }', 'with gid 1501'],
    [
      'mount: { path: /a, source: /dev/a, type: xfs }',
      'mount: { path: /a, state: absent }',
      'mount /a absent',
    ],
    [
      'mount: { path: /a, source: /dev/a, type: xfs }',
      'mount: { path: /a, source: /dev/b, type: xfs }',
      '/dev/b',
    ],
    ['sysctl: { name: a.b, value: 1 }', 'sysctl: { name: a.b, value: 2 }', 'different content'],
    ['system: { timezone: UTC }', 'system: { timezone: Europe/Rome }', 'the timezone'],
    [
      'git: { url: /a, path: /srv/a, version: v1 }',
      'git: { url: /a, path: /srv/a, version: v2 }',
      'checkout /srv/a',
    ],
    ['firewall: { ports: [80] }', 'firewall: { ports: [80/tcp], state: absent }', 'rule for 80/tcp absent'],
    [
      "cron: { name: a, schedule: '@daily', command: a }",
      'cron: { name: a, state: absent }',
      'this step removes',
    ],
    [
      'file: { path: /srv/a, content: a }',
      `download: { url: 'https://x.example', path: /srv/a, sha256: ${'ab'.repeat(32)} }`,
      'sha256',
    ],
    [
      "file: { path: /srv/a, content: a, mode: '0644' }",
      "permissions: { path: /srv/a, mode: '0600' }",
      'mode of /srv/a to 0600',
    ],
    [
      'file: { path: /srv/a/b, content: a, owner: a }',
      'permissions: { path: /srv/a, owner: b, recursive: true }',
      'owner of /srv/a/b to b',
    ],
    ['file: { path: /srv/a, content: a }', 'replace: { path: /srv/a, match: a }', 'overwrites'],
    ['line: { path: /srv/a, line: a }', 'replace: { path: /srv/a, match: a, with: b }', 'undo each other'],
    [
      "block: { path: /a, content: a, marker: '#{mark}' }",
      "block: { path: /a, content: b, marker: '#{mark}' }",
      'undo each other',
    ],
    [
      'line: { path: /a, line: a 1, match: ^a, occurrence: last }',
      'line: { path: /a, line: a 2, match: ^a, occurrence: last }',
      'undo each other',
    ],
  ])('are found: %s and %s', async (first, second, words) => {
    expect(await check(first, second)).toEqual([
      expect.stringMatching(new RegExp(`^toy.yml:6:.* RB0916 .*${words}`)),
    ])
  })

  it.each([
    ['user: { name: a, groups: [a] }', 'user: { name: a, groups: [b], shell: /bin/sh }'],
    ['service: { name: a }', 'service: { name: a, state: reloaded }, onChange: [A]'],
    ['package: { names: [a] }', 'package: { names: [a=2] }'],
    ['system: { modules: [a] }', 'system: { modules: [b] }'],
    ['firewall: { ports: [80], from: 192.0.2.1 }', 'firewall: { ports: [80], state: absent }'],
    ['block: { path: /a, content: a }', 'block: { path: /a, content: b }'],
  ])('are not seen where they agree: %s and %s', async (first, second) => {
    expect(await check(first, second)).toEqual([])
  })
})
