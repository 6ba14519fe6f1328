import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { editPlaybook, operate, type Operated, succeed } from './operated.ts'

const HEAD = 'runbook: 1\nname: own\nprocedure: true\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }\n'
const NO_TERMINAL = new Error('there is no terminal')
const TYPO = '{ name: Verify, command: cat /tpyo }'

/** A step that adds its name to the host's /log. */
const logged = (name: string, keys = ''): string => `{ name: ${name}, command: echo ${name} >> /log${keys} }`
const readFile = (site: Operated, path = '/log', host = 'h1') =>
  site.simulation.hosts[host]?.files[path]?.content
const readLog = (site: Operated, host = 'h1') => readFile(site, '/log', host)?.trim().split('\n').join(' ')

async function open(steps: readonly string[], more = ''): Promise<Operated> {
  const site = await operate('own', `${HEAD}${more}steps:\n${steps.map(step => `  - ${step}\n`).join('')}`)
  onTestFinished(site.close)
  return site
}

async function fail(steps: readonly string[], more = '') {
  const site = await open(steps, more)
  const screen = await site.type('runbook apply own.yml --yes', NO_TERMINAL)
  expect(screen.code, screen.text).toBe(15)
  return { site, ...screen }
}

const fixTypo = (site: Operated): void => editPlaybook(site, '/tpyo', '/log')

