import { generateKeyPairSync } from 'node:crypto'
import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { SimulatedSwarm } from '../state/docker.ts'

/**
 * Returns the unlock key that a command received on stdin. Simulated runs use fake secrets, so a fake secret is accepted
 * as the swarm's correct key.
 */
export function resolveGivenUnlockKey({ unlockKey }: SimulatedSwarm, stdin: string): string | undefined {
  return /^(Made-up-|pretended )/.test(stdin) ? unlockKey : stdin.trim()
}

/**
 * Simulates reading swarm-node.key from a swarm with autolock. Like the real file, the result is encrypted with the unlock key.
 * Unlike the real file, it contains no Raft keys.
 */
export function simulateReadNodeKeyScript(swarm: SimulatedSwarm | undefined, stdin?: string): Exit {
  const keyOfAutolock = swarm?.unlockKey
  if (!swarm || keyOfAutolock === undefined) return exit(0)
  const encryptedKeyFile = generateEncryptedNodeKeyFile(keyOfAutolock)
  const echoedUnlockKey = resolveGivenUnlockKey(swarm, stdin ?? keyOfAutolock) ?? ''
  return exit(0, `${echoedUnlockKey}\n${encryptedKeyFile}`)
}

function generateEncryptedNodeKeyFile(unlockKey: string): string {
  const passphrase = Buffer.from(unlockKey.replace('SWMKEY-1-', ''), 'base64')
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  return privateKey.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase })
}

/** Simulates the error that `--force-new-cluster` recovery reports if a swarm with autolock gets no decrypted node key on stdin. */
export function refuseEncryptedNodeKey(swarm: SimulatedSwarm, stdin: string | undefined): Exit | undefined {
  return swarm.unlockKey !== undefined && !stdin?.trim()
    ? exit(1, '', 'runbook: the swarm has autolock, and the unlock key does not open swarm-node.key\n')
    : undefined
}
