/** The table of what registries do beyond or against the OCI distribution specification, each with its source. */
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import type { OpenImageCopy } from '../../../../src/run/images.ts'
import { type Call, type Habit, reply, startFront } from './habitFront.ts'
import { missing, RealRegistry } from './real.ts'

const SPEC = 'https://github.com/opencontainers/distribution-spec/blob/main/spec.md'
const CRANE = 'https://github.com/google/go-containerregistry/blob/main/pkg/v1/remote'
const HARBOR = 'https://github.com/goharbor/harbor/blob/main/src'
const QUAY = 'https://github.com/quay/quay/blob/master/endpoints/v2/v2auth.py'
const GITEA = 'https://github.com/go-gitea/gitea/blob/main/routers/api/packages/container/container.go'
const MIB = 1024 * 1024

interface Quirk {
  readonly what: string
  readonly source: string
  /** The registry that has the quirk. */
  readonly side: 'copy' | 'into'
  readonly habit: () => Habit
  /** The repository to copy; by default 'team/small'. */
  readonly repository?: string
  readonly isAnonymous?: true
  readonly request?: Partial<OpenImageCopy>
  /** Members of the result. Unless these name a failure, the image has to arrive whole. */
  readonly result?: object
}

const failsWith = (text: RegExp) => ({ failed: [{ why: expect.stringMatching(text) as string }] })
const restatus = async ({ pass }: Call, status: number, headers = {}): Promise<Response> =>
  reply(status, undefined, { ...Object.fromEntries((await pass()).headers), ...headers })
const challenge = ({ url }: Call, more = ''): Response =>
  reply(401, {}, { 'www-authenticate': `Bearer realm="${url.origin}/v2/token",service="registry"${more}` })

/** Asks for tokens, which hold the scopes that `grant` gives them. */
function requireTokens(
  grant: (scopes: readonly string[]) => readonly string[] | undefined,
  refuse = challenge,
): Habit {
  return call => {
    const { url, method, repository, authorization = '' } = call
    if (url.pathname === '/v2/token') {
      const granted = grant(url.searchParams.getAll('scope'))
      return granted ? reply(200, { access_token: btoa(` ${granted.join(' ')}`) }) : reply(401)
    }
    const needed =
      repository === ''
        ? ''
        : `repository:${repository}:${['GET', 'HEAD'].includes(method) ? 'pull' : 'pull,push'}`
    return (
      !(authorization.startsWith('Bearer ') && atob(authorization.slice(7)).includes(needed)) && refuse(call)
    )
  }
}

function playHarbor(habit: Habit): Habit {
  return call => (call.url.pathname === '/api/v2.0/ping' ? new Response('Pong') : habit(call))
}

function playGitea(): Habit {
  return call => {
    const { url, kind, authorization = '' } = call
    const challenges = `Bearer realm="${url.origin}/v2/token",service="container_registry",scope="*", Basic realm="Gitea"`
    if (url.pathname === '/v2/token') return reply(200, { token: 'any' })
    if (authorization !== 'Bearer any')
      return reply(401, {}, authorization === '' ? { 'www-authenticate': challenges } : {})
    if (kind === 'manifests') url.pathname = url.pathname.toLowerCase()
    return false
  }
}

