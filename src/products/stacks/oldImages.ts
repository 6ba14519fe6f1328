// The images of earlier releases, which Docker never removes.

export const LIST_IMAGES = "docker image ls --digests --format '{{.ID}} {{.Repository}} {{.Tag}} {{.Digest}}'"

function splitImage(image: string) {
  const name = image.replace(/^docker\.io\/(library\/)?/, '')
  const [, repository, tag = 'latest', digest] = /^(.*?)(?::([^:/@]+))?(?:@(.*))?$/.exec(name) ?? []
  return { repository, tag, digest }
}

/** Picks from the output of `LIST_IMAGES` the other images in the repositories of `released`, apart from those of `alsoKept`. */
export function listOldImages(
  listing: string,
  released: readonly string[],
  alsoKept: readonly string[],
): readonly string[] {
  const repositories = released.map(image => splitImage(image).repository)
  const kept = [...released, ...alsoKept].map(splitImage)
  const local = [...listing.matchAll(/^(\w+) (\w\S*) (\S+) (\S*)$/gm)].map(
    ([, id, repository, tag, digest]) => ({ id, repository, tag, digest }),
  )
  const keptIds = local
    .filter(({ repository, tag, digest }) =>
      kept.some(one => one.repository === repository && (one.tag === tag || one.digest === digest)),
    )
    .map(({ id }) => id)
  const old = local.filter(({ id, repository }) => repositories.includes(repository) && !keptIds.includes(id))
  return [
    ...new Set(
      old.map(({ repository, tag, digest }) =>
        tag === '<none>' ? `${repository}@${digest}` : `${repository}:${tag}`,
      ),
    ),
  ]
}
