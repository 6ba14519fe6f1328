import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { readResults, renderResults, runAllSuites, selectSuites } from '../../scripts/runAllSuites.ts'
import { type Suite, suites } from '../../scripts/suites.ts'
import { hideEarlierSigintListeners } from '../support/ownSignals.ts'

describe('the table of suites', () => {
  it('has each name once', () => {
    expect(new Set(suites.map(({ id }) => id)).size).toBe(suites.length)
  })

  it('names only files that exist', () => {
    const paths = suites.flatMap(({ command }) => command.match(/(?<=^| )(?:test|scripts|\.ci)\/\S+/g) ?? [])
    expect(paths.length).toBeGreaterThan(40)
    expect(paths.filter(path => !existsSync(path))).toEqual([])
  })

  it('has each file of the lab in one suite', () => {
    const named = suites.flatMap(({ command }) => command.match(/\w+\.lab\.test\.ts/g) ?? [])
    const files = readdirSync('test/lab').filter(name => name.endsWith('.lab.test.ts'))
    expect(named.toSorted()).toEqual(files.toSorted())
  })

  it('runs every suite that CI leaves out within any three nights', () => {
    const dates = ['2027-01-30', '2027-01-31', '2027-02-01'].map(date => Date.parse(date))
    const run = new Set(dates.flatMap(nowMs => selectSuites(suites, ['night'], nowMs)))
    expect(suites.filter(suite => !run.has(suite)).map(({ id }) => id)).toEqual([
      'sim/pull-requests',
      'sim/mutation',
      'lab/quick',
      'lab/first-restic',
      'lab/quick-starts',
      'lab/engine-upgrade',
      'lab/one-moment',
      'lab/kernel',
      'lab/pipelines',
      'lab/roles',
    ])
  })

  it.each([
    ['release', 3, 120],
    ['night-1', 2, 330],
    ['night-2', 2, 330],
    ['night-3', 2, 330],
  ])('plans %s, in %i lanes, for at most %i minutes', (name, lanes, limit) => {
    const chosen = selectSuites(suites, [name])
    const shares = chosen.map(({ minutes, runsAlone }) => (runsAlone ? minutes : minutes / lanes))
    const longest = Math.max(...chosen.map(({ minutes }) => minutes))
    expect(shares.reduce((sum, share) => sum + share, longest)).toBeLessThanOrEqual(limit)
  })

  it('lists the names of a group when given an unknown one', () => {
    const argv = ['--import', 'tsx', 'scripts/testOne.ts', 'sim', 'swep']
    const { status, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' })
    expect(stderr).toMatch(/no suite 'swep'[^]*names: .*\bsweep, /)
    expect(status).toBe(64)
  })
})

describe('test:all', () => {
  let folder = ''
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'runbook-suites-'))
    writeFileSync(join(folder, 'calls'), '')
  })
  afterEach(() => rmSync(folder, { recursive: true }))
  hideEarlierSigintListeners()

  const fakeSuite = (id: string, script = 'true'): Suite => ({
    id,
    tier: 'release',
    minutes: 1,
    command: `sh -c 'echo ${id} >>${folder}/calls; ${script}'`,
  })
  const readCalls = (): string[] => readFileSync(join(folder, 'calls'), 'utf8').split('\n').filter(Boolean)
  const run = (chosen: readonly Suite[], commit = 'c1', again = false) =>
    runAllSuites(chosen, { folder, readCommit: () => commit, again, lanes: 1, print: () => undefined })

  /** Stands in for vitest: writes a report where it is told to, and exits. */
  function fakeVitest(report: object, exitCode: number): Suite {
    mkdirSync(join(folder, 'bin'))
    const script = `#!/bin/sh\nfor last; do :; done\necho '${JSON.stringify(report)}' >"\${last#*=}"\nexit ${exitCode}\n`
    writeFileSync(join(folder, 'bin/vitest'), script, { mode: 0o755 })
    return { ...fakeSuite('unit'), command: 'vitest run', env: { PATH: `${folder}/bin:/usr/bin:/bin` } }
  }

  it('runs the suites in order, and goes on after one that fails', async () => {
    expect(await run([fakeSuite('a', 'exit 3'), fakeSuite('b')])).toBe('red')
    expect(readCalls()).toEqual(['a', 'b'])
    expect(readResults(folder)).toMatchObject([
      { suite: 'a', commit: 'c1', passed: 0, failed: 1 },
      { suite: 'b', commit: 'c1', passed: 1, failed: 0 },
    ])
  })

  it("starts the longest suite first, with its tier's arguments", async () => {
    const long = { ...fakeSuite('b', `echo $0 >>${folder}/calls`), minutes: 2, tierArgs: ['all'] }
    await run([fakeSuite('a'), long])
    expect(readCalls()).toEqual(['b', 'all', 'a'])
  })

  it('gives each lane a lab, and prints each result as it ends, with the output of a failure', async () => {
    const notePrefix = `touch ${folder}/$RUNBOOK_LAB_PREFIX`
    const waitForOthers = `until [ -e ${folder}/labu ] && [ -e ${folder}/labx ]; do sleep 0.05; done`
    const chosen = [
      fakeSuite('a', `${waitForOthers}; echo what went wrong; exit 1`),
      fakeSuite('b', `echo all is well; ${notePrefix}`),
      fakeSuite('c', notePrefix),
    ]
    const lines: string[] = []
    const print = (line: string) => lines.push(line)
    await runAllSuites(chosen, { folder, readCommit: () => 'c1', again: false, lanes: 3, print })
    expect(lines.join('\n')).toContain('== b: ok, 1 passed, 0 failed')
    expect(lines.join('\n')).toContain('what went wrong\n== a: FAILED, 0 passed, 1 failed')
    expect(lines.join('\n')).not.toContain('all is well')
  })

  it('starts no lab while a suite runs that must be alone', async () => {
    const alone = { ...fakeSuite('a', `sleep 0.3; echo a ended >>${folder}/calls`), runsAlone: true as const }
    await runAllSuites([fakeSuite('lab/b'), alone], {
      folder,
      readCommit: () => 'c1',
      again: false,
      lanes: 3,
      print: () => undefined,
    })
    expect(readCalls()).toEqual(['a', 'a ended', 'lab/b'])
  })

  it('goes on with the suite that was interrupted', async () => {
    const interruptOnce = `[ -e ${folder}/once ] || { touch ${folder}/once; kill -INT $PPID; exec sleep 20; }`
    const chosen = [fakeSuite('a'), fakeSuite('b', interruptOnce), fakeSuite('c')]
    expect(await run(chosen)).toBe('interrupted')
    expect(await run(chosen)).toBe('green')
    expect(readCalls()).toEqual(['a', 'b', 'b', 'c'])
  })

  it('stays red when an earlier round failed at the same commit', async () => {
    await run([fakeSuite('a', 'false')])
    expect(await run([fakeSuite('a'), fakeSuite('b')])).toBe('red')
    expect(readCalls()).toEqual(['a', 'b'])
  })

  it('repeats a suite at another commit, and with --again', async () => {
    await run([fakeSuite('a', 'false')])
    expect(await run([fakeSuite('a')], 'c2')).toBe('green')
    expect(await run([fakeSuite('a')], 'c1', true)).toBe('green')
    expect(readCalls()).toEqual(['a', 'a', 'a'])
  })

  it('takes a suite that this machine cannot run for neither passed nor failed, and is red', async () => {
    expect(await run([fakeSuite('a', 'exit 69')])).toBe('red')
    expect(readResults(folder)).toMatchObject([{ passed: 0, failed: 0 }])
  })

  const unloadable = { status: 'failed', assertionResults: [] }
  it.each([
    ['passed tests', 7, 0, [], 0, 0, 'green'],
    ['failed tests, and a file that cannot be loaded', 7, 2, [unloadable], 1, 3, 'red'],
    ['a crash after passed tests as a failure', 7, 0, [], 1, 1, 'red'],
    ['a suite that skipped every test as red', 0, 0, [], 0, 0, 'red'],
  ])('counts %s', async (_, passed, numFailedTests, testResults, exitCode, failed, outcome) => {
    const suite = fakeVitest({ numPassedTests: passed, numFailedTests, testResults }, exitCode)
    expect(await run([suite])).toBe(outcome)
    expect(readResults(folder)).toMatchObject([{ passed, failed }])
  })

  it('selects suites by name or group, and refuses an unknown name', () => {
    const all = ['test', 'sim/sweep', 'sim/sweep-losses', 'lab/a', 'lab/b'].map(id => fakeSuite(id))
    const selected = selectSuites(all, ['lab', 'sim/sweep'])
    expect(selected.map(({ id }) => id)).toEqual(['sim/sweep', 'lab/a', 'lab/b'])
    expect(() => selectSuites(all, ['lab/c'])).toThrow('no such suite: lab/c')
  })

  it("prints each suite's result at this commit, or else its latest", () => {
    const results = [
      { suite: 'test', commit: 'c1', passed: 5779, failed: 0, minutes: 6.04 },
      { suite: 'test', commit: 'c2', passed: 1, failed: 1, minutes: 1 },
      { suite: 'lab/a', commit: 'c2', passed: 3, failed: 2, minutes: 12.5 },
    ]
    const all = ['test', 'lab/a', 'lab/b'].map(id => fakeSuite(id))
    expect(renderResults(all, results, 'c1').split('\n')).toEqual([
      'suite  commit   passed  failed  minutes',
      'test   c1         5779       0      6.0',
      'lab/a  c2            3       2     12.5',
      'lab/b  not run',
    ])
  })
})
