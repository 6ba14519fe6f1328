import { type Finding, createFinding } from '../../findings/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'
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
        ? createFinding('RB1013', path, 'the registry has no key with which to verify tokens', ADD)
        : createFinding('RB1013', [...path, 'jwks'], `registry ${version} does not read 'jwks'`, ADD),
    )
  return findings
}
