import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'

export function daemonError(message: string): Exit {
  return exit(1, '', `Error response from daemon: ${message}\n`)
}

const NO_DAEMON =
  'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n'

export function daemonUnreachable(stdout = ''): Exit {
  return exit(1, stdout, NO_DAEMON)
}
