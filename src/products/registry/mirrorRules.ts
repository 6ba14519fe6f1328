import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'

export const mirrorPages: readonly RulePage[] = [
  {
    code: 'RB1014',
    severity: 'warning',
    title: 'The mirror may be unable to log in to its upstream registry',
    why: 'A mirror running registry version 2 can only log in through a token server. If the upstream registry requires basic authentication (for example, because it has `users`), the mirror answers every pull with 404.',
    fix: 'Name an image in `mirrorOf.testImage`: apply then pulls it through each member. For an upstream with basic authentication, use version 3 (`image: registry:3`).',
    acceptable: true,
  },
  {
    code: 'RB1015',
    severity: 'warning',
    title: "The mirror lets anyone pull the upstream registry's private images",
    why: 'The mirror uses its own upstream credentials for every client. Without `users` or a `tokenServer`, anyone who can reach the mirror can pull every private image that those credentials can access.',
    fix: 'Use a login that can read only public images, and accept the finding. Or add `users`.',
    acceptable: true,
    sources: ['https://distribution.github.io/distribution/recipes/mirror/'],
  },
]

const createFinding = createFindingFactory(mirrorPages)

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
    const message = `anybody who reaches the mirror can pull the private images of '${login.username}'`
    const help = "add 'users', or use a login that reads only public images"
    findings.push(createFinding('RB1015', path, message, help))
  }
  return findings
}
