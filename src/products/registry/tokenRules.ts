import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'

export const tokenPages: readonly RulePage[] = [
  {
    code: 'RB1012',
    severity: 'error',
    title: 'The registry has both `users` and a `tokenServer`',
    why: 'A registry can use only one authentication method: either its own list of users, or a token server.',
    fix: 'Delete `registry.users` or `registry.tokenServer`.',
    sources: ['https://distribution.github.io/distribution/about/configuration/'],
  },
  {
    code: 'RB1013',
    severity: 'error',
    title: 'The registry has no certificate or key to verify login tokens with',
    why: 'To verify login tokens, the registry needs the certificates of the keys that sign them. Registry version 3 and later also accepts the public keys themselves (`jwks`).',
    fix: 'Give `registry.tokenServer.rootCertBundle`.',
    sources: ['https://distribution.github.io/distribution/about/configuration/'],
  },
]

const createFinding = createFindingFactory(tokenPages)
const ADD = "add 'rootCertBundle'"

export function checkTokenServerSpec({ tokenServer, users, version }: RegistrySpec): readonly Finding[] {
  if (tokenServer === undefined) return []
  const path = ['registry', 'tokenServer']
  const { rootCertBundle, jwks } = tokenServer
  const canVerifyTokens =
    rootCertBundle !== undefined || (jwks !== undefined && isVersionAtLeast(version, '3'))
  const findings: Finding[] = []
  if (users !== undefined)
    findings.push(
      createFinding('RB1012', path, "the registry has 'users' and a token server", 'delete one of them'),
    )
  if (!canVerifyTokens)
    findings.push(
      jwks === undefined
        ? createFinding('RB1013', path, 'nothing says which tokens are genuine', ADD)
        : createFinding('RB1013', [...path, 'jwks'], `registry ${version} does not read 'jwks'`, ADD),
    )
  return findings
}
