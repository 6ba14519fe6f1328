import { spawnSync } from 'node:child_process'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readOpenList } from './openList.ts'

/** Puts a fault into a copy of the sources, and expects that a known life breaks a rule. Arguments choose faults by a word of their name. */
const faults = [
  {
    name: 'a member that is down counts towards the majority',
    file: 'src/plan/quorum.ts',
    right: 'if (isKnown && checkHolds(voter.up, facts)) up += 1',
    wrong: 'if (isKnown) up += 1',
    life: 'a broken-off backup does not wait for ever for a manager that was rebuilt',
    rule: 'majority',
  },
  {
    name: 'the registry may move to a storage without its images',
    file: 'src/catalog/registry/findings.ts',
    right: 'if (isCopied) return []',
    wrong: 'return []',
    life: 'the registry does not move to a storage without its images',
    rule: 'data',
  },
  {
    name: 'an owed restart is noted after the change, and not before it',
    file: 'src/steps/placing/onChange.ts',
    right: '[...run.slice(0, index), markerOp, ...run.slice(index)]',
    wrong: '[...run, markerOp]',
    life: 'a restart is still owed after a run has failed',
    rule: 'as declared',
  },
  {
    name: 'every upgrade of DTR is refused',
    file: 'src/catalog/dtr/upgradeFindings.ts',
    right: 'if (versions.length === 0) return []',
    wrong:
      "if (versions.length === 0) return []\n  return [createDtrFinding('RB0880', path, 'refused', 'keep the version')]",
    life: 'DTR is upgraded, and its settings are changed',
    rule: 'refusal',
  },
  {
    name: 'all steps for labels, autolock, sysctl and users are dropped',
    file: 'src/catalog/compile.ts',
    right: 'const ordered = sortByDependencies(steps)',
    wrong:
      'const ordered = filterStepsKeepingDependencies(sortByDependencies(steps), ({ kind }) => !/^(swarm.(node|autolock)|step.(sysctl|user))$/.test(kind))',
    life: 'labels, availability and autolock of a swarm are set',
    rule: 'exit code',
  },
]

const root = join(import.meta.dirname, '../../..')
// Packages are found from there.
const copy = join(root, `node_modules/.cache/guards-${process.pid}`)
process.once('exit', () => rmSync(copy, { recursive: true, force: true }))
const parts =
  'src schemas scripts playbooks package.json test/simulation/lives test/e2e/cli/heard.ts test/simulation/faults/random.ts'
for (const part of parts.split(' ')) cpSync(join(root, part), join(copy, part), { recursive: true })

function replayLife(life: string): string {
  const program = ['scripts/runBundled.mjs', 'test/simulation/lives/lives.ts', '--replay', life]
  return spawnSync(process.execPath, program, {
    cwd: copy,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  }).stdout
}

const words = process.argv.slice(2)
const chosen = faults.filter(({ name }) => words.length === 0 || words.some(word => name.includes(word)))
for (const { name, file, right, wrong, life, rule } of chosen) {
  const source = readFileSync(join(root, file), 'utf8')
  if (!source.includes(right)) throw new Error(`${file} no longer has the guard: ${right}`)
  if ([...readOpenList()].some(([fault, lives]) => fault.startsWith(`${rule}:`) && lives.includes(life)))
    throw new Error(`"${life}" breaks the rule "${rule}" without the fault: choose another life`)
  writeFileSync(join(copy, file), source.replace(right, wrong))
  const output = replayLife(life)
  writeFileSync(join(copy, file), source)
  const isFound = new RegExp(`^WRONG .*, event \\d+: ${rule}: `, 'm').test(output)
  console.log(`${isFound ? 'found' : 'NOT FOUND'}: ${name}\n${output}`)
  if (!isFound) process.exitCode = 1
}
