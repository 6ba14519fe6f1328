// Compares imported tasks with Ansible itself: npm run test:ansible -- [--cases N] [--seconds N] [--seed N] [--sample] [SUBJECT …]
import { parseArgs } from 'node:util'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { Comparison } from './compareCases.ts'
import { hasAnsible } from './compareJinja.ts'
import { DATABASE_CASES } from './databaseCases.ts'
import { Draw } from './draw.ts'
import { FILE_CASES } from './fileCases.ts'
import { PACKAGE_CASES } from './packageCases.ts'
import { PLAYBOOK_CASES } from './playbookCases.ts'
import { canIsolate } from './sandbox.ts'
import type { Subject } from './subject.ts'
import { SYSTEM_CASES } from './systemCases.ts'
import { VALUE_CASES } from './valueCases.ts'

const SAMPLE_CASES = 3

function print(line: string): void {
  process.stdout.write(`${line}\n`)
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
if (!hasAnsible() || !canIsolate()) {
  print("skipped: the comparison needs Debian's ansible-core, and root on Linux with overlayfs")
  process.exit(0)
}
await loadStepTools()

const all = Object.entries({
  ...FILE_CASES,
  ...PLAYBOOK_CASES,
  ...VALUE_CASES,
  ...SYSTEM_CASES,
  ...PACKAGE_CASES,
  ...DATABASE_CASES,
})
const unknown = positionals.find(name => !all.some(([known]) => known === name))
if (unknown !== undefined)
  throw new Error(`'${unknown}' has no cases: name one of ${all.map(([name]) => name).join(' ')}`)
/** The sample needs no package besides ansible-core, so it leaves out the modules of collections. */
const isInSample = ({ isSlow, draw }: Subject): boolean =>
  !isSlow && !Object.keys(draw(new Draw('')).tasks[0] ?? {}).some(module => module.includes('.'))
const subjects = all.filter(([name, subject]) =>
  positionals.length > 0 ? positionals.includes(name) : !values.sample || isInSample(subject),
)
const cases = values.sample ? SAMPLE_CASES : Number(values.cases)

for (const machine of new Set(subjects.map(([, subject]) => subject.machine))) {
  const comparison = await Comparison.open(machine)
  for (const [name, subject] of subjects.filter(([, other]) => other.machine === machine)) {
    const start = performance.now()
    const getSeconds = (): number => (performance.now() - start) / 1000
    const goesOn = (draws: number): boolean => draws < cases && getSeconds() < Number(values.seconds)
    const { draws, same, remarked, ...lists } = await comparison.compare(
      subject,
      `${values.seed}/${name}`,
      goesOn,
    )
    const { refused, ansibleFails, silent } = lists
    print(
      `${name}: ${draws} draws: ${same} same, ${remarked} remarked, ${silent.length} silent, ${refused.length} refused, ${ansibleFails.length} fail in Ansible (${getSeconds().toFixed(1)} s)`,
    )
    const comparedNothing = same + remarked === 0
    for (const [kind, list] of Object.entries(values.verbose || comparedNothing ? lists : { silent }))
      for (const one of list) print(`  ${kind} ${JSON.stringify(one)}`)
    if (silent.length > 0 || comparedNothing) process.exitCode = 1
  }
  comparison.close()
}
