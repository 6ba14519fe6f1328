// With autolock, a manager's TLS key and the Raft keys in its PEM headers are encrypted with the unlock key.
// `docker swarm init --force-new-cluster` takes no unlock key (moby/moby#36852), so it needs that file decrypted.
// Docker encrypts it again, with the same unlock key, once the manager leads (swarmkit, manager/deks.go).
import { hash, createPrivateKey } from 'node:crypto'
import { secretbox } from '@noble/ciphers/salsa.js'
import { embedScript } from '../../embed/script.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import type { HostName, Value } from '../../plan/step.ts'

export const READ_NODE_KEY_SCRIPT = embedScript('products/docker/readNodeKey.sh')

/**
 * Where to get a manager's encrypted key file and its unlock key. Either the key file is on the host and the user supplies the
 * unlock key, or both come from a backup that was downloaded to `folder`.
 */
type NodeKeySource = { readonly unlockKey: { readonly secret: string } } | { readonly folder: string }

export const nodeKeyFact: Fact<{ readonly line: string }> = {
  name: 'docker.nodekey',
  about:
    "A manager's key file without its encryption, args {unlockKey} or {folder} of a fetched backup: {line}. line: the digest of the encrypted file, followed by the decrypted file in base64. It is '' if the unlock key does not open the file.",
  secret: true,
  scope: 'host',
  timeoutSeconds: 600,
  // `--format bash` exports a plan as a shell script. Such a script cannot decrypt the key file, so it gets a dummy value.
  picks: { line: 'cat >/dev/null; echo none' },
  probe(args) {
    const source = args as NodeKeySource
    if ('folder' in source)
      return scriptCommand(READ_NODE_KEY_SCRIPT, 'runbook-restore-node-key', [source.folder])
    const stdin = { join: [source.unlockKey, '\n'] }
    return { ...scriptCommand(READ_NODE_KEY_SCRIPT, 'runbook-docker-node-key', []), stdin }
  },
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    const [, unlockKey = '', file = ''] = /SWMKEY-1-(\S+)\s+(-----BEGIN .*)/s.exec(stdout) ?? []
    try {
      const decrypted = Buffer.from(decryptNodeKey(file, Buffer.from(unlockKey, 'base64')))
      return { line: `${hash('sha256', file)} ${decrypted.toString('base64')}` }
    } catch {
      return { line: '' }
    }
  },
}

/**
 * Returns a placeholder for a manager's decrypted key file, in the format that replaceNodeKey.sh reads from stdin.
 * The file is read and decrypted when the step runs, and is never stored in the plan.
 */
export function buildNodeKeyRef(host: HostName, source: NodeKeySource): Value {
  return { join: [{ fact: { fact: nodeKeyFact.name, host, args: source }, pick: 'line' }, '\n'] }
}

const SWARM_HEADER = /^(kek-version|raft-dek[a-z-]*): (.*)\n/gm

/**
 * Decrypts a manager's key file. The `kek-version` header is dropped, because Docker re-encrypts the file only if the swarm's key
 * version is higher than the version in the file.
 */
function decryptNodeKey(file: string, unlockKey: Buffer): string {
  const headers = [...file.matchAll(SWARM_HEADER)].flatMap(([header, name, value = '']) => {
    if (name === 'kek-version') return []
    const holdsNoKey = name === 'raft-dek-needs-rotation'
    return holdsNoKey ? header : `${name}: ${decryptRaftKeyRecord(value, unlockKey)}\n`
  })
  const key = file.replaceAll(SWARM_HEADER, '').replace('-----\n\n', '-----\n')
  const pem = createPrivateKey({ key, passphrase: unlockKey }).export({ type: 'pkcs8', format: 'pem' })
  return pem.replace('\n', `\n${headers.join('')}\n`)
}

const PROTOBUF_BYTES = { algorithmField: 2, fieldHeader: 2, nonce: 24 }
const PROTOBUF_DATA_FIELD_TAG = 0x12

/**
 * Decrypts a Raft key, which swarmkit stores as the protobuf message `MaybeEncryptedRecord`, and returns an unencrypted message.
 * The encrypted message has three fields: the algorithm (1, for NaCl secretbox), the data (48 bytes) and the nonce (24 bytes).
 * FIPS mode uses another algorithm, which is not supported.
 */
function decryptRaftKeyRecord(base64: string, unlockKey: Buffer): string {
  const encryptedRecord = Buffer.from(base64, 'base64')
  const dataStart = PROTOBUF_BYTES.algorithmField + PROTOBUF_BYTES.fieldHeader
  const nonceFieldLength = PROTOBUF_BYTES.fieldHeader + PROTOBUF_BYTES.nonce
  const nonce = encryptedRecord.subarray(-PROTOBUF_BYTES.nonce)
  const raftKey = secretbox(unlockKey, nonce).open(encryptedRecord.subarray(dataStart, -nonceFieldLength))
  const unencryptedRecord = Buffer.from([PROTOBUF_DATA_FIELD_TAG, raftKey.length, ...raftKey])
  return unencryptedRecord.toString('base64')
}
