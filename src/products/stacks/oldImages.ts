// Finds the images of a stack's earlier releases, so that they can be deleted. Docker never deletes them by itself.

/**
 * Prints a row for each image, followed by all names of the form NAME:TAG@DIGEST. `--all` is needed because
 * Docker 29 and later hides untagged images by default. If the second command fails, every row is treated as
 * tagged, which errs towards keeping images.
 */
export const LIST_IMAGES = `docker image ls --all --digests --format '{{.ID}} {{.Repository}} {{.Tag}} {{.Digest}}' || exit
docker image ls --all --quiet | xargs -r docker image inspect --format '{{range .RepoTags}}{{println .}}{{end}}' | grep @ || true`

const NONE = '<none>'

export interface OldImage {
  /** The name to show to the user: `NAME:TAG`, or `NAME@DIGEST` if the image has no tag. */
  readonly name: string
  /**
   * The name to pass to `docker image rm`: `NAME@DIGEST`, or `NAME:TAG` if the image has no digest. In Docker's classic image
   * store, removing an image by its digest leaves its tag in place.
   */
  readonly reference: string
}

function splitImage(image: string) {
  const name = image.replace(/^docker\.io\/(library\/)?/, '')
  const [, repository, tag = 'latest', digest] = /^(.*?)(?::([^:/@]+))?(?:@(.*))?$/.exec(name) ?? []
  return { repository, tag, digest }
}

/**
 * Parses the output of `LIST_IMAGES`. The containerd image store saves an image that a swarm has pulled as NAME:TAG@DIGEST.
 * `docker image ls` shows the tag, but NAME:TAG does not resolve to the image. Such an image is treated as untagged.
 */
function parseListing(listing: string) {
  const namesWithDigest = new Set(listing.split('\n'))
  return [...listing.matchAll(/^(\w+) (\w\S*) (\S+) (\S*)$/gm)].map(([, id, repository, tag, digest]) => ({
    id,
    repository,
    tag: namesWithDigest.has(`${repository}:${tag}@${digest}`) ? NONE : tag,
    digest: digest === '' ? NONE : digest,
  }))
}

/**
 * Returns the local images that can be deleted, because they are unneeded versions of a released image.
 * @param listing the output of `LIST_IMAGES`
 */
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
