import type { SshRoute } from '../../../src/hosts/login/route.ts'

/** A way with no configuration at all. */
export function aWay(changes: Partial<SshRoute> = {}): SshRoute {
  return {
    address: 'm1',
    port: 22,
    user: 'root',
    known: { address: 'm1', port: 22 },
    knownHostsFiles: [],
    hostKeys: 'strict',
    identities: [],
    identitiesOnly: false,
    agent: undefined,
    unusable: [],
    ...changes,
  }
}
