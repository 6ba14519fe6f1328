import { spawnSync } from 'node:child_process'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** Puts a fault into a guard, in a copy of the sources, and expects that at most 200 lives find it. Arguments choose kinds. */
const faults = [
  {
    name: 'a member that is down counts towards the majority',
    file: 'src/plan/quorum.ts',
    right: 'if (isKnown && checkHolds(voter.up, facts)) up += 1',
    wrong: 'if (isKnown) up += 1',
    kind: 'swarm-ha',
    invariant: 'majority',
  },
  {
    name: 'the registry may move to a storage without its images',
    file: 'src/catalog/registry/findings.ts',
    right: 'if (isCopied) return []',
    wrong: 'return []',
    kind: 'registry-ha',
    invariant: 'data',
  },
  {
    name: 'an owed restart is noted after the change, and not before it',
    file: 'src/steps/placing/onChange.ts',
    right: '[...run.slice(0, index), markerOp, ...run.slice(index)]',
    wrong: '[...run, markerOp]',
    kind: 'steps',
    invariant: 'as declared',
  },
]

const root = join(import.meta.dirname, '../../..')
// Packages are found from there.
const copy = join(root, `node_modules/.cache/guards-${process.pid}`)
process.once('exit', () => rmSync(copy, { recursive: true, force: true }))
const parts =
  'src schemas scripts playbooks package.json test/simulation/lives test/e2e/cli/heard.ts test/simulation/faults/random.ts'
for (const part of parts.split(' ')) cpSync(join(root, part), join(copy, part), { recursive: true })

function playLives(kind: string, ...flags: readonly string[]): string {
  const program = [
    'scripts/runBundled.mjs',
    'test/simulation/lives/lives.ts',
    '--kind',
    kind,
    '--events',
    '50',
    '--no-shrink',
  ]
  return spawnSync(process.execPath, [...program, ...flags], {
    cwd: copy,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  }).stdout
}

const chosen = faults.filter(({ kind }) => process.argv.length === 2 || process.argv.includes(kind))
for (const { name, file, right, wrong, kind, invariant } of chosen) {
  const source = readFileSync(join(root, file), 'utf8')
  if (!source.includes(right)) throw new Error(`${file} no longer has the guard: ${right}`)
  writeFileSync(join(copy, file), source.replace(right, wrong))
  const output = playLives(kind, '--lives', '200', '--until', invariant)
  writeFileSync(join(copy, file), source)
  const [, seed] = new RegExp(`seed (\\d+), event \\d+: ${invariant}: `).exec(output) ?? []
  // The same life must not break that invariant with the guard in place.
  const isFound =
    seed !== undefined && !playLives(kind, '--lives', '1', '--seed', seed).includes(`: ${invariant}: `)
  console.log(`${isFound ? 'found' : 'NOT FOUND'}: ${name}\n${output}`)
  if (!isFound) process.exitCode = 1
}
