import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { stringify } from 'yaml'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { serveSimulatedClusterOverSsh } from '../../support/simulatedCluster.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { slowLine } from '../../unit/hosts/flights.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

/** What the bench measures in seconds, as a count: it is the same on every machine, busy or not. */

/** Long enough that what is sent together is told from what waits for an answer. */
const halfMs = 15

/** Applies a playbook of these steps to one pretended host behind real SSH, over and over. Answers the round trips of each run. */
async function roundTrips(steps: readonly object[], runs: number): Promise<readonly number[]> {
  const folder = createTempFolder(onTestFinished)
  writeFileSync(
    join(folder, 'site.yml'),
    stringify({ runbook: 1, name: 'trips', hosts: { h1: { address: '198.51.100.11' } }, steps }),
  )
  let output = ''
  const io: Io = {
    out: text => (output += text),
    err: text => (output += text),
    outStyle: plainStyle,
    errStyle: plainStyle,
    coloured: { out: false, err: false },
    terminal: undefined,
    interactive: false,
    env: {},
    cwd: folder,
    clock: { now: () => Date.now(), sleep: ms => new Promise(resolve => setTimeout(resolve, ms)) },
    question: () => Promise.reject(new Error('nobody is there')),
  }
  const { topology } = await loadValidPlaybook('site.yml', io)
  const { io: there, close } = await serveSimulatedClusterOverSsh(topology, io, { speedFactor: 1 })
  const { redirect } = there
  const { h1 } = topology.hosts
  if (redirect === undefined || h1 === undefined) throw new Error('no way to the pretended host')
  const { port } = redirect.at(h1)
  const line = await slowLine(port, halfMs)
  const knownHosts = redirect.options.knownHosts?.replaceAll(`:${port} `, `:${line.port} `) ?? ''
  const slow = {
    at: (host: typeof h1) => ({ ...redirect.at(host), port: line.port }),
    options: { ...redirect.options, knownHosts },
  }
  try {
    const counts: number[] = []
    for (let run = 0; run < runs; run++) {
      line.reset()
      output = ''
      const args = {
        file: 'site.yml',
        dryRun: false,
        yes: true,
        output: 'plain',
        parallel: 10,
        runsDir: 'runs',
      } as const
      const code = await apply(args, { ...there, redirect: slow })
      if (code !== 0) throw new Error(`apply ended with ${code}: ${output}`)
      counts.push(line.flights())
    }
    return counts
  } finally {
    await line.close()
    await close()
  }
}

/**
 * What each step costs that is not among the first five, of up to three tries the least: on a busy machine half a second passes now and
 * then, and copies of the journal go by themselves. That adds round trips, and nothing takes any away.
 */
async function tripsPerStep(command: (path: string) => object, most: number): Promise<number> {
  const ordered = (count: number): readonly object[] =>
    numbers(count).map(i => ({ name: `Run ${i}`, command: command(`/srv/p${i}`) }))
  let least = Infinity
  for (let tries = 0; tries < 3 && least > most; tries++) {
    const [few = 0] = await roundTrips(ordered(5), 1)
    const [many = 0] = await roundTrips(ordered(25), 1)
    least = Math.min(least, (many - few) / 20)
  }
  return least
}

const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i + 1)
/** A command that the simulator knows. */
const make = (path: string): object => ({ argv: ['install', '-d', '-m', '0755', path], creates: path })
const thirty = [
  ...numbers(10).map(i => ({
    name: `Folder ${i}`,
    file: { path: `/srv/d${i}`, state: 'directory', mode: '0750' },
  })),
  ...numbers(10).map(i => ({
    name: `File ${i}`,
    file: { path: `/srv/d${i}/f`, mode: '0640', content: `file ${i}\n` },
  })),
  ...numbers(10).map(i => ({ name: `Run ${i}`, command: make(`/srv/c${i}`) })),
]

it('30 satisfied steps cost the way in and one question: 11 round trips at most', async () => {
  const [, second] = await roundTrips(thirty, 2)
  expect(second).toBeLessThanOrEqual(11)
})

it('ordered commands go in one message: twenty more of them cost no round trip more', async () => {
  expect(await tripsPerStep(make, 1 / 20)).toBeLessThanOrEqual(1 / 20)
})
