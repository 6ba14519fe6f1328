import { generateKeyPairSync } from 'node:crypto'
import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { SimulatedSwarm } from '../state/docker.ts'

/** Returns the key that a command was given. A secret that a sandbox or a rehearsal has made up stands for the right one. */
export function resolveGivenUnlockKey({ unlockKey }: SimulatedSwarm, stdin: string): string | undefined {
  return /^(Made-up-|pretended )/.test(stdin) ? unlockKey : stdin.trim()
}

/** The key file is really encrypted with the swarm's unlock key, but has no Raft keys. */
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

/** Returns the failure of `--force-new-cluster` on a manager with autolock, unless the script got the decrypted key file. */
export function refuseEncryptedNodeKey(swarm: SimulatedSwarm, stdin: string | undefined): Exit | undefined {
  return swarm.unlockKey !== undefined && !stdin?.trim()
    ? exit(1, '', 'runbook: the swarm has autolock, and the unlock key does not open swarm-node.key\n')
    : undefined
}