const quirks: readonly Quirk[] = [
  {
    what: 'Gitea names its token service only to a client without a login',
    source: GITEA,
    side: 'copy',
    habit: playGitea,
    result: { warnings: [expect.stringContaining('lists its tags in lower case')] },
  },
  {
    what: 'Gitea takes tags that differ in case for one',
    source: GITEA,
    side: 'into',
    habit: playGitea,
    repository: 'team/cases',
    result: failsWith(/treats this tag and \w+ as the same/),
  },
  {
    what: 'a registry offers several schemes, and leaves out quotes',
    source: `${CRANE}/transport/ping.go`,
    side: 'into',
    habit: () =>
      requireTokens(
        scopes => scopes,
        ({ url }) =>
          reply(
            401,
            {},
            { 'www-authenticate': `Negotiate, Basic realm="a", bearer Realm=${url.origin}/v2/token` },
          ),
      ),
  },
  {
    what: 'Quay gives no token without a scope to a client without a login',
    source: QUAY,
    side: 'copy',
    isAnonymous: true,
    habit: () => requireTokens(scopes => (scopes.length === 0 ? undefined : scopes)),
  },
  {
    what: 'Quay answers 401 for a repository until a token for pushing has created it',
    source: QUAY,
    side: 'into',
    request: { keepNewer: true },
    habit() {
      let exists = false
      return requireTokens(scopes => {
        exists ||= scopes.some(scope => scope.endsWith('push'))
        return exists ? scopes : []
      })
    },
  },
  {
    what: 'Harbor answers an expired token with a Basic challenge',
    source: `${HARBOR}/server/middleware/v2auth/auth.go`,
    side: 'into',
    habit() {
      const tokens = requireTokens(scopes => scopes)
      let puts = 0
      return call =>
        call.method === 'PUT' && ++puts === 1
          ? reply(401, {}, { 'www-authenticate': 'Basic realm="harbor"' })
          : tokens(call)
    },
  },
  {
    what: 'a challenge need not name the scope',
    source: `${CRANE}/transport/bearer.go`,
    side: 'into',
    habit: () => requireTokens(scopes => scopes),
  },
  {
    what: 'ECR answers a chunk with 201, and its Range does not advance',
    source: 'https://github.com/aws/containers-roadmap/issues/2831',
    side: 'into',
    repository: 'team/large',
    habit: () => call =>
      call.method === 'PATCH'
        ? restatus(call, 201, { range: '0-1' })
        : call.method === 'GET' && call.kind === 'blobs/uploads' && reply(405),
  },
  {
    what: 'ECR refuses pages of more than 1,000 entries',
    source: `${CRANE}/options.go`,
    side: 'copy',
    habit:
      () =>
      ({ url }) =>
        Number(url.searchParams.get('n')) > 1000 && reply(405),
  },
  {
    what: 'Artifact Registry takes no chunks, which may show only at the end',
    source: 'https://cloud.google.com/artifact-registry/docs/reference/docker-api',
    side: 'into',
    repository: 'team/large',
    habit:
      () =>
      ({ method, kind, body }) =>
        method === 'PUT' && kind === 'blobs/uploads' && body.length === 0 && reply(400),
  },
  {
    what: 'a registry ends an upload with 204',
    source: 'https://github.com/regclient/regclient/blob/main/scheme/reg/blob.go',
    side: 'into',
    habit: () => call => call.method === 'PUT' && call.kind === 'blobs/uploads' && restatus(call, 204),
  },
  {
    what: 'NGINX refuses bodies above 1 MiB',
    source: 'https://nginx.org/en/docs/http/ngx_http_core_module.html#client_max_body_size',
    side: 'into',
    repository: 'team/large',
    habit:
      () =>
      ({ body }) =>
        body.length > MIB && reply(413),
  },
  {
    what: 'a target refuses a chunk, which is no fault of the source',
    source: `${SPEC}#error-codes`,
    side: 'into',
    repository: 'team/large',
    habit:
      () =>
      ({ method }) =>
        method === 'PATCH' && reply(403, { errors: [{ code: 'DENIED', message: 'quota' }] }),
    result: failsWith(/answers 403 to PATCH .* DENIED: quota$/),
  },
  {
    what: 'registry 2 cannot store an empty layer in a bucket',
    source: 'https://github.com/distribution/distribution/pull/3763',
    side: 'into',
    repository: 'team/empty',
    habit:
      () =>
      ({ method, body }) =>
        method === 'PUT' && body.length === 0 && reply(500),
    result: failsWith(/empty layer, which registry 2/),
  },
  {
    what: 'Artifactory answers 403 for what it does not have',
    source: `${CRANE}/pusher.go`,
    side: 'into',
    request: { keepNewer: true },
    habit:
      () =>
      async ({ method, pass }) =>
        method === 'HEAD' && (await pass()).status === 404 && reply(403),
  },
  {
    what: 'a registry without the referrers API answers 406',
    source: `${CRANE}/referrers.go`,
    side: 'copy',
    habit:
      () =>
      ({ kind }) =>
        kind === 'referrers' && reply(406),
  },
  {
    what: 'any request may be redirected',
    source: `${SPEC}#api`,
    side: 'into',
    habit:
      () =>
      ({ url, kind }) =>
        ['manifests', 'tags', 'blobs/uploads'].includes(kind) &&
        !url.searchParams.has('moved') &&
        reply(307, undefined, {
          location: `${url.pathname}${url.search === '' ? '?' : `${url.search}&`}moved=1`,
        }),
  },
  {
    what: 'a full page may come without a Link',
    source: `${SPEC}#listing-tags`,
    side: 'copy',
    habit:
      () =>
      ({ url, kind }) =>
        kind === 'tags' &&
        reply(200, {
          tags: url.searchParams.has('last')
            ? ['1']
            : Array.from({ length: Number(url.searchParams.get('n')) }, () => '0'),
        }),
  },
  {
    what: "a manifest's own media type counts, not its Content-Type",
    source: `${SPEC}#pushing-manifests`,
    side: 'copy',
    habit:
      () =>
      async ({ kind, method, pass }) =>
        kind === 'manifests' && method === 'GET' && new Response(await (await pass()).text()),
  },
  {
    what: 'warnings are shown once',
    source: `${SPEC}#warnings`,
    side: 'into',
    habit: () => call => call.method === 'POST' && restatus(call, 202, { warning: '299 - "ends soon"' }),
    result: { warnings: [expect.stringMatching(/says: ends soon$/)] },
  },
  {
    what: "Harbor takes an OIDC user's secret only for the lists of projects and of their repositories",
    source: `${HARBOR}/server/middleware/security/oidc_cli.go`,
    side: 'copy',
    request: { only: ['team/*'] },
    habit: () =>
      playHarbor(({ url: { pathname }, method }) => {
        const lists: Record<string, object> = {
          repositories: [],
          projects: [{ name: 'team' }],
          'projects/team/repositories': [{ name: 'team/small' }],
        }
        const list = method === 'GET' && lists[pathname.slice('/api/v2.0/'.length)]
        return pathname.startsWith('/api/') && (list ? reply(200, list) : reply(401))
      }),
  },
  {
    what: 'Harbor answers 412 where a policy blocks pulls, but its API has the digest',
    source: `${HARBOR}/server/middleware/vulnerable/vulnerable.go`,
    side: 'into',
    habit() {
      let digest: string | null = null
      return playHarbor(async ({ url, method, kind, pass }) => {
        if (url.pathname.startsWith('/api/'))
          return reply(200, url.pathname.endsWith('/artifacts/1') ? { digest } : [])
        if (kind !== 'manifests' || method === 'PUT') return false
        digest = (await pass()).headers.get('docker-content-digest')
        return digest !== null && reply(412)
      })
    },
  },
  {
    what: 'Harbor refuses project names that other registries take',
    source: `${HARBOR}/pkg/project/manager.go`,
    side: 'into',
    request: { map: ['*=a--b/*'] },
    habit: () => playHarbor(() => false),
    result: failsWith(/Harbor refuses the project name 'a--b'/),
  },
]

