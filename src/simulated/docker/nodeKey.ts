import { generateKeyPairSync } from 'node:crypto'
import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { SimulatedSwarm } from '../state/docker.ts'

/** Simulates readNodeKey.sh. The key file is really encrypted with the swarm's unlock key, but has no Raft keys. */
export function simulateReadNodeKey(swarm: SimulatedSwarm | undefined, givenKey = swarm?.unlockKey): Exit {
  if (swarm?.unlockKey === undefined) return exit(0)
  const passphrase = Buffer.from(swarm.unlockKey.replace('SWMKEY-1-', ''), 'base64')
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const file = privateKey.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase })
  return exit(0, `${givenKey ?? ''}\n${String(file)}`)
}

/** Returns the failure of `--force-new-cluster` on a manager with autolock, unless the script got the decrypted key file. */
export function refuseEncryptedNodeKey(swarm: SimulatedSwarm, stdin: string | undefined): Exit | undefined {
  return swarm.unlockKey !== undefined && !stdin?.trim()
    ? exit(1, '', 'runbook: the swarm has autolock, and the unlock key does not open swarm-node.key\n')
    : undefined
}
