import crypto from 'node:crypto'
import type ssh2 from 'ssh2'

/** ssh2's published types do not know this name yet. */
const POST_QUANTUM_KEX = 'mlkem768x25519-sha256' as ssh2.KexAlgorithm

/**
 * True if Node.js supports the post-quantum key exchange. Some distributions build Node.js with an OpenSSL older than 3.5, which
 * lacks it. ssh2 runs the same test, and throws if we ask it to offer an unsupported algorithm.
 */
export function hasPostQuantumKex(): boolean {
  try {
    crypto.generateKeyPairSync('ml-kem-768')
    return true
  } catch {
    return false
  }
}

/** The allowed SSH algorithms: ssh2's defaults without SHA-1, CBC and Diffie-Hellman groups below 2048 bits. */
const MODERN_ALGORITHMS = {
  kex: [
    'curve25519-sha256',
    'curve25519-sha256@libssh.org',
    'ecdh-sha2-nistp256',
    'ecdh-sha2-nistp384',
    'ecdh-sha2-nistp521',
    'diffie-hellman-group16-sha512',
    'diffie-hellman-group18-sha512',
    'diffie-hellman-group-exchange-sha256',
    'diffie-hellman-group14-sha256',
  ],
  cipher: [
    'aes128-gcm@openssh.com',
    'aes256-gcm@openssh.com',
    'chacha20-poly1305@openssh.com',
    'aes128-ctr',
    'aes192-ctr',
    'aes256-ctr',
  ],
  hmac: ['hmac-sha2-256-etm@openssh.com', 'hmac-sha2-512-etm@openssh.com', 'hmac-sha2-256', 'hmac-sha2-512'],
  serverHostKey: [
    'ssh-ed25519',
    'ecdsa-sha2-nistp256',
    'ecdsa-sha2-nistp384',
    'ecdsa-sha2-nistp521',
    'rsa-sha2-512',
    'rsa-sha2-256',
  ],
} as const satisfies ssh2.Algorithms

/**
 * Returns the SSH algorithms to offer to a host. The host key type saved in the plan comes first, then the types in known_hosts.
 * The order of the lines in known_hosts is ignored. It differs between machines, and could make a host present a different key to
 * each machine.
 */
export function selectSshAlgorithms(
  knownAlgorithms: readonly string[],
  pinnedKeyType?: string,
): ssh2.Algorithms {
  const priority = (algorithm: string): number => {
    const keyType = algorithm.startsWith('rsa-') ? 'ssh-rsa' : algorithm
    if (!knownAlgorithms.includes(algorithm)) return 0
    return keyType === pinnedKeyType ? 2 : 1
  }
  return {
    kex: [...(hasPostQuantumKex() ? [POST_QUANTUM_KEX] : []), ...MODERN_ALGORITHMS.kex],
    cipher: [...MODERN_ALGORITHMS.cipher],
    hmac: [...MODERN_ALGORITHMS.hmac],
    serverHostKey: [...MODERN_ALGORITHMS.serverHostKey].sort((a, b) => priority(b) - priority(a)),
  }
}
