import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { readAndMaskSecrets } from '../../../src/adapters/secrets/secrets.ts'
import { CommandError, exits } from '../../../src/adapters/terminal/exit.ts'
import { findSopsReference } from '../../../src/plan/sopsFile.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import { forgetKnownSecrets } from '../../../src/run/redact.ts'
import { findProgram, whyMissing } from '../../support/programs.ts'
import { captureIo } from './captureIo.ts'
import { noHostOnLoopback, useHostOnLoopback } from './hostOnLoopback.ts'
import { typed } from './readLine.ts'

const PASSWORD = `p@ss "w'rd/é`
const KEY = 'first-line-of-key\nsecond-line-of-key\n'
const MANY = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`s${i}`, `value-of-${i}`]))

const skipReason = whyMissing('sops', 'age-keygen') ?? noHostOnLoopback

describe.skipIf(skipReason !== undefined)('a SOPS file', { timeout: 120_000 }, () => {
  const { folder, at, writePlaybook } = useHostOnLoopback()
  const read = (name: string): string => readFileSync(at(name), 'utf8')
  const withKey = (name: string) => ({ PATH: at('bin'), HOME: folder, SOPS_AGE_KEY_FILE: at(name) })
  const sops = (...args: string[]): string =>
    execFileSync(findProgram('sops') ?? '', args, { cwd: folder, env: withKey('key'), encoding: 'utf8' })
  function encrypt(name: string, text: string): void {
    writeFileSync(at(name), text)
    const recipient = execFileSync('age-keygen', ['-y', at('key')], { encoding: 'utf8' }).trim()
    sops('encrypt', '--age', recipient, '--in-place', name)
  }
  function writeSite(varsFile: string, steps: readonly object[], more: object = {}): void {
    writePlaybook(steps)
    writeFileSync(at('site.yml'), stringify({ ...parse(read('site.yml')), varsFiles: [varsFile], ...more }))
  }
  async function run(line: string, env: NodeJS.ProcessEnv = withKey('key')) {
    rmSync(at('starts'), { force: true })
    forgetKnownSecrets()
    const captured = captureIo(folder, { env })
    const code = await typed(line.split(' '), captured.io).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error
      captured.err += error.message
      return exits[error.exit]
    })
    const starts = existsSync(at('starts')) ? read('starts').length : 0
    return { code, text: captured.out + captured.err, starts }
  }
  const readSecret = (file: string, name: string, env: NodeJS.ProcessEnv = withKey('key')) => {
    writeSite(file, [{ show: 'hello' }])
    const reference = findSopsReference(loadPlaybook(at('site.yml')).topology?.vars?.[name]) ?? ''
    return () => readAndMaskSecrets([reference], { env, folder })(reference)
  }

  beforeAll(() => {
    for (const name of ['key', 'other-key']) execFileSync('age-keygen', ['-o', at(name)], { stdio: 'ignore' })
    mkdirSync(at('bin'))
    writeFileSync(at('if.liquid'), '{% if vars.debug %}on{% endif %}')
    const countingSops = `#!/bin/sh\nprintf . >>${at('starts')}\nexec ${findProgram('sops')} "$@"\n`
    writeFileSync(at('bin/sops'), countingSops, { mode: 0o755 })
    encrypt('many.yml', stringify({ ...MANY, db: PASSWORD, tls: { key: KEY } }))
    encrypt('few.yml', 'db: hunter22\nbig: 1234567890123456789\ndebug: false\nuser_unencrypted: app\n')
  })

  it('is decrypted once, and its file is reviewed without any secret', async () => {
    const template = `LEVEL={{ level }}
URL=postgres://app:{{ vars.db | url_encode }}@db/app
{{ vars.tls.key }}AUTH={{ vars.db | prepend: "app:" | base64_encode | url_encode }}
${Object.keys(MANY)
  .map(name => `${name}={{ vars.${name} }}\n`)
  .join('')}`
    writeFileSync(at('env.liquid'), template)
    const writeWithLevel = (level: string) =>
      writeSite('many.yml', [
        { template: { path: at('env'), source: 'env.liquid', variables: { level } } },
        { command: { argv: ['head', at('env')] } },
      ])
    writeWithLevel('info')
    for (const line of ['validate site.yml', 'plan site.yml --offline'])
      expect(await run(line, { PATH: at('bin') })).toMatchObject({ code: 0, starts: 0 })
    const applied = await run('apply site.yml --yes --verbose')
    expect(applied, applied.text).toMatchObject({ code: 0, starts: 1 })
    expect(read('env')).toContain(`app:p%40ss%20%22w%27rd%2F%C3%A9@db/app\n${KEY}AUTH=`)
    expect(read('env')).toContain('s199=value-of-199\n')
    expect(applied.text).toContain('AUTH=‹masked›')

    writeFileSync(at('env'), `${read('env')}by hand: forgotten-words\n`)
    writeWithLevel('debug')
    sops('set', 'many.yml', '["s7"]', '"rotated-value"')
    const planned = await run('plan site.yml -o plan.json --commands')
    const changes = planned.text.match(/(?<=^ *)[-+](?:\(hidden|[A-Zs]).*/gm) ?? []
    expect([...new Set(changes)], planned.text).toEqual([
      '-(hidden line)',
      '+LEVEL=debug',
      expect.stringMatching(/^\+s7=‹secret sops:many.yml#s7~\w{8}›$/),
    ])
    expect(planned.text).toMatch(/ URL=postgres:\/\/app:‹secret sops:many.yml#db~\w{8} \| url›@db\/app/)
    const runFiles = readdirSync(at('.runbook'), { recursive: true, encoding: 'utf8' })
    const stored = runFiles
      .filter(name => /\.(jsonl?|log)$/.test(name))
      .map(name => read(join('.runbook', name)))
    expect([applied.text, planned.text, read('plan.json'), ...stored].join('')).not.toMatch(
      /value-of|rotated|forgotten|line-of-key|p@ss|p%40ss/,
    )

    sops('set', 'many.yml', '["s7"]', '"not-approved"')
    expect((await run('apply plan.json --yes')).code).toBe(exits.stale)
    expect(read('env')).toContain('s7=value-of-7\n')
  })

  it('stops a run before any change if only a step that asks the host needs the missing key', async () => {
    const first = { file: { path: at('first'), content: 'x' } }
    const content = '${{ machine.family }} ${{ vars.db }}'
    for (const step of [
      { file: { path: at('second'), content } },
      { command: { argv: ['cat'], stdin: content } },
    ]) {
      writeSite('few.yml', [first, step])
      const { code, text } = await run('apply site.yml --yes', withKey('other-key'))
      expect(code, text).toBe(exits.unanswered)
      expect(text).toMatch(/few.yml cannot be decrypted: your key is not one of its recipients \(age1\w+\)/)
      expect(existsSync(at('first'))).toBe(false)
    }
  })

  it('names a missing key, a missing program, a damaged file and a changed value', () => {
    expect(readSecret('few.yml', 'big')()).toBe('1234567890123456789')
    expect(readSecret('few.yml', 'db', withKey('none'))).toThrow(/no key for age1\w+ was found/)
    expect(readSecret('few.yml', 'db', { PATH: folder })).toThrow(/no program 'sops'.*install it/)
    writeFileSync(at('edited.yml'), read('few.yml').replace(': app', ': root'))
    expect(readSecret('edited.yml', 'db')).toThrow(/edited.yml cannot be decrypted: it is damaged/)
    writeFileSync(at('edited.yml'), `\uFEFF${read('few.yml').replaceAll('\n', '\r\n')}`)
    const readAsPlanned = readSecret('edited.yml', 'db')
    expect(readAsPlanned()).toBe('hunter22')
    sops('set', 'edited.yml', '["db"]', '"another"')
    expect(readAsPlanned).toThrow("'db' in edited.yml has changed since the plan was made")
  })

  it('may be JSON, or have comments in a list', () => {
    encrypt('a.json', '{ "a.b": "dotted", "a": { "b": "nested" } }')
    expect(readSecret('a.json', 'a.b')()).toBe('dotted')
    encrypt('list.yml', 'list:\n  # a comment\n  - only\n')
    writeSite('list.yml', [{ show: 'hello' }])
    const { list } = loadPlaybook(at('site.yml')).topology?.vars ?? {}
    const references = (list as string[]).map(item => findSopsReference(item) ?? '')
    expect(references.map(readAndMaskSecrets(references, { env: withKey('key'), folder }))).toEqual(['only'])
  })

  it.each([
    ['a plain value', (text: string) => `added: hunter33\n${text}`, "bad.yml:1: 'added' is not encrypted"],
    ['a cut value', (text: string) => text.replace(/,type:str\]/, ''), "bad.yml:1: 'db' is damaged"],
    ['no metadata', (text: string) => text.replace(/^sops:[^]*/m, ''), "has no 'sops' section"],
  ])('with %s is refused without a key', async (_, damage, message) => {
    writeFileSync(at('bad.yml'), damage(read('few.yml')))
    writeSite('bad.yml', [{ show: 'hello' }])
    const { code, text } = await run('validate site.yml')
    expect(code).toBe(exits.invalid)
    expect(text).toContain(message)
    expect(text).not.toContain('hunter33')
  })

  it.each([
    [{ when: 'truthy(vars.debug)', show: 'x' }, {}, 'so it can only be passed on'],
    [{ template: { path: '/etc/x', source: 'if.liquid' } }, {}, 'a secret can only be printed'],
    [{ when: 'vars.big == 1', show: 'x' }, {}, 'so it can only be passed on'],
    [{ command: { argv: ['echo', '${{ toBase64(vars.db) }}'] } }, {}, 'a secret is not allowed here'],
    [{ show: 'x' }, { varsFiles: [{ text: 'few.yml' }] }, "'text' has a value that SOPS has encrypted"],
    [{ show: 'x' }, { ssh: { password: '${{ vars.user_unencrypted }}' } }, 'is not a secret for h1'],
  ])('refuses the misuse %j %j', async (step, more, message) => {
    writeSite('few.yml', [step], more)
    expect((await run('validate site.yml')).text.replaceAll(/\s+/g, ' ')).toContain(message)
  })

  it('gives its secrets to settings, also through another variable', () => {
    const more = { vars: { login: '${{ vars.db }}' }, ssh: { password: '${{ vars.login }}' } }
    writeSite('few.yml', [{ show: 'x' }], more)
    expect(loadPlaybook(at('site.yml')).topology?.hosts['h1']?.password?.secret).toMatch(/^sops:few.yml#db~/)
  })

  const WRITE_ENV = [{ name: 'Env', file: { path: '/etc/app.env', content: 'DB=${{ vars.db }}\n' } }]
  const WEB = {
    name: 'live',
    hosts: { w1: { address: '192.0.2.1', roles: ['web'] } },
    roles: { web: { varsFiles: ['secrets.yml'] } },
  }
  function writeBesideSecrets(subfolder: string, name: string, content: object): void {
    mkdirSync(at(subfolder))
    writeFileSync(at(`${subfolder}/${name}`), stringify(content))
    writeFileSync(at(`${subfolder}/secrets.yml`), read('few.yml'))
  }

  it('works for a role of an inventory in another folder', async () => {
    writeBesideSecrets('live', 'hosts.yml', { inventory: 1, ...WEB })
    writeFileSync(at('app.yml'), stringify({ runbook: 1, steps: WRITE_ENV }))
    const { text } = await run('plan app.yml -i live/hosts.yml --offline')
    expect(text).toContain('+DB=‹secret sops:live/secrets.yml#db~')
  })

  it('shows a changed value to a review that has no key', async () => {
    for (const version of ['old', 'new'])
      writeBesideSecrets(version, 'app.yml', { runbook: 1, ...WEB, steps: WRITE_ENV })
    const review = () => run('plan new/app.yml --offline --after old/app.yml', {})
    expect((await review()).text).not.toContain('DB=')
    sops('set', 'new/secrets.yml', '["db"]', '"another"')
    expect((await review()).text).toContain('+DB=‹secret sops:secrets.yml#db~')
  })

  it('is encoded alike by expressions, templates and an exported script', async () => {
    writeFileSync(
      at('all.liquid'),
      '{{ vars.db | url_encode }} {{ vars.db | json }} {{ vars.db | base64_encode }} {{ vars.db | quote }}',
    )
    const content =
      '${{ urlEncode(vars.db) }} ${{ toJson(vars.db) }} ${{ toBase64(vars.db) }} ${{ quote(vars.db) }}'
    writeSite('many.yml', [
      { file: { path: at('by-expression'), content } },
      { template: { path: at('by-template'), source: 'all.liquid' } },
    ])
    const script = (await run('plan site.yml --offline --format bash')).text
    const { code, text } = await run('apply site.yml --yes')
    expect(code, text).toBe(0)
    const wanted = `p%40ss%20%22w%27rd%2F%C3%A9 "p@ss \\"w'rd/é" cEBzcyAidydyZC/DqQ== 'p@ss "w'\\''rd/é'`
    expect([read('by-expression'), read('by-template')]).toEqual([wanted, wanted])
    const functions = script.match(/^(?:q|json|as_\w+)\(\).*/gm)?.join('\n')
    const print = `${functions}\nprintf %s "$(as_url "$0") $(json "$0") $(as_base64 "$0") $(as_shell "$0")"`
    expect(execFileSync('bash', ['-c', print, PASSWORD], { encoding: 'utf8' })).toBe(wanted)
  })
})
