// The images of earlier releases, which Docker never removes.

/**
 * Prints a row for each image, and then the names that have a digest. From version 29 on, the client lists untagged images only with `--all`.
 * If the names cannot be read, each row counts as tagged, which keeps more images.
 */
export const LIST_IMAGES = `docker image ls --all --digests --format '{{.ID}} {{.Repository}} {{.Tag}} {{.Digest}}' || exit
docker image ls --all --quiet | xargs -r docker image inspect --format '{{range .RepoTags}}{{println .}}{{end}}' | grep @ || true`

const NONE = '<none>'

export interface OldImage {
  /** The name that a person knows: the tag if there is one. */
  readonly name: string
  /** The name for `docker image rm`: the digest if there is one. In the classic store, a tag outlives the removal of its digest. */
  readonly reference: string
}

function splitImage(image: string) {
  const name = image.replace(/^docker\.io\/(library\/)?/, '')
  const [, repository, tag = 'latest', digest] = /^(.*?)(?::([^:/@]+))?(?:@(.*))?$/.exec(name) ?? []
  return { repository, tag, digest }
}

/** The containerd store keeps what a swarm pulls as NAME:TAG@DIGEST. It lists that tag, but knows no image by it. */
function parseListing(listing: string) {
  const namesWithDigest = new Set(listing.split('\n'))
  return [...listing.matchAll(/^(\w+) (\w\S*) (\S+) (\S*)$/gm)].map(([, id, repository, tag, digest]) => ({
    id,
    repository,
    tag: namesWithDigest.has(`${repository}:${tag}@${digest}`) ? NONE : tag,
    digest: digest === '' ? NONE : digest,
  }))
}

/** Picks from the output of `LIST_IMAGES` the other images in the repositories of `released`, apart from those of `alsoKept`. */
export function listOldImages(
  listing: string,
  released: readonly string[],
  alsoKept: readonly string[],
): readonly OldImage[] {
  const repositories = released.map(image => splitImage(image).repository)
  const kept = [...released, ...alsoKept].map(splitImage)
  const local = parseListing(listing)
  const keptIds = local
    .filter(({ repository, tag, digest }) =>
      kept.some(one => one.repository === repository && (one.tag === tag || one.digest === digest)),
    )
    .map(({ id }) => id)
  const old = local.filter(({ id, repository }) => repositories.includes(repository) && !keptIds.includes(id))
  return old.map(({ repository, tag, digest }) => {
    const [byTag, byDigest] = [`${repository}:${tag}`, `${repository}@${digest}`]
    return { name: tag === NONE ? byDigest : byTag, reference: digest === NONE ? byTag : byDigest }
  })
}
