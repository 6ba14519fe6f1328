import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { getEngineVersion, isEngineUp } from '../state/docker.ts'

export function daemonError(message: string): Exit {
  return exit(1, '', `Error response from daemon: ${message}\n`)
}

const NO_DAEMON =
  'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n'

export function daemonUnreachable(stdout = ''): Exit {
  return exit(1, stdout, NO_DAEMON)
}

export function commandNotFound(program: string): Exit {
  return exit(127, '', `sh: 1: ${program}: not found\n`)
}

export function rejectUnlessEngineIsUp(simulation: Simulation, host: string): Exit | undefined {
  if (getEngineVersion(simulation, host) === undefined) return commandNotFound('docker')
  return isEngineUp(simulation, host) ? undefined : daemonUnreachable()
}
