import { describe, expect, it } from 'vitest'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import { expandSteps } from '../../../src/procedures/customSteps/expand.ts'
import { runReal } from './real.ts'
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
    "'X', --version",
  ])('is code in [%s]', async words => {
    expect(await listCodes(`command: { argv: [${words}] }`)).toEqual(['RB0968'])
  })

  it.each([
    "command: { argv: [sh, -c, 'echo X'], user: ann, exits: [0, 1] }, register: y",
    "command: { argv: [a], unless: { argv: [sh, -c, 'echo X'] } }",
    "waitFor: { command: { argv: [sh, -c, 'echo X'] } }",
    "command: { argv: [sh], stdin: 'X' }",
    "command: { argv: [docker, exec, -i, db, bash, -s, --, one], stdin: 'echo X' }",
    "command: { shell: 'ssh other sh -e', stdin: 'X' }",
  ])('is code in %s', async keys => {
    expect(await listCodes(keys)).toEqual(['RB0968'])
  })

  it.each([
    `argv: [sh, -c, 'echo "$1"', sh, 'X']`,
    `shell: 'echo "$VALUE"', env: { VALUE: 'X' }`,
    "argv: [bash, /srv/script, -c, 'X']",
    "argv: [bash, /srv/script, -s], stdin: 'X'",
    "argv: [sh, -c, 'cat >/srv/value'], stdin: 'X'",
    "argv: ['/opt/X/bin/tool']",
    "argv: [python3, /srv/script, -c, 'X']",
    "argv: [grep, -c, 'X', /etc/hosts], user: ann, exits: [0, 1]",
    "argv: [ssh, -i, /key, 'X', uptime]",
    "shell: 'echo ${{ quote(facts.early) }} ${{ machine.hostname }}'",
  ])('is data in %s', async keys => {
    expect(await listCodes(`command: { ${keys} }`)).toEqual([])
  })
})

describe('a fact that the plan knows', () => {
  const { check } = writtenPlaybooks(`runbook: 1
name: own
hosts: { h1: 198.51.100.1 }
facts: { x: { argv: [ask] } }
vars: { same: '\${{ facts.x }}', mixed: '--name \${{ facts.x }}', own: 'a b', folder: '/srv/\${{ facts.x }}' }
steps:
`)
  const FILES = {
    'print.yml': 'vars: { word: }\nsteps: [{ name: Print, command: "printf [%s] ${{ vars.word }}" }]',
  }
  const query = { fact: 'step.answer', host: 'h1', args: { argv: ['ask'], format: 'text' } }
  const HOSTILE = `v1 copy'; "$(echo run)" \`echo run\` * \\\necho run`

  /** Returns the codes of the errors, or else what the step prints. */
  async function run(step: Json, value: string): Promise<string> {
    const written = JSON.stringify(step).replaceAll('X', '${{ facts.x }}')
    const { topology } = await check(`  - ${written.replace('{', '{ name: Use, ')}\n`, FILES)
    if (!topology) throw new Error('the playbook was refused')
    const { findings, selectedEntries } = expandSteps(topology, new Map([[factKey(query), { value }]]))
    if (findings.length > 0) return findings.map(({ code }) => code).join()
    const ops = selectedEntries.flatMap(({ steps }) => steps.flatMap(one => one.run))
    return ops.map(op => ('exec' in op ? runReal(op.exec).stdout : '')).join('')
  }

  it.each<Json>([
    { command: "printf '[%s]' X" },
    { command: `printf '[%s]' "X"` },
    { command: "printf '[%s]' 'X' | cat" },
    { command: `word=X; printf '[%s]' "$word"` },
    { command: `printf '[%s]' "$(printf %s X)"` },
    { command: "printf '[%s]' ${{ quote(facts.x) }}" },
    { command: "printf '[%s]' ${{ [facts.x].map(one, quote(one)).join(' ') }}" },
    { command: "printf '[%s]' ${{ vars.same }}" },
    { command: "printf '[%s]' ${{ hosts[0].vars.?same.orValue('') }}" },
    { command: "printf '[%s]' ${{ item.word }}", forEach: [{ name: 'a', word: 'X' }] },
    { uses: 'print.yml', with: { word: '${{ vars.same }}' } },
  ])('stays one word in %j', async step => {
    for (const value of [HOSTILE, 'v1 copy', 'v1']) expect(await run(step, value)).toBe(`[${value}]`)
  })

  it.each<Json>([
    { command: 'echo ${{ vars.mixed }}' },
    { command: 'echo "${{ quote(facts.x) }}"' },
    { command: 'sh -c "echo X"' },
    { command: 'eval echo X' },
    { command: 'echo echo X | sh' },
    { command: 'echo `echo X`' },
    { command: 'echo ${unset:-X}' },
    { command: 'true # X' },
    { command: 'cat <<END\nX\nEND' },
    { command: { argv: ['sh', '-c', 'echo X'] } },
    { command: { argv: ['true'], unless: 'eval X' } },
    { command: '${{ item.action }}', forEach: [{ name: 'a', action: { shell: 'echo X' } }] },
  ])('is refused in %j, unless it is a plain word', async step => {
    expect(await run(step, HOSTILE)).toMatch(/^RB0968/)
    expect(await run(step, 'v1')).not.toContain('RB')
  })

  it("leaves the playbook's own words alone", async () => {
    expect(await run({ command: "printf '[%s]' ${{ facts.x == 'a b' ? vars.own : '' }}" }, 'a b')).toBe(
      '[a][b]',
    )
  })

  it('is still a word if it is empty', async () => {
    expect(await run({ command: "printf '[%s]' X end" }, '')).toBe('[][end]')
  })

  it.each<Json>([
    { command: 'echo releases/X' },
    { command: 'echo "releases/X"/* && true' },
    { command: 'echo ${{ vars.folder }}' },
    { command: 'echo ${{ "releases/" + facts.x }}' },
    { command: { argv: ['echo', 'X/cache'] } },
    { command: { argv: ['true'], env: { FOLDER: '/srv/X' } } },
    { file: { path: '/nonexistent/releases/X', state: 'absent' } },
  ])('cannot make another path of %j', async step => {
    for (const value of ['', '..', 'a/../..']) expect(await run(step, value), value).toBe('RB0905')
  })
})
