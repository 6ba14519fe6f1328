import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'

export const tokenPages: readonly RulePage[] = [
  {
    code: 'RB1012',
    severity: 'error',
    title: 'Users and a token server',
    why: 'A registry goes by one of them: a list of users of its own, or a server that gives clients tokens.',
    fix: 'Delete `registry.users` or `registry.tokenServer`.',
    sources: ['https://distribution.github.io/distribution/about/configuration/'],
  },
  {
    code: 'RB1013',
    severity: 'error',
    title: 'The registry cannot verify tokens',
    why: 'It needs the certificates of the keys that tokens are signed with. From version 3 on it also takes the keys themselves (`jwks`).',
    fix: 'Give `registry.tokenServer.rootCertBundle`.',
    sources: ['https://distribution.github.io/distribution/about/configuration/'],
  },
]

const find = createFindingFactory(tokenPages)
const ADD = "add 'rootCertBundle'"

/** Checks the playbook's token server settings. */
export function tokenRules({ tokenServer, users, version }: RegistrySpec): readonly Finding[] {
  if (tokenServer === undefined) return []
  const path = ['registry', 'tokenServer']
  const { rootCertBundle, jwks } = tokenServer
  const supportsJwks = isVersionAtLeast(version, '3')
  return [
    ...(users === undefined
      ? []
      : [find('RB1012', path, "the registry has 'users' and a token server", 'delete one of them')]),
    ...(rootCertBundle !== undefined || (supportsJwks && jwks !== undefined)
      ? []
      : jwks === undefined
        ? [find('RB1013', path, 'nothing says which tokens are genuine', ADD)]
        : [find('RB1013', [...path, 'jwks'], `registry ${version} does not read 'jwks'`, ADD)]),
  ]
}
