import { ok } from 'node:assert'

export const ARTIFACT_PROGRAMS = ['crane', 'cosign', 'oras', 'helm'] as const

/**
 * Real crane, cosign, oras and Helm, which fill a repository and say what they see of it. They share one login.
 * @param run runs a shell line in one folder and returns its trimmed output. It must not reach the internet, because cosign
 *   would ask Sigstore's servers.
 */
export async function createArtifactClients(
  run: (line: string) => Promise<string>,
  scheme: 'http' | 'https',
) {
  const plain = scheme === 'http' ? '--plain-http' : ''
  await run('COSIGN_PASSWORD= cosign generate-key-pair && cosign trusted-root create --out root.json')

  /** Pushes a new image, and returns its digest. */
  async function push(image: string): Promise<string> {
    await run('head -c 200000 /dev/urandom >layer && tar cf layer.tar layer')
    return (await run(`crane append --oci-empty-base -f layer.tar -t ${image}`)).replace(/.*@/, '')
  }

  const sign = (image: string, isBundle: boolean) =>
    run(
      `COSIGN_PASSWORD= cosign sign -y --key cosign.key --use-signing-config=false --tlog-upload=false --new-bundle-format=${String(isBundle)} ${image}`,
    )

  async function attachSbom(image: string): Promise<void> {
    await run(`echo '{"serial":"${crypto.randomUUID()}"}' >sbom.json`)
    await run(`oras attach ${plain} --artifact-type application/spdx+json ${image} sbom.json`)
  }

  /**
   * Fills the repositories NAME and NAME-chart.
   * @returns the digests of a signed image for two platforms, and of a signed image whose tag has moved on
   */
  async function fill(registry: string, name: string): Promise<readonly [string, string]> {
    const repository = `${registry}/${name}`
    for (const platform of ['amd64', 'arm64']) {
      await push(`${repository}:${platform}`)
      await run(`crane mutate --set-platform linux/${platform} ${repository}:${platform}`)
    }
    await run(`crane index append -m ${repository}:amd64 -m ${repository}:arm64 -t ${repository}:1.0`)
    const digests = [await run(`crane digest ${repository}:1.0`), await push(`${repository}:prod`)] as const
    for (const digest of digests) {
      for (const isBundle of [false, true]) await sign(`${repository}@${digest}`, isBundle)
      await attachSbom(`${repository}@${digest}`)
    }
    await run(`crane pull --format oci ${repository}:prod ${name}-replaced`)
    await push(`${repository}:prod`)
    // Gitea deletes an image that loses its tag, so it is stored again by its digest.
    await run(`crane push ${name}-replaced ${repository}@${digests[1]}`)
    await run(`crane tag ${repository}:1.0 RC1`)
    await run(`helm create ${name}-chart && helm package ${name}-chart`)
    await run(`helm push ${plain} ${name}-chart-0.1.0.tgz oci://${registry}`)
    return digests
  }

  /** Returns what clients see of the repositories that `fill` made. Throws if a pull or a signature fails. */
  async function observe(registry: string, name: string, digests: readonly string[]) {
    const repository = `${registry}/${name}`
    const seen: Record<string, unknown> = {}
    for (const tag of (await run(`crane ls ${repository}`)).split('\n'))
      if (!/^sha256-\w+$/.test(tag)) seen[tag.toLowerCase()] = await run(`crane digest ${repository}:${tag}`)
    for (const digest of digests) {
      const image = `${repository}@${digest}`
      await run(`rm -rf pulled && crane pull --format oci ${image} pulled`)
      const found = JSON.parse(await run(`oras discover ${plain} --format json ${image}`)) as Record<
        string,
        { digest: string }[] | undefined
      >
      const referrers = (found['referrers'] ?? found['manifests'] ?? []).map(one => one.digest).sort()
      ok(referrers.length >= 2, `${image} has lost referrers`)
      for (const referrer of referrers)
        await run(`oras pull ${plain} -o pulled-referrer ${repository}@${referrer}`)
      for (const isBundle of ['false', 'true'])
        await run(
          `cosign verify --key cosign.pub --insecure-ignore-tlog --trusted-root root.json --new-bundle-format=${isBundle} ${image}`,
        )
      seen[digest] = referrers
    }
    const chart = `${name}-chart-0.1.0.tgz`
    await run(`rm ${chart} && helm pull ${plain} oci://${repository}-chart --version 0.1.0`)
    return { ...seen, chart: await run(`sha256sum ${chart}`) }
  }

  return { push, attachSbom, fill, observe }
}
