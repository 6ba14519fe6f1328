import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { compilePlan, collectFindings } from '../../../src/compile/compile.ts'
import { playbookFact } from '../../../src/steps/language/playbookFacts.ts'
import { expandSteps } from '../../../src/procedures/customSteps/expand.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { findRuntimeValues } from '../../../src/plan/unknowns.ts'
import { showOp } from '../../../src/plan/show.ts'
import type { Json, Op } from '../../../src/plan/step.ts'
import { renderPlanBash } from '../../../src/views/bash.ts'
import { hasSecret } from '../../../src/views/fileChange.ts'
import { checkPlaybook, loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { buildSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { planAgainstSimulatedHosts } from '../../../src/workflow/plans/rehearsal.ts'
import { requireSamePlan } from '../../../src/workflow/runs/stale.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { facts as questions, products, createSetup } from './toy.ts'

const head = `runbook: 1
name: toy
hosts:
  a: { address: 198.51.100.1 }
  b: { address: 198.51.100.2, vars: { base: /opt } }
vars: { release: r4, base: /srv }
`
const release = 'facts: { release: { argv: [cat, /srv/release], default: none } }\n'
const onChange =
  'steps: [{ name: x, when: facts.release != vars.release, file: { path: /x, content: "${{ facts.release }}" } }]\n'

describe('facts of a playbook', () => {
  let folder = ''
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'facts-'))
  })
  afterAll(() => rmSync(folder, { recursive: true }))
  const check = async (rest: string, files: { readonly [name: string]: string } = {}) => {
    for (const [name, text] of Object.entries({ ...files, 'toy.yml': head + rest }))
      writeFileSync(join(folder, name), text)
    return checkPlaybook(join(folder, 'toy.yml'))
  }
  const listErrors = async (rest: string, files?: { readonly [name: string]: string }) =>
    (await check(rest, files)).diagnostics
      .filter(({ severity }) => severity === 'error')
      .map(one => `${one.line}:${one.column} ${one.code} ${one.message}; ${one.help ?? ''}`)
  const setUp = async (
    rest: string,
    files: { readonly [at: string]: string },
    beside?: { readonly [name: string]: string },
  ) => {
    const { topology, diagnostics } = await check(rest, beside)
    expect(diagnostics.filter(({ severity }) => severity === 'error')).toEqual([])
    if (topology === undefined) throw new Error('no playbook')
    const simulation = createBareSimulation(topology)
    for (const [at, content] of Object.entries(files)) {
      const [host = '', path = ''] = at.split(':')
      const on = simulation.hosts[host]
      if (on) on.files[path] = { content, mode: '0644' }
    }
    return { topology, ...createSetup(topology, simulation) }
  }
  const texts = (run: readonly Op[]) => run.flatMap(op => ('write' in op ? [op.content] : []))
  /** What the files of the steps get to say, by host. */
  const contents = async (
    rest: string,
    files: { readonly [at: string]: string },
    beside?: { readonly [name: string]: string },
  ) => {
    const { plan } = await (await setUp(rest, files, beside)).plan()
    return plan.steps.flatMap(({ host, run }) => texts(run).map(text => [host, text]))
  }

  it('are asked on each host with the first questions, and decide exactly', async () => {
    const on = await setUp(release + onChange, { 'a:/srv/release': 'r3\n', 'b:/srv/release': 'r4\n' })
    const { plan } = await on.plan()
    expect(plan.steps.map(({ host, run, given }) => [host, texts(run), given])).toEqual([
      ['a', ['r3'], undefined],
    ])
    expect(on.probes.slice(0, 2).every(words => words.includes('cat /srv/release'))).toBe(true)
  })

  it.each([
    ['command: \'${{ { "shell": "touch /srv/" + facts.release } }}\'', 'touch /srv/r3'],
    ['file: \'${{ { "path": "/x", "content": facts.release } }}\'', 'write /x'],
    ['command: \'${{ { "argv": ["touch", "/" + string(machine.root)] } }}\'', 'touch /true'],
  ])('may decide a whole action, as in %s', async (action, shown) => {
    const on = await setUp(`${release}steps: [{ name: x, hosts: a, ${action} }]\n`, {
      'a:/srv/release': 'r3\n',
    })
    const { plan } = await on.plan()
    expect(plan.steps.flatMap(({ run }) => run.map(showOp))).toEqual([expect.stringContaining(shown)])
  })

  it('are not run as a command unless the step says `shell`', async () => {
    const steps = "steps: [{ name: x, hosts: a, command: '${{ facts.release }}' }]\n"
    const on = await setUp(release + steps, { 'a:/srv/release': 'reboot\n' })
    expect(expandSteps(on.topology, (await on.plan()).facts).findings).toMatchObject([
      { code: 'RB0905', help: expect.stringContaining('{ shell: ') as string },
    ])
  })

  it('have their default where the command fails', async () => {
    expect(await contents(release + onChange, { 'b:/srv/release': 'r4\n' })).toEqual([['a', 'none']])
  })

  it('make a plan stale when they change', async () => {
    const { topology } = await setUp(`${release}steps: [{ name: x, file: { path: /x, content: x } }]\n`, {})
    const io = { cwd: folder, env: {}, err: () => undefined } as unknown as Io
    const good = await loadValidPlaybook('toy.yml', io)
    const saved = async (text: string) => {
      const simulation = createBareSimulation(topology)
      const on = simulation.hosts['a']
      if (on) on.files['/srv/release'] = { content: text, mode: '0644' }
      return buildSavedPlan(good, await planAgainstSimulatedHosts(good, simulation), 'live', {
        at: '2026-01-01T00:00:00.000Z',
      })
    }
    const before = await saved('r3')
    expect((await saved('r3')).digest).toBe(before.digest)
    const after = await saved('r2')
    expect(() => {
      requireSamePlan(before, after)
    }).toThrow(
      expect.objectContaining({
        exit: 'stale',
        message: expect.stringMatching(/hosts that changed: a\n.*cat.*r3.*r2/) as string,
      }) as Error,
    )
  })

  it('are a text, lines or JSON', async () => {
    const rest = (format: string, content: string, forEach = '') =>
      `facts: { some: { shell: cat /some, host: a, format: ${format} } }\nsteps: [{ name: x, hosts: [b], ${forEach} file: { path: "/x\${{ ${forEach === '' ? '1' : 'item'} }}", content: '${content}' } }]\n`
    expect(await contents(rest('text', '${{ facts.some }}'), { 'a:/some': ' 12 \n' })).toEqual([['b', '12']])
    expect(
      await contents(rest('lines', '${{ item }}', 'forEach: "${{ facts.some }}",'), {
        'a:/some': 'one\n\ntwo\n',
      }),
    ).toEqual([
      ['b', 'one'],
      ['b', 'two'],
    ])
    expect(await contents(rest('json', '${{ facts.some.port + 1 }}'), { 'a:/some': '{"port": 80}' })).toEqual(
      [['b', '81']],
    )
  })

  it('can be read in values, templates, and by what a file of steps is given', async () => {
    const files = { 'a:/srv/release': 'r3\n', 'b:/opt/release': 'r5\n' }
    const facts = 'facts: { release: { argv: [cat, "${{ vars.base }}/release"] } }\n'
    const template = `${facts}steps: [{ name: x, template: { path: /x, source: t.liquid } }]\n`
    expect(await contents(template, files, { 't.liquid': '{{ facts.release }}!' })).toEqual([
      ['a', 'r3!'],
      ['b', 'r5!'],
    ])
    const used = `${facts}steps: [{ uses: u.yml, with: { text: "\${{ facts.release }}" } }]\n`
    const inside = (text: string) => ({
      'u.yml': `vars: { text: }\nsteps: [{ name: x, file: { path: /x, content: "\${{ ${text} }}" } }]\n`,
    })
    expect(await contents(used, files, inside('vars.text'))).toEqual([
      ['a', 'r3'],
      ['b', 'r5'],
    ])
    expect(await listErrors(used.replace('${{ facts.release }}', 'x'), inside('facts.release'))).toEqual([
      expect.stringContaining("RB0904 'facts.release' cannot be used here"),
    ])
    const own = `${facts}steps: [{ name: x, template: { path: /x, source: t.liquid, variables: { facts: mine } } }]\n`
    expect(await contents(own, files, { 't.liquid': '{{ facts }}' })).toEqual([
      ['a', 'mine'],
      ['b', 'mine'],
    ])
  })

  it('leave a step open while their host was not seen', async () => {
    const { topology } = await setUp(release + onChange, {})
    const { selectedEntries: made, undecided } = expandSteps(topology, new Map())
    const [step] = made.flatMap(({ steps }) => steps)
    expect(undecided[0]).toMatchObject({ host: 'a', why: "'facts.release' must be read from a" })
    expect(step).toMatchObject({
      given: { condition: 'facts.release != vars.release', ask: { fact: 'step.answer', host: 'a' } },
    })
    expect(
      texts(step?.run ?? []).map(text => showOp({ ask: JSON.stringify(text), answer: {} }))[0],
    ).toContain('facts.release')
    const plan = compilePlan(topology, 'x', products, new Map())
    expect(forecastPlan(plan, new Map()).map(({ will }) => will)).toEqual(['depend', 'depend'])
    const observed = collectFindings(topology, products, new Map()).filter(({ code }) => code === 'RB0909')
    expect(observed[0]).toMatchObject({
      message: "'facts.release' must be read from a, and that host did not answer",
    })
  })

  it('refuse the plan where the command fails without a default', async () => {
    const rest = 'facts: { release: { argv: [cat, /srv/release] } }\n' + onChange
    const on = await setUp(rest, { 'b:/srv/release': 'r4\n' })
    const { facts } = await on.plan()
    const [wrong, ...more] = collectFindings(on.topology, products, facts)
    expect(more).toEqual([])
    expect(wrong).toMatchObject({ code: 'RB0920', severity: 'error', path: ['facts', 'release'] })
    expect(wrong?.message).toBe(
      "'cat /srv/release' ended with 1 on a: cat: /srv/release: No such file or directory",
    )
  })

  const failing = 'facts: { release: { argv: [cat, /srv/release] } }\n'
  const findOnBareHosts = async (steps: string, only?: readonly string[]) => {
    const on = await setUp(`${failing}steps: [${steps}]\n`, {})
    const { facts } = await on.plan()
    const scope = only && { only: { chosen: only, hosts: ['a', 'b'], steps: only } }
    return expandSteps({ ...on.topology, ...scope }, facts).findings
  }

  it.each([
    ['vars.release == "r1" && facts.release == "r1"', []],
    ['vars.release == "r4" && facts.release == "r1"', ['RB0920']],
    ['has(facts.release)', ['RB0920']],
    ['facts.?release.orValue("") == ""', ['RB0920']],
  ])('that fail count where an expression reaches them: %s', async (when, codes) => {
    const findings = await findOnBareHosts(`{ name: x, when: '${when}', file: { path: /x, content: a } }`)
    expect(findings.map(({ code }) => code)).toEqual(codes)
  })

  it('that fail advise to install earlier packages first, and that plan is not refused', async () => {
    const steps = `{ name: The app, package: { names: [app] } },
      { name: x, file: { path: /x, content: "\${{ facts.release }}" } }, { name: Later, package: { names: [b] } }`
    const [finding] = await findOnBareHosts(steps)
    expect(finding?.help).toMatch(/first run: runbook apply FILE --only 'step:The app'$/)
    expect(await findOnBareHosts(steps, ['The app'])).toEqual([])
  })

  it('that nothing uses on a host may fail there', async () => {
    const rest =
      'facts: { release: { argv: [cat, /srv/release] } }\n' + onChange.replace('when:', 'hosts: [b], when:')
    const on = await setUp(rest, { 'b:/srv/release': 'r3\n' })
    const { plan, facts } = await on.plan()
    expect(collectFindings(on.topology, products, facts)).toEqual([])
    expect(plan.steps.map(({ host }) => host)).toEqual(['b'])
  })

  const parse = (stdout: string, format: string, masked?: (text: string) => string): Json | undefined =>
    playbookFact.parse({ code: 0, stdout, stderr: '' }, { argv: ['x'], format }, masked)
  it('are read as they are, or not at all', () => {
    expect(parse('{"a": [1]}', 'json')).toEqual({ value: { a: [1] } })
    expect(parse('{', 'json')).toEqual({ exit: 0, why: 'printed no JSON' })
    expect(parse('x'.repeat(200_000), 'text')).toMatchObject({ exit: 0 })
    expect(parse('user hunter2', 'text', text => text.replace('hunter2', '***'))).toEqual({
      exit: 0,
      why: "printed a secret: the output of this command would be stored in the plan. To keep it out, add 'secret: true' to the command's entry under 'facts:'",
    })
    const lost = { code: 124, stdout: 'half', stderr: '', timedOut: true as const }
    expect(playbookFact.parse(lost, { argv: ['x'] })).toBeUndefined()
  })

  const token = 'facts: { token: { host: a, argv: [cat, /token], secret: true } }\n'
  const copy = `${token}steps: [{ name: x, hosts: [b], file: { path: /x, content: "t=\${{ facts.token }}\\n" } }]\n`
  it('that are secret are read just before use, and stand in no plan', async () => {
    const on = await setUp(copy, { 'a:/token': 'very-secret-token\n' })
    const first = await on.apply()
    expect(first.how).toEqual({ 'step.file@b:x': 'changed' })
    expect(on.simulation.hosts['b']?.files['/x']).toEqual({ content: 't=very-secret-token\n', mode: '0600' })
    expect((await on.apply()).how).toEqual({ 'step.file@b:x': 'already' })
    expect(JSON.stringify([first.plan, first.events, on.heard])).not.toContain('very-secret')
    const [op] = first.plan.steps[0]?.run ?? []
    expect(op && 'write' in op && hasSecret(op.content)).toBe(true)
  })

  it('that are secret may be what an earlier step leaves', async () => {
    const first =
      '{ name: First, hosts: [a], command: { shell: "echo very-secret-token > /token", creates: /token } }'
    const on = await setUp(copy.replace('steps: [', `steps: [${first}, `), {})
    const { plan, facts } = await on.plan()
    expect(forecastPlan(plan, facts).map(({ step: id, will }) => [id, will])).toEqual([
      ['step.command@a:first', 'run'],
      ['step.file@b:x', 'depend'],
    ])
    expect((await on.apply()).how).toEqual({ 'step.command@a:first': 'changed', 'step.file@b:x': 'changed' })
    expect(on.simulation.hosts['b']?.files['/x']?.content).toBe('t=very-secret-token\n')
    expect((await on.apply()).how).toEqual({ 'step.command@a:first': 'already', 'step.file@b:x': 'already' })
  })

  it('that are secret and cannot be read change nothing', async () => {
    const on = await setUp(copy, {})
    const { run, how } = await on.apply()
    expect(how).toEqual({ 'step.file@b:x': 'unobservable' })
    expect(run.outcome).toBe('failed')
    expect(on.simulation.hosts['b']?.files['/x']).toBeUndefined()
  })

  it('that are secret are read by a script for people too', async () => {
    const { topology } = await setUp(copy, {})
    const plan = compilePlan(topology, 'x', products, new Map())
    const report = {
      plan,
      digest: 'x',
      level: 'offline' as const,
      forecasts: forecastPlan(plan, new Map()),
      findings: [],
    }
    const script = renderPlanBash(report as unknown as Parameters<typeof renderPlanBash>[0], questions)
    expect(script).toMatch(/late late_1 a 'step.secretAnswer value' secret cat; [^]*judge held b/)
  })

  describe('with after', () => {
    const made = '{ name: Install, hosts: [a], command: { shell: "echo r5 > /made", creates: /made } }'
    const known = (more = ''): string =>
      `facts: { made: { host: a, argv: [cat, /made], after: Install${more} } }\n`
    const using = (keys: string): string => `steps: [${made}, { name: Use, hosts: [b], ${keys} }]\n`
    const willOf = async (on: Awaited<ReturnType<typeof setUp>>) => {
      const { plan, facts } = await on.plan()
      return forecastPlan(plan, facts).map(({ step: id, will, knownAfter }) => [id, will, knownAfter])
    }
    const [install, use] = ['step.command@a:install', 'step.file@b:use']

    it('are read just before use, and the plan says after which step', async () => {
      const on = await setUp(known() + using('file: { path: /x, content: "v=${{ facts.made }}" }'), {})
      expect(await willOf(on)).toEqual([
        [install, 'run', undefined],
        [use, 'depend', [install]],
      ])
      const { plan, how } = await on.apply()
      expect(how).toEqual({ [install]: 'changed', [use]: 'changed' })
      expect(on.simulation.hosts['b']?.files['/x']).toEqual({ content: 'v=r5', mode: '0644' })
      expect(findRuntimeValues(plan, forecastPlan(plan, new Map()))).toEqual([
        {
          ...{ fact: 'step.later', host: 'a', pick: 'facts.made', step: install, when: 'after' },
          usedBy: [use],
        },
      ])
      expect(await willOf(on)).toEqual([
        [install, 'hold', undefined],
        [use, 'hold', undefined],
      ])
    })

    it('may be there before, and then say nothing until the step has run', async () => {
      const on = await setUp(known() + using('file: { path: /x, content: "${{ facts.made }}" }'), {
        'b:/x': 'r4',
      })
      expect(await willOf(on)).toEqual([
        [install, 'run', undefined],
        [use, 'depend', [install]],
      ])
    })

    const conditions = (when: string): string =>
      known() + using(`when: '${when}', command: { argv: [touch, "/is-\${{ facts.made }}"] }`)
    it.each([
      ['facts.made != vars.release', true],
      ['facts.made == vars.release', false],
      ['facts.made.startsWith("r") && host.name in ["b"]', true],
    ])('decide by a condition when the step has run: %s', async (when, holds) => {
      const on = await setUp(conditions(when), {})
      const [, before] = await willOf(on)
      expect(before).toEqual(['step.command@b:use', 'depend', [install]])
      expect((await on.apply()).how).toEqual({
        [install]: 'changed',
        'step.command@b:use': holds ? 'changed' : 'already',
      })
      expect(on.simulation.hosts['b']?.files['/is-r5'] !== undefined).toBe(holds)
      // Nothing has to run before it now, so the plan knows.
      const [, after] = await willOf(on)
      expect(after).toEqual(['step.command@b:use', holds ? 'run' : 'hold', undefined])
    })

    it('change nothing where they cannot be read', async () => {
      const rest =
        known().replace('/made]', '/other]') +
        using('when: facts.made == "x", file: { path: /x, content: x }')
      const on = await setUp(rest, {})
      const { how, run } = await on.apply()
      expect(how).toEqual({ [install]: 'changed', [use]: 'unobservable' })
      expect(run.steps.get(use)?.failure).toMatchObject({
        detail: expect.stringMatching(/cat: \/other: No such file or directory/) as string,
      })
      expect(on.simulation.hosts['b']?.files['/x']).toBeUndefined()
    })

    it('make each host wait for the host that tells them', async () => {
      const everywhere = made.replace('hosts: [a], ', '')
      const rest = `${known()}steps: [${everywhere}, { name: Use, file: { path: /x, content: "\${{ facts.made }}" } }]\n`
      const on = await setUp(rest, {})
      await on.apply()
      expect(on.simulation.hosts['b']?.files['/x']?.content).toBe('r5')
    })

    it('have their default, and hold for groups, files of steps and members of JSON', async () => {
      const file = {
        'u.yml': 'vars: { port: }\nsteps: [{ name: x, file: { path: /x, content: "${{ vars.port }}" } }]\n',
      }
      const rest = `${known(', format: json, default: { port: 80 }').replace('/made]', '/other]')}steps: [${made}, { uses: u.yml, hosts: [b], when: facts.made.port == 80, with: { port: "\${{ facts.made.port }}" } }]\n`
      const on = await setUp(rest, {}, file)
      expect((await on.apply()).how).toEqual({ [install]: 'changed', 'step.file@b:u.x': 'changed' })
      expect(on.simulation.hosts['b']?.files['/x']?.content).toBe('80')
    })

    it.each([
      ['"${{ facts.made.port }}"', 'vars.given == 80', 'changed'],
      ['"${{ facts.made.port }}"', 'vars.given != 80', 'already'],
      ['"${{ facts.made.tls }}"', 'vars.given.on', 'changed'],
      ['"${{ facts.made.tls.on }}"', 'vars.given', 'changed'],
      ['"${{ facts.made.tls.ca }}"', 'vars.given == null', 'changed'],
      ['"${{ facts.made }}"', 'vars.given.port == 80', 'changed'],
      ['"${{ facts.made.prot }}"', 'vars.given == 80', 'unobservable'],
      ['{ port: "${{ facts.made.port }}" }', 'vars.given.port == 80', 'changed'],
      ['{ port: "${{ facts.made.port }}" }', 'vars.given.port != 80', 'already'],
      ['{ port: "${{ facts.made.port }}" }', 'has(vars.given) && vars.given["po" + "rt"] == 80', 'changed'],
      ['{ port: "${{ facts.made.port }}" }', 'vars.given == {"port": 80}', 'changed'],
      ['{ port: "${{ facts.made.port }}" }', 'vars.given in [{}, {"port": 80}]', 'changed'],
      ['{ ca: "${{ facts.made.tls.ca }}" }', 'vars.given.ca == null', 'changed'],
      ['{ tls: "${{ facts.made.tls }}" }', 'has(vars.given.tls.on)', 'changed'],
      ['["${{ facts.made.port }}"]', '80 in vars.given', 'changed'],
      ['["${{ facts.made.port }}"]', 'vars.given.exists(port, port == 80)', 'changed'],
      ['{ port: "${{ facts.made.port }}" }', 'vars.?given.?port.orValue(1) == 80', 'changed'],
      ['{ port: "${{ facts.made.port }}" }', 'vars["giv" + "en"].port == 80', 'changed'],
      ['{ tls: "${{ facts.made.tls.on }}" }', 'isYes(vars.given.tls)', 'changed'],
      ['[1, "${{ facts.made.port }}"]', 'vars.given[1] == 80', 'changed'],
      [`["\${{ facts.made.port }}", '\${{ secret("env:KEY") }}']`, 'vars.given[0] == 80', 'changed'],
    ])('give a condition in a file of steps what is passed: %s, %s', async (given, when, expected) => {
      const file = `vars: { given: }\nsteps: [{ name: x, when: '${when}', file: { path: /x, content: x } }]\n`
      const fact = known(', format: json, default: { port: 80, tls: { on: true, ca: null } }')
      const steps = `steps: [${made}, { uses: u.yml, hosts: [b], with: { given: ${given} } }]\n`
      const on = await setUp(fact.replace('/made]', '/other]') + steps, {}, { 'u.yml': file })
      expect((await on.apply()).how['step.file@b:u.x']).toBe(expected)
    })

    const passInMap = (keys: string, port = '"${{ facts.made.port }}"') => {
      const fact = known(', format: json, default: { port: 80 }').replace('/made]', '/other]')
      const steps = `steps: [${made}, { uses: u.yml, hosts: [b], with: { given: { name: web, port: ${port} } } }]\n`
      return setUp(fact + steps, {}, { 'u.yml': `vars: { given: }\nsteps: [{ name: x, ${keys} }]\n` })
    }
    const write = (content: string): string => `file: { path: /x, content: '\${{ ${content} }}' }`

    it.each([
      'vars.given.name == "web"',
      'vars.given["name"] == "db"',
      'vars.given[?"name"].hasValue()',
      'has(vars.given.port) && "port" in vars.given && size(vars.given) == 2',
      'has(vars.other) && vars.given.port == 80',
      'vars.given == {} || null == vars.given || vars.given == [] || vars.given == ""',
      'vars.given != {"name": "web"} && vars.given != vars.given.name',
      'vars.given in [{}, null]',
      'vars.?given.hasValue() && vars.?given.orValue({}) != {}',
      'type(vars.given) == map && vars.given.exists(key, key == "port")',
    ])('leave a condition to the plan if it does not need them: %s', async when => {
      const keys = `when: '${when}', ${write('1')}`
      const [nested, literal] = [await passInMap(keys), await passInMap(keys, '80')]
      const listSteps = async (on: typeof nested) =>
        (await on.apply()).plan.steps.filter(({ host }) => host === 'b')
      expect(await listSteps(nested)).toEqual(await listSteps(literal))
    })

    it.each([
      write('vars.given.port'),
      write('merge(vars.given, {}, false).port'),
      write('vars.given.port != null ? vars.given.port : 1'),
      `forEach: ['\${{ vars.given }}'], when: item.port == 80, ${write('item.port')}`,
    ])('are passed on from inside a map: %s', async keys => {
      const on = await passInMap(keys)
      await on.apply()
      expect(on.simulation.hosts['b']?.files['/x']?.content).toBe('80')
    })

    it.each([
      [
        known().replace('after: Install', 'after: Instal') +
          using('file: { path: /x, content: "${{ facts.made }}" }'),
        "RB0921 no step, group or product is called 'Instal'; did you mean 'Install'?",
      ],
      [
        `${known()}steps: [{ name: Use, file: { path: /x, content: "\${{ facts.made }}" } }, ${made}]\n`,
        "RB0921 'Use' uses 'facts.made' too early: that fact is known only after 'Install'",
      ],
      [
        known() + using('file: { path: "/x/${{ facts.made }}", content: x }'),
        "RB0921 '/x/${{ facts.made }}' is known only during the run",
      ],
      [
        known() + using('forEach: "${{ facts.made }}", file: { path: "/${{ item }}", content: x }'),
        "RB0905 'forEach' needs a list or a map, but 'facts.made' is a text; write ${{ lines(facts.made) }}",
      ],
      [
        known() + using('file: { path: /x, content: "${{ facts.made + vars.release }}" }'),
        "RB0921 'facts.made + vars.release' needs 'facts.made', which is known only during the run",
      ],
      [
        known(', format: lines') + using('when: "facts.made == []", file: { path: /x, content: x }'),
        "RB0903 'made' is known only after 'Install', so it cannot have 'format: lines'",
      ],
    ])('%s is refused', async (rest, words) => {
      const observed = await listErrors(rest)
      expect(observed).toHaveLength(1)
      expect(observed[0]).toContain(words)
    })
  })

  const step = (keys: string): string => `steps: [{ name: x, ${keys} }]\n`
  const say = (text: string): string => step(`file: { path: /x, content: "\${{ ${text} }}" }`)
  it.each([
    [release + say('facts.relase'), "RB0904 no fact is called 'relase'; did you mean 'release'?"],
    [
      release + step('when: facts.relase == "x", pause: { message: x }'),
      "RB0904 no fact is called 'relase'; did",
    ],
    [say('facts.release'), "RB0904 no fact is called 'release'; define it under 'facts'"],
    [token + step('command: { argv: [echo, "${{ facts.token }}"] }'), 'RB0906 a secret is not allowed here'],
    [token + step('when: facts.token == "x", pause: { message: x }'), "RB0904 'facts.token == "],
    [
      'facts: { a: { argv: [x], shell: y } }\n' + say('1'),
      "RB0903 a command needs exactly one of 'argv' and 'shell'",
    ],
    ['facts: { a: {} }\n' + say('1'), "RB0903 a command needs exactly one of 'argv' and 'shell'"],
    ['facts: { a: { argv: [x], hots: a } }\n' + say('1'), 'hots'],
    ['facts: { a: { argv: [x], host: c } }\n' + say('1'), "RB0201 no host 'c' under 'hosts'"],
    ['facts: { a-b: { argv: [x] } }\n' + say('1'), "RB0907 'a-b' cannot be the name of a fact"],
    [
      'facts: { a: { argv: [x], default: 1 } }\n' + say('1'),
      "RB0907 the default of 'a' is a number, but must be a text",
    ],
    [
      'facts: { a: { argv: [x], format: lines, default: x } }\n' + say('1'),
      "RB0907 the default of 'a' is a text, but must be a list of texts",
    ],
    [
      'facts: { a: { argv: [x], secret: true, default: x } }\n' + say('1'),
      "RB0903 a secret fact cannot have 'default'",
    ],
    [
      'facts: { a: { argv: [x], secret: true, format: json } }\n' + say('1'),
      "RB0903 a secret fact cannot have 'format'",
    ],
    [
      'facts: { a: { argv: ["${{ machine.cpus }}"] } }\n' + say('1'),
      "RB0904 a fact's command cannot use 'machine'",
    ],
    [
      'facts: { a: { argv: ["${{ facts.b }}"] }, b: { argv: [x] } }\n' + say('1'),
      "RB0904 'facts.b' cannot be used here",
    ],
    [
      'facts: { a: { argv: ["${{ secret(\'env:X\') }}"] } }\n' + say('1'),
      'RB0906 a secret is not allowed here',
    ],
  ])('%s is refused', async (rest, words) => {
    const observed = await listErrors(rest)
    expect(observed).toHaveLength(1)
    expect(observed[0]).toContain(words)
  })
})
