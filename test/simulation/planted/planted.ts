import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { JsonTestResults } from 'vitest/node'
import { type Fault, faults, findSourcePath, findTestPath, root, type TestedFault } from './faults.ts'

/**
 * Plants each fault of faults.yml in a copy of the repository. A fault is found if its test passes without it, and fails by an
 * assertion with it. Arguments choose faults by their area or a part of their name.
 */

interface Outcome {
  readonly is: 'passed' | 'failed' | 'broken'
  readonly detail: string
}

const TIMEOUT_MS = 600_000
const ASSERTION = /^(AssertionError|Error: (Snapshot|Property failed|promise (resolved|rejected)))/
/** An assertion may also fail because the planted code cannot run at all. */
const BROKEN_CODE = /(Reference|Syntax)Error|is not (defined|a function)/

const copy = mkdtempSync(join(tmpdir(), 'planted-'))
process.once('exit', () => rmSync(copy, { recursive: true, force: true }))
for (const name of readdirSync(root).filter(name => !/^(node_modules|dist|release|\.git|\.lab)$/.test(name)))
  cpSync(join(root, name), join(copy, name), { recursive: true })
symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'))
// A build for each fault would take longer than its test, so a test that starts dist/ cannot be named.
writeFileSync(
  join(copy, 'vitest.planted.config.ts'),
  `import config from './vitest.config.ts'
  export default { test: { ...config.test, globalSetup: [], fsModuleCachePath: '.modules' } }`,
)

function runNode(args: readonly string[], timeout = TIMEOUT_MS): string {
  const env = { ...process.env, CI: 'true' }
  const options = { cwd: copy, env, encoding: 'utf8', timeout, maxBuffer: Infinity } as const
  const ended = spawnSync(process.execPath, args, options)
  return ended.stdout + ended.stderr
}

/** Starts vitest once for the tests of all these faults. Returns a function that gives the outcome of each. */
function runTests(tested: readonly TestedFault[]): (fault: TestedFault) => Outcome {
  const pattern = tested.map(({ title }) => title.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')).join('|')
  const vitest = 'node_modules/vitest/vitest.mjs run --config vitest.planted.config.ts --reporter=json'
  const args = [...vitest.split(' '), ...tested.map(findTestPath), `--testNamePattern=${pattern}`]
  const report = join(copy, 'report.json')
  rmSync(report, { force: true })
  const output = runNode([...args, `--outputFile=${report}`], TIMEOUT_MS * tested.length)
  if (!existsSync(report)) return () => ({ is: 'broken', detail: output })
  const { testResults } = JSON.parse(readFileSync(report, 'utf8')) as JsonTestResults
  return fault => {
    const path = findTestPath(fault)
    const file = testResults.find(({ name }) => name.endsWith(path))
    const tests = file?.assertionResults.filter(({ fullName }) => fullName.includes(fault.title)) ?? []
    if (file?.status === 'passed' && tests.some(({ status }) => status === 'passed'))
      return { is: 'passed', detail: '' }
    const messages = tests.flatMap(test => test.failureMessages ?? [])
    const assertion = messages.find(message => ASSERTION.test(message) && !BROKEN_CODE.test(message))
    if (assertion !== undefined) return { is: 'failed', detail: assertion.split('\n')[0] ?? '' }
    return { is: 'broken', detail: messages[0] ?? (file?.message || 'no test ran') }
  }
}

/** Each run takes one title of each file, since a test that passes only after its neighbor would seem to find any fault. */
function runTestsWithoutFaults(tested: readonly TestedFault[]): readonly (readonly [Fault, Outcome])[] {
  if (tested.length === 0) return []
  const titleByPath = new Map(tested.map(fault => [findTestPath(fault), fault.title]))
  const batch = tested.filter(fault => titleByPath.get(findTestPath(fault)) === fault.title)
  const getOutcome = runTests(batch)
  const outcomes = batch.map(fault => [fault, getOutcome(fault)] as const)
  return [...outcomes, ...runTestsWithoutFaults(tested.filter(fault => !batch.includes(fault)))]
}

function replayLife(life: string, rule: string): Outcome {
  const output = runNode(['scripts/runBundled.mjs', 'test/simulation/lives/lives.ts', '--replay', life])
  if (!/^\d+ wrong; /m.test(output) || BROKEN_CODE.test(output)) return { is: 'broken', detail: output }
  const [breach] = new RegExp(`(?<=^WRONG .*, event \\d+: )${rule}: .*`, 'm').exec(output) ?? []
  return breach === undefined ? { is: 'passed', detail: '' } : { is: 'failed', detail: breach }
}

function runCheck(fault: Fault): Outcome {
  return 'life' in fault ? replayLife(fault.life, fault.rule) : runTests([fault])(fault)
}

function tryFault(fault: Fault, before: Outcome): { readonly isFound: boolean; readonly detail: string } {
  if (before.is !== 'passed')
    return { isFound: false, detail: `its test does not pass without the fault: ${before.detail}` }
  const path = join(copy, findSourcePath(fault))
  const source = readFileSync(path, 'utf8')
  writeFileSync(path, source.split(fault.right).join(fault.wrong))
  const { is, detail } = runCheck(fault)
  writeFileSync(path, source)
  if (is === 'failed') return { isFound: true, detail }
  return { isFound: false, detail: is === 'passed' ? 'its test passes' : `no assertion failed: ${detail}` }
}

const words = process.argv.slice(2)
const chosen = faults.filter(
  ({ name, area }) => words.length === 0 || words.some(word => word === area || name.includes(word)),
)
const outcomesBefore = new Map(runTestsWithoutFaults(chosen.filter(fault => 'test' in fault)))
let found = 0
for (const fault of chosen) {
  const { isFound, detail } = tryFault(fault, outcomesBefore.get(fault) ?? runCheck(fault))
  console.log(`${isFound ? 'found' : 'NOT FOUND'}: ${fault.area}: ${fault.name}\n    ${detail}`)
  if (isFound) found += 1
}
console.log(`${found} of ${chosen.length} planted faults found`)
process.exitCode = found > 0 && found === chosen.length ? 0 : 1