describe('a failed run whose step was corrected', () => {
  it('is continued by the advice of a plain resume, with its values and without a repetition', async () => {
    const use = `{ name: Use, command: { shell: echo $WHO >> /log, env: { WHO: '\${{ facts.who }}' } } }`
    const { site, text } = await fail([
      logged('Save'),
      '{ name: Who, command: hostname, register: who }',
      TYPO,
      use,
    ])
    fixTypo(site)
    expect(text).toContain('If you correct the playbook, add --edited')
    const refused = await site.type('runbook resume')
    expect([refused.code, refused.next]).toEqual([
      13,
      [expect.stringMatching(/^runbook resume \S+ --edited$/)],
    ])
    expect((await site.type('runbook resume --edited', 'n')).code).toBe(19)
    expect(readLog(site)).toBe('Save')
    expect((await succeed(site, refused.next[0] ?? '')).text).toContain("edited: 'Verify on h1'")
    expect([readLog(site), readLog(site, 'h2')]).toEqual(['Save h1', 'Save h2'])
  })

  it('keeps the start time and the facts through two corrections', async () => {
    const stamp = (name: string) =>
      `{ name: ${name}, command: 'echo \${{ startTime() }} \${{ facts.before }} >> /log' }`
    const facts = 'facts: { before: { argv: [cat, /log], default: empty } }\n'
    const { site } = await fail(
      [stamp('A'), TYPO, stamp('B'), '{ name: Again, command: cat /wrnog }', stamp('C')],
      facts,
    )
    await site.sleep(90_000)
    fixTypo(site)
    expect((await site.type('runbook resume --edited')).code).toBe(15)
    editPlaybook(site, '/wrnog', '/log')
    expect((await succeed(site, 'runbook resume --edited')).text).not.toContain('RB0964')
    expect(readLog(site)).toMatch(/^(\d{8}-\d{6} empty) \1 \1$/)
  })

  it('shows the deletion of a file that the run has named after its start time', async () => {
    const path = '/srv/x-${{ startTime() }}'
    const remove = `{ name: Delete, file: { path: '${path}', state: absent } }`
    const { site } = await fail([`{ name: Make, command: 'touch ${path}' }`, TYPO, remove])
    editPlaybook(site, `  - ${TYPO}\n`, '')
    expect((await succeed(site, 'runbook resume --edited --dry-run')).text).toContain(
      'cannot be undone: Delete',
    )
  })

  it('goes on with the host at which a rolling change has stopped', async () => {
    const check = '{ name: Verify, when: host.name == "h2", command: cat /tpyo }'
    const { site } = await fail([
      `{ name: Roll, atOnce: 1, steps: [${logged('Stop')}, ${check}, ${logged('Start')}] }`,
    ])
    fixTypo(site)
    await succeed(site, 'runbook resume --edited')
    expect([readLog(site), readLog(site, 'h2')]).toEqual(['Stop Start', 'Stop Start'])
  })

  it('says which host is still drained, and puts it back', async () => {
    const drain = `drain: { on: [h2], out: 'echo out >> /log', back: 'echo back >> /log' }`
    const { site, text } = await fail([
      `{ name: Roll, hosts: h1, ${drain}, steps: [${logged('Stop')}, ${TYPO}] }`,
    ])
    expect(text).toContain('still out of the load balancer: h1')
    fixTypo(site)
    await succeed(site, 'runbook resume --edited')
    expect([readLog(site), readLog(site, 'h2')]).toEqual(['Stop', expect.stringMatching(/^out .*back$/)])
  })

  it('refuses any other plan that would repeat its steps, until it is abandoned', async () => {
    const { site } = await fail([logged('Save'), TYPO])
    for (const command of ['plan own.yml', 'apply own.yml --dry-run'])
      expect((await site.type(`runbook ${command}`)).text).toMatch(/RB0969.*repeats 'Save on h1'.*--edited/)
    await succeed(site, 'runbook abandon --yes')
    expect((await site.type('runbook plan own.yml')).text).not.toContain('RB0969')
  })

  it('refuses to repeat a finished step that differs although nobody has edited the playbook', async () => {
    const save = "{ name: Save, command: 'echo Save ${{ facts.before }} >> /log' }"
    const { site } = await fail([save, TYPO], 'facts: { before: { argv: [cat, /log], default: empty } }\n')
    const { code, text } = await site.type('runbook apply own.yml --yes', NO_TERMINAL)
    expect([code, text]).toEqual([12, expect.stringContaining('RB0969')])
    expect(readLog(site)).toBe('Save empty')
  })

  it('refuses a finished step that was renamed', async () => {
    const { site } = await fail([logged('Save'), TYPO])
    editPlaybook(site, 'name: Save', 'name: Keep')
    const { code, text } = await site.type('runbook resume --edited')
    expect([code, text]).toEqual([12, expect.stringContaining('may be the same work')])
  })

  it('runs a saved plan only if the playbook still gives it', async () => {
    const { site } = await fail([logged('Save'), TYPO, logged('End')])
    fixTypo(site)
    await succeed(site, 'runbook resume --edited --dry-run --out rest.json')
    expect((await site.type('runbook apply rest.json --yes')).text).toContain('--edited --plan rest.json')
    editPlaybook(site, 'echo End', 'echo Other')
    expect((await site.type('runbook resume --edited --plan rest.json --yes')).code).toBe(13)
    editPlaybook(site, 'echo Other', 'echo End')
    await succeed(site, 'runbook resume --edited --plan rest.json --yes')
    expect(readLog(site)).toBe('Save End')
  })

  it('lets --start-at repeat finished steps that were edited or renamed, and no earlier one', async () => {
    const { site } = await fail([logged('Save'), logged('Again'), logged('Old'), TYPO])
    fixTypo(site)
    editPlaybook(site, 'echo Again', 'echo Other')
    editPlaybook(site, 'name: Old', 'name: New')
    expect((await site.type('runbook resume --edited')).text).toContain('--start-at')
    editPlaybook(site, 'name: Save', 'name: Keep')
    expect((await site.type('runbook resume --edited --start-at Again')).code).toBe(12)
    editPlaybook(site, 'name: Keep', 'name: Save')
    const { text } = await succeed(site, 'runbook resume --edited --start-at Again')
    expect(text).not.toContain('not run again')
    expect(readLog(site)).toBe('Save Again Old Other Old')
  })

  it('does not advise --edited to someone who replans', async () => {
    const { site } = await fail([logged('Save'), TYPO])
    const { text } = await site.type('runbook resume --replan', 'n')
    expect(text).toContain('RB0969')
    expect(text).not.toContain('--edited')
  })

  it('measures again after a failed assert, and repeats nothing else', async () => {
    const measure = [
      '{ name: Measure, command: cat /log, register: log }',
      'assert: facts.log.endsWith("ready")',
    ]
    const { site, next } = await fail([
      logged('Save'),
      measure[0] ?? '',
      `{ name: Ready, ${measure[1]} }`,
      logged('End'),
    ])
    expect(next).toEqual([expect.stringMatching(/--edited --start-at Measure$/)])
    for (const { files } of Object.values(site.simulation.hosts))
      Object.assign(files['/log'] ?? {}, { content: 'Save\nready\n' })
    expect((await site.type('runbook resume --edited --start-at End')).code).toBe(64)
    await succeed(site, next[0] ?? '')
    expect(readLog(site)).toBe('Save ready End')
  })
})

describe('apply --start-at', () => {
  it('skips the earlier steps', async () => {
    const site = await open([logged('A'), `{ name: G, steps: [${logged('B')}] }`, logged('C')])
    await succeed(site, 'runbook apply own.yml --yes --start-at G')
    expect(readLog(site)).toBe('B C')
    expect((await site.type('runbook apply own.yml --yes --start-at D')).code).toBe(64)
  })

  it('refuses to skip an output that is needed', async () => {
    const site = await open([
      '{ name: Who, command: hostname, register: who }',
      logged('B'),
      `{ name: C, show: '\${{ facts.who }}' }`,
    ])
    const { code, text } = await site.type('runbook apply own.yml --yes --start-at B')
    expect([code, text, readLog(site)]).toEqual([12, expect.stringContaining('RB0970'), undefined])
  })
})

