import { runOnce } from '../common/engine.ts'
import type { Target } from '../common/wire.ts'
import { call } from '../common/wire.ts'
import type { Data } from './data.ts'
import { tokenFor } from './garant.ts'
import type { Replica } from './replica.ts'
import { blobSource, bootstrapper } from './replica.ts'

function registryOf(id: string, data: Data, user: string, full: string): Target {
  const token = tokenFor(data, user, [{ type: 'repository', name: full, actions: ['pull'] }])
  return { url: `http://dtr-registry-${id}.dtr-ol:5000`, headers: { authorization: `Bearer ${token}` } }
}

const manifestTypes = [
  'application/vnd.docker.distribution.manifest.v2+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.oci.image.index.v1+json',
]

/** Describes tags as the API does. The open registry does not tell the time of a push, so all get the same. */
export async function describeTags(
  id: string,
  data: Data,
  user: string,
  full: string,
  names: readonly string[],
): Promise<readonly object[]> {
  const registry = registryOf(id, data, user, full)
  const described: object[] = []
  for (const name of names) {
    const { headers } = await call(registry, `/v2/${full}/manifests/${name}`, {
      headers: { accept: manifestTypes.join(', ') },
    })
    described.push({
      name,
      digest: headers['docker-content-digest'] ?? '',
      updatedAt: '2020-01-01T00:00:00Z',
      inNotary: false,
    })
  }
  return described
}

/** Tags of a repository. In the product they are rows of the database; here the open registry keeps them in the storage. */
export async function tagsOf(id: string, data: Data, user: string, full: string): Promise<readonly string[]> {
  const answered = await call(registryOf(id, data, user, full), `/v2/${full}/tags/list`)
  if (answered.status === 404) return []
  return (JSON.parse(answered.text) as { readonly tags?: readonly string[] | null }).tags ?? []
}

/** Storage that outlived its database has tags that the restored one knows nothing of: a client must not find them. */
const forget = `cd /storage/docker/registry/v2/repositories 2>/dev/null || exit 0
for tag in */*/_manifests/tags/*; do
  case " $KNOWN " in
    *" \${tag%%/_manifests*}:\${tag##*/} "*) ;;
    *) rm -rf "$tag" ;;
  esac
done`

/** Takes away every tag but the known ones (namespace/name:tag). */
export async function forgetOthers(
  ucp: Target,
  { id, at, settings }: Pick<Replica, 'id' | 'at' | 'settings'>,
  known: readonly string[],
): Promise<void> {
  const { code } = await runOnce(ucp, `dtr-tags-${id}`, {
    Image: bootstrapper,
    Entrypoint: ['/bin/sh', '-c'],
    Cmd: [forget],
    Env: [`constraint:node==${at.node}`, `KNOWN=${known.join(' ')}`],
    HostConfig: { Binds: [`${blobSource(id, settings)}:/storage`] },
  })
  if (code !== 0) throw new Error(`Could not read the tags in the storage: exit ${String(code)}`)
}
