// Compares imported tasks with Ansible itself: npm run suite external/ansible -- [--cases N] [--seconds N] [--seed N] [--sample] [SUBJECT …]
import { readdirSync, readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { cannotExitCode } from '../../lab/machine.ts'
import { ACCOUNT_CASES } from './accountCases.ts'
import { COMMAND_CASES } from './commandCases.ts'
import { Comparison } from './compareCases.ts'
import { whyNoAnsible } from './compareJinja.ts'
import { DATABASE_CASES } from './databaseCases.ts'
import { Draw } from './draw.ts'
import { EDIT_CASES } from './editCases.ts'
import { FILE_CASES } from './fileCases.ts'
import { FIREWALL_CASES } from './firewallCases.ts'
import { PACKAGE_CASES } from './packageCases.ts'
import { canIsolate } from './sandbox.ts'
import { SOURCE_CASES } from './sourceCases.ts'
import type { Subject } from './subject.ts'
import { SYSTEM_CASES } from './systemCases.ts'
import { VALUE_CASES } from './valueCases.ts'

const SAMPLE_CASES = 3

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

/** Returns the processor time of a process and all that it has started. The kernel counts in hundredths of a second. */
function readCpuSeconds(pid: string): number {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ')
    const children = readdirSync(`/proc/${pid}/task`).flatMap(
      task => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').match(/\d+/g) ?? [],
    )
    const own = fields.slice(11, 15).map(ticks => Number(ticks) / 100)
    return [...own, ...children.map(readCpuSeconds)].reduce((sum, seconds) => sum + seconds)
  } catch {
    // The process has ended meanwhile.
    return 0
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    cases: { type: 'string', default: '2000' },
    seconds: { type: 'string', default: 'Infinity' },
    seed: { type: 'string', default: '1' },
    sample: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
  },
})
if (whyNoAnsible() !== undefined || !canIsolate()) {
  print("skipped: the comparison needs Debian's ansible-core, and root on Linux with overlayfs")
  process.exit(cannotExitCode)
}
await loadStepTools()

const all = Object.entries({
  ...EDIT_CASES,
  ...FILE_CASES,
  ...COMMAND_CASES,
  ...VALUE_CASES,
  ...ACCOUNT_CASES,
  ...SYSTEM_CASES,
  ...FIREWALL_CASES,
  ...PACKAGE_CASES,
  ...SOURCE_CASES,
  ...DATABASE_CASES,
})
const unknown = positionals.find(name => !all.some(([known]) => known === name))
if (unknown !== undefined)
  throw new Error(`'${unknown}' has no cases: name one of ${all.map(([name]) => name).join(' ')}`)
/** The sample needs no package besides ansible-core, so it leaves out the modules of collections. */
const isInSample = ({ isSlow, machine, draw }: Subject): boolean =>
  !isSlow &&
  machine?.python === undefined &&
  !Object.keys(draw(new Draw('')).tasks[0] ?? {}).some(module => module.includes('.'))
const subjects = all.filter(([name, subject]) =>
  positionals.length > 0 ? positionals.includes(name) : !values.sample || isInSample(subject),
)
const cases = values.sample ? SAMPLE_CASES : Number(values.cases)

for (const machine of new Set(subjects.map(([, subject]) => subject.machine))) {
  const comparison = await Comparison.open({ ...machine, hasCollections: !values.sample })
  for (const [name, subject] of subjects.filter(([, other]) => other.machine === machine)) {
    const [start, cpuAtStart] = [performance.now(), readCpuSeconds('self')]
    const getSeconds = (): number => (performance.now() - start) / 1000
    const goesOn = (draws: number): boolean => draws < cases && getSeconds() < Number(values.seconds)
    const { draws, same, remarked, ...lists } = await comparison.compare(
      subject,
      `${values.seed}/${name}`,
      goesOn,
    )
    const { refused, ansibleFails, silent } = lists
    const distinct = same + remarked + Object.values(lists).flat().length
    const cpuSeconds = readCpuSeconds('self') - cpuAtStart
    print(
      `${name}: ${draws} draws, ${distinct} distinct: ${same} same, ${remarked} remarked, ${silent.length} silent, ${refused.length} refused, ${ansibleFails.length} fail in Ansible (${getSeconds().toFixed(1)} s, ${cpuSeconds.toFixed(1)} CPU-s)`,
    )
    const compared = same + remarked
    // A step that always fails shows no difference either. The sample is too small to judge by its majority.
    const comparedTooFew = compared === 0 || refused.length > Math.max(compared, SAMPLE_CASES)
    if (comparedTooFew) print(`  FAILED: only ${compared} of ${distinct} cases could be compared`)
    for (const [kind, list] of Object.entries(values.verbose || comparedTooFew ? lists : { silent }))
      for (const one of list) print(`  ${kind} ${JSON.stringify(one)}`)
    if (silent.length > 0 || comparedTooFew) process.exitCode = 1
  }
  comparison.close()
}
