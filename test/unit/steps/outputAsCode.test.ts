import { describe, expect, it } from 'vitest'
import { writtenPlaybooks } from './written.ts'

const HEAD = `runbook: 1
name: own
hosts: { h1: 198.51.100.1 }
facts: { early: { argv: [hostname] } }
vars: { passed: '\${{ facts.x }}' }
steps:
  - { name: Ask, command: hostname, register: x }
`

describe("a host's output in a command", () => {
  const { told } = writtenPlaybooks(HEAD)
  async function listCodes(keys: string): Promise<readonly string[]> {
    const lines = await told(`  - { name: Use, ${keys.replaceAll('X', '${{ facts.x }}')} }\n`)
    return lines.map(line => line.split(' ')[1] ?? '').filter(code => code !== 'RB0913')
  }

  it.each([
    "sh, -c, 'echo X'",
    "/bin/bash, -lc, 'X'",
    "bash, -eo, pipefail, -c, --, 'echo X'",
    "sudo, -u, ann, sh, -ec, 'echo X'",
    "env, A=b, timeout, '5', dash, -c, 'echo X'",
    "env, -S, 'echo X'",
    "docker, exec, db, sh, -c, 'echo X'",
    "su, '-', postgres, -c, 'echo X'",
    "su, '--command=echo X', postgres",
    "runuser, -l, ann, -c, 'echo X'",
    "flock, /run/a, -c, 'echo X'",
    "ssh, -p, '22', other, echo, 'X'",
    "python3, -u, -c, 'print(X)'",
    "perl, -le, 'print X'",
    "sh, -c, 'echo ${{ vars.passed }}'",
    "sh, -c, 'echo ${{ facts.early }}'",
  ])('is code in [%s]', async words => {
    expect(await listCodes(`command: { argv: [${words}] }`)).toEqual(['RB0968'])
  })

  it.each([
    "command: { argv: [sh, -c, 'echo X'], user: ann, exits: [0, 1] }, register: y",
    "command: { argv: [a], unless: { argv: [sh, -c, 'echo X'] } }",
    "command: { shell: 'echo ${{ facts.early }}' }",
    "waitFor: { command: { argv: [sh, -c, 'echo X'] } }",
  ])('is code in %s', async keys => {
    expect(await listCodes(keys)).toEqual(['RB0968'])
  })

  it.each([
    `argv: [sh, -c, 'echo "$1"', sh, 'X']`,
    `shell: 'echo "$VALUE"', env: { VALUE: 'X' }`,
    "argv: [bash, /srv/script, -c, 'X']",
    "argv: [python3, /srv/script, -c, 'X']",
    "argv: [grep, -c, 'X', /etc/hosts], user: ann, exits: [0, 1]",
    "argv: [ssh, -i, /key, 'X', uptime]",
    "shell: 'echo ${{ quote(facts.early) }} ${{ machine.hostname }}'",
  ])('is data in %s', async keys => {
    expect(await listCodes(`command: { ${keys} }`)).toEqual([])
  })
})
