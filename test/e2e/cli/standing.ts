import { rmSync } from 'node:fs'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { copyExamples } from '../../support/folders.ts'
import { serveSimulatedClusterOverSsh, type SimulationOptions } from '../../support/simulatedCluster.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { canary } from '../../simulation/sweep/canary.ts'
import { installExample } from '../../simulation/sweep/examples.ts'
import { captureIo } from './captureIo.ts'

/** A pretend cluster that stands as its playbook says, behind real SSH servers on loopback, and a folder with the playbooks. */
export interface Standing {
  readonly folder: string
  readonly simulation: Simulation
  /** Runs a command. `answers` are given to its questions, in order; without any nobody is there. */
  run(command: (io: Io) => Promise<number> | number, answers?: readonly string[]): Promise<CommandResult>
  close(): Promise<void>
}

export interface CommandResult {
  readonly code: number
  readonly out: string
  readonly err: string
}

/** @param injectFaults puts itself between the servers and the hosts, to make things go wrong */
export async function standing(name: string, injectFaults?: SimulationOptions['spoil']): Promise<Standing> {
  const folder = copyExamples()
  const secret = canary('env:UCP_ADMIN_PASSWORD')
  let out = ''
  let err = ''
  let left: string[] = []
  const base = captureIo(folder, {
    out: text => void (out += text),
    err: text => void (err += text),
    env: { UCP_ADMIN_PASSWORD: secret },
    question: text => {
      err += text
      return Promise.resolve(left.shift() ?? '')
    },
  }).io
  const { topology } = await loadValidPlaybook(`${name}.yml`, base)
  const built = await installExample(name)
  const cluster = await serveSimulatedClusterOverSsh(topology, base, {
    speedFactor: 2000,
    ...(injectFaults && { spoil: injectFaults }),
  })
  Object.assign(cluster.simulation.hosts, built.hosts)
  Object.assign(cluster.simulation.shared, built.shared)
  return {
    folder,
    simulation: cluster.simulation,
    async run(command, answers) {
      out = ''
      err = ''
      left = [...(answers ?? [])]
      const code = await command({ ...cluster.io, interactive: answers !== undefined })
      return { code, out, err }
    },
    async close() {
      await cluster.close()
      rmSync(folder, { recursive: true })
    },
  }
}
