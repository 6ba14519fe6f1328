// A loop over the output of an earlier step, with 10,000 items beside one with 1,000.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { type BenchHosts, startHosts } from './hosts.ts'
import { bundle, say } from './machine.ts'
import { listRatios, type Section, type Timed } from './results.ts'
import { type Cost, measureCommand } from './runs.ts'

/** The last step fails unless each item has run once, and in order. */
function writePlaybook(at: BenchHosts, directory: string, count: number): string {
  const file = join(directory, 'loop.yml')
  const list = `seq -f /srv/data/item-%g ${count}`
  const playbook = {
    runbook: 1,
    name: 'bench',
    procedure: true,
    ssh: { user: 'root', identityFile: at.keyPath, knownHosts: [at.knownHostsPath] },
    hosts: Object.fromEntries(at.hosts.map(({ name, address }) => [name, address])),
    steps: [
      { name: 'List', command: `: >/tmp/items; ${list}`, register: 'found' },
      {
        name: 'Note',
        forEach: '${{ lines(facts.found) }}',
        maxItems: count,
        command: { argv: ['sh', '-c', 'echo "$1" >>/tmp/items', 'sh', '${{ item }}'] },
      },
      { name: 'Compare', command: `${list} | cmp - /tmp/items` },
    ],
  }
  writeFileSync(file, stringify(playbook))
  return file
}

export async function benchLoop(directory: string, rounds: number, scale: number): Promise<Section> {
  const few = Math.ceil(1000 * scale)
  const at = await startHosts(1, join(directory, 'hosts'))
  const measure = async (count: number, round: number): Promise<Timed & Cost> => {
    const [file, output] = [writePlaybook(at, directory, count), join(directory, 'output')]
    const apply = [process.execPath, bundle, 'apply', file, '--yes', '--runs-dir', join(directory, 'runs')]
    const cost = await measureCommand(apply, output)
    say(`${count} items: ${JSON.stringify(cost)}`)
    return { round, ...cost, ...(cost.code !== 0 && { wrong: readFileSync(output, 'utf8').slice(-300) }) }
  }
  try {
    const [small, large]: [(Timed & Cost)[], (Timed & Cost)[]] = [[], []]
    for (let round = 0; round < rounds; round++) {
      small.push(await measure(few, round))
      large.push(await measure(10 * few, round))
    }
    const measures = { time: 'seconds', "controller's CPU time": 'cpuSeconds', memory: 'largestMiB' } as const
    const rows = Object.entries(measures).map(([title, key]) => {
      const select = (runs: readonly (Timed & Cost)[]) => runs.map(run => ({ ...run, seconds: run[key] }))
      return {
        title: `${title}, ${10 * few} ÷ ${few} items`,
        values: listRatios(select(large), select(small)),
      }
    })
    const about =
      'A whole `apply` of a loop that runs a command for each line of an output. Linear growth gives at most 10.'
    const invalid = [...small, ...large].flatMap(run => run.wrong ?? [])
    return { heading: 'Loops over output', about, rows, invalid }
  } finally {
    await at.down()
  }
}