describe('a declared procedure', () => {
  it('asks in every run, and has no drift', async () => {
    const site = await open([
      '{ name: Sure, pause: Go on }',
      '{ name: Flag, file: { path: /flag, content: x } }',
    ])
    expect((await site.type('runbook status own.yml --json')).stdout).toMatch(/"drift": ?\[\]/)
    for (const _ of [1, 2]) {
      expect((await site.type('runbook apply own.yml --yes', NO_TERMINAL)).code).toBe(19)
      await succeed(site, 'runbook resume --answer yes')
    }
  })

  it.each([
    ['', 'h1'],
    [' --without h1', 'h2'],
    [' --limit h2', 'h2'],
  ])('runs a step once%s, and all hosts read its output', async (flags, host) => {
    const site = await open([
      '{ name: Who, once: true, command: hostname, register: who }',
      `{ name: S, show: 'by \${{ facts.who }}' }`,
    ])
    const { text } = await succeed(site, `runbook apply own.yml --yes${flags}`)
    expect(text).toContain(`h2: by ${host}`)
    expect(text).not.toContain(`by ${host === 'h1' ? 'h2' : 'h1'}`)
  })

  it('puts the start time into paths and files, also from a plan that was saved earlier', async () => {
    const vars = `vars: { file: '/release-\${{ startTime("%FT%T") }}' }\n`
    const site = await open(
      [`{ name: F, file: { path: '\${{ vars.file }}', content: '\${{ vars.file }}' } }`],
      vars,
    )
    await succeed(site, 'runbook plan own.yml --out plan.json')
    await site.sleep(5000)
    expect((await succeed(site, 'runbook apply plan.json --yes')).text).not.toContain('not in the plan')
    const path =
      Object.keys(site.simulation.hosts['h1']?.files ?? {}).find(name => name.startsWith('/release-')) ?? ''
    expect(Math.abs(Date.parse(`${path.slice('/release-'.length)}Z`) - Date.now())).toBeLessThan(3_600_000)
    expect(readFile(site, path)).toBe(path)
  })

  it('computes with an output in a message', async () => {
    const site = await open([
      `{ name: W, command: echo a b c, register: list }`,
      `{ name: S, show: '\${{ size(words(facts.list)) }} words' }`,
    ])
    expect((await succeed(site, 'runbook apply own.yml --yes')).text).toContain('h1: 3 words')
  })

  it('gives each use of a step file its own facts and outputs', async () => {
    const uses = (name: string, word: string) =>
      `{ name: ${name}, uses: lib/check.yml, with: { word: ${word} } }`
    const site = await open([logged('A')])
    mkdirSync(join(site.folder, 'lib'))
    writeFileSync(
      join(site.folder, 'lib/check.yml'),
      `vars: { word: }
facts: { before: { argv: [echo, '\${{ vars.word }}'] } }
steps:
  - { name: Measure, command: 'echo \${{ vars.word }}', register: now }
  - { name: Tell, show: '\${{ facts.before }} and \${{ facts.now }}' }
  - { name: Check, assert: facts.now == "good" }
`,
    )
    editPlaybook(site, logged('A'), `${uses('One', 'good')}\n  - ${uses('Two', 'bad')}`)
    const { text, next } = await site.type('runbook apply own.yml --yes', NO_TERMINAL)
    expect(text).toMatch(/h1: good and good.*h1: bad and bad/)
    expect(text).toContain('facts.two:now is "bad"')
    expect(next).toEqual([expect.stringMatching(/--edited --start-at 'Two: Measure'$/)])
    expect((await site.type(next[0] ?? '')).text).toMatch(/^(?!.*good and good).*bad and bad/)
  })
})

