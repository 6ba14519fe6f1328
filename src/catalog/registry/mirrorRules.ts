import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'

export const mirrorPages: readonly RulePage[] = [
  {
    code: 'RB1014',
    severity: 'warning',
    title: 'The mirror may be unable to log in to its upstream',
    why: 'A mirror of version 2 logs in only through a token server. If the upstream registry asks for basic authentication, as one with `users` does, the mirror answers every pull with 404.',
    fix: 'Name an image in `mirrorOf.testImage`: apply then pulls it through each member. For an upstream with basic authentication, use version 3 (`image: registry:3`).',
    acceptable: true,
  },
  {
    code: 'RB1015',
    severity: 'warning',
    title: 'The mirror opens private images to everybody',
    why: 'The mirror pulls with its own login, whoever asks. Without `users` or a `tokenServer`, anybody who reaches it can pull every private image that this login can.',
    fix: 'Use a login that can read only public images, and accept the finding. Or add `users`.',
    acceptable: true,
    sources: ['https://distribution.github.io/distribution/recipes/mirror/'],
  },
]

const find = createFindingFactory(mirrorPages)

/** Public registries that are known to use a token server. */
const USES_TOKENS =
  /^https:\/\/([^/]+\.)?(docker\.io|ghcr\.io|quay\.io|gcr\.io|pkg\.dev|azurecr\.io|gitlab\.com)(:443)?$/i

/** Checks the settings of a mirror that logs in to its upstream registry. */
export function mirrorRules({ mirrorOf, version, users, tokenServer }: RegistrySpec): readonly Finding[] {
  if (mirrorOf?.login === undefined) return []
  const { url, login, testImage } = mirrorOf
  const path = ['registry', 'mirrorOf', 'username']
  const findings: Finding[] = []
  if (!isVersionAtLeast(version, '3') && !USES_TOKENS.test(url) && testImage === undefined)
    findings.push(
      find(
        'RB1014',
        path,
        `a mirror of version ${version} answers every pull with 404 if ${url} asks for basic authentication`,
        "add 'testImage' to have a pull tried, or use registry 3",
      ),
    )
  if (users === undefined && tokenServer === undefined)
    findings.push(
      find(
        'RB1015',
        path,
        `anybody who reaches the mirror can pull the private images of '${login.username}'`,
        "add 'users', or use a login that reads only public images",
      ),
    )
  return findings
}