describe.skipIf(missing !== undefined)('quirks', () => {
  const registries = { copy: new RealRegistry(), into: new RealRegistry() }
  const copyImages = createImageCopier(createSteadyClock(), 500)
  beforeAll(async () => {
    await Promise.all([registries.copy.start(), registries.into.start()])
    await registries.copy.push('team/small', '1')
    await registries.copy.push('team/large', '1', { layers: [randomBytes(17 * MIB)] })
    await registries.copy.push('team/empty', '1', { layers: [Buffer.alloc(0)] })
    for (const tag of ['RC', 'rc']) await registries.copy.push('team/cases', tag)
  })
  afterAll(() => Promise.all([registries.copy.done(), registries.into.done()]))

  it.for(quirks.map((quirk, i) => [quirk.what, quirk, `q${i}`] as const))('%s', async ([, quirk, prefix]) => {
    const { side, repository = 'team/small', result = {} } = quirk
    const front = await startFront(registries[side], quirk.habit())
    const login = !quirk.isAnonymous && { login: { username: 'ann', password: 'secret' } }
    const done = await copyImages({
      copy: { url: registries.copy.url, members: [] },
      into: { url: registries.into.url, members: [] },
      [side]: { url: front.url, members: [], ...login },
      allowPublic: [repository],
      ...{ also: [], except: [], only: [repository], map: [`*=${prefix}/*`], ...quirk.request },
    }).finally(front.close)
    expect(done).toMatchObject({ failed: [], ...result })
    if (!('failed' in result))
      expect(await registries.into.isWhole(`${prefix}/${repository}`, '1')).toBe(true)
  })
})