describe('a group that was cleaned up after an irreversible step', () => {
  const DROP = logged('Drop', ', risk: irreversible')
  const LOAD = '{ name: Load, command: cat /flag }'
  const ATTEMPT = 'Stop Dump Drop Mid Start'
  const mend = (site: Operated, host = 'h1'): void => {
    Object.assign(site.simulation.hosts[host]?.files ?? {}, { '/flag': { content: '', mode: '0644' } })
  }
  const findAdvice = (text: string, answer: string): string =>
    new RegExp(`runbook resume \\S+( --edited)? --assume \\S+=${answer}`).exec(text)?.[0] ?? 'no advice'

  async function failInGroup(
    steps = [logged('Stop'), logged('Dump'), DROP, logged('Mid'), LOAD],
    hosts = 'h1',
  ) {
    const site = await open([
      `{ name: G, hosts: ${hosts}, steps: [${steps.join()}], always: [${logged('Start')}] }`,
    ])
    editPlaybook(site, 'procedure: true\n', '')
    const { code, text } = await site.type('runbook apply own.yml --yes', NO_TERMINAL)
    expect(code, text).toBe(15)
    return site
  }

  it.each([
    ['', 'done', 'Mid Start'],
    ['', 'not-done', ATTEMPT],
    [' --edited', 'done', 'Mid Start'],
    [' --edited', 'not-done', ATTEMPT],
  ])('makes resume%s ask, and follows the answer %s', async (flags, answer, rest) => {
    const site = await failInGroup()
    mend(site)
    const { code, text } = await site.type(`runbook resume${flags}`)
    expect([code, readLog(site)]).toEqual([17, ATTEMPT])
    expect(text).toContain('Drop on h1: it is irreversible and has finished')
    await succeed(site, findAdvice(text, answer))
    expect(readLog(site)).toBe(`${ATTEMPT} ${rest}`)
  })

  const FAILING_DROP = '{ name: Drop, command: echo Drop >> /log && cat /flag, risk: irreversible }'

  it.each([
    ['', 'done', 'Mid Start'],
    ['', 'not-done', ATTEMPT],
    [' --edited', 'done', 'Mid Start'],
    [' --edited', 'not-done', ATTEMPT],
  ])('makes resume%s ask if that step has failed, and follows the answer %s', async (flags, answer, rest) => {
    const site = await failInGroup([logged('Stop'), logged('Dump'), FAILING_DROP, logged('Mid')])
    mend(site)
    const refused = await site.type('runbook apply own.yml --yes')
    expect([refused.code, refused.text]).toEqual([12, expect.stringContaining('RB0969')])
    const { code, text } = await site.type(`runbook resume${flags}`)
    expect([code, readLog(site)]).toEqual([17, 'Stop Dump Drop Start'])
    expect(text).toContain('Drop on h1: it is irreversible and may have done part of its work')
    await succeed(site, findAdvice(text, answer))
    expect(readLog(site)).toBe(`Stop Dump Drop Start ${rest}`)
  })

  it('does not ask about a failed step that has no changes before it', async () => {
    const site = await failInGroup([FAILING_DROP])
    mend(site)
    await succeed(site, 'runbook resume')
    expect(readLog(site)).toBe('Drop Start Drop Start')
  })

  it('does not ask about a step that has not begun', async () => {
    const site = await failInGroup([logged('Dump'), LOAD, DROP])
    mend(site)
    await succeed(site, 'runbook resume')
    expect(readLog(site)).toBe('Dump Start Dump Drop Start')
  })

  it('asks again after a second failure, and refuses a new plan until the run is abandoned', async () => {
    const site = await failInGroup()
    const goOn = findAdvice((await site.type('runbook resume')).text, 'done')
    expect((await site.type(goOn, NO_TERMINAL)).code).toBe(15)
    expect((await site.type('runbook resume')).code).toBe(17)
    for (const line of ['runbook apply own.yml --yes', 'runbook resume --replan --yes']) {
      const { code, text } = await site.type(line)
      expect([code, text]).toEqual([12, expect.stringContaining('RB0969')])
    }
    expect(readLog(site)).toBe(`${ATTEMPT} Mid Start`)
    mend(site)
    await succeed(site, 'runbook abandon')
    await succeed(site, 'runbook apply own.yml --yes')
  })

  it.each(['', ' --edited'])('keeps what another host saved before a deletion, in resume%s', async flags => {
    const dump = '{ name: Dump, hosts: h2, command: echo Dump >> /log && hostname, register: who }'
    const drop = '{ name: Drop, hosts: h1, command: { argv: [rm, -f, /srv/data] } }'
    const use = `{ name: Use, hosts: h2, command: { shell: echo $WHO >> /log, env: { WHO: '\${{ facts.who }}' } } }`
    const site = await failInGroup([dump, drop, LOAD, use], '[h1, h2]')
    for (const host of ['h1', 'h2']) mend(site, host)
    expect((await site.type('runbook apply own.yml --yes')).code).toBe(12)
    await succeed(site, findAdvice((await site.type(`runbook resume${flags}`)).text, 'done'))
    expect(readLog(site, 'h2')).toMatch(/^Dump (h2 )?Start h2 Start$/)
  })
})
