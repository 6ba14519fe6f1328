import { type Finding, createFinding } from '../../findings/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'

/** Public registries that are known to use a token server. */
const USES_TOKENS =
  /^https:\/\/([^/]+\.)?(docker\.io|ghcr\.io|quay\.io|gcr\.io|pkg\.dev|azurecr\.io|gitlab\.com)(:443)?$/i

export function checkMirrorLogin(spec: RegistrySpec): readonly Finding[] {
  const { mirrorOf, version, users, tokenServer } = spec
  if (mirrorOf?.login === undefined) return []
  const { url, login, testImage } = mirrorOf
  const path = ['registry', 'mirrorOf', 'username']
  const findings: Finding[] = []
  if (!isVersionAtLeast(version, '3') && !USES_TOKENS.test(url) && testImage === undefined) {
    const message = `a mirror of version ${version} answers every pull with 404 if ${url} asks for basic authentication`
    findings.push(createFinding('RB1014', path, message, "add 'testImage' to test a pull, or use registry 3"))
  }
  if (users === undefined && tokenServer === undefined) {
    const message = `anybody who can reach the mirror can pull the private images of '${login.username}'`
    const help =
      "add under 'registry': users: { ci: env:CI_PASSWORD }. If that login reads only public images, accept RB1015"
    findings.push(createFinding('RB1015', path, message, help))
  }
  return findings
}
