import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LabHost } from './harness.ts'
import { openRegistryName as name } from './layout.ts'
import { whileClientRuns } from './pulls.ts'
import type { Site } from './shipped.ts'

/** Shell lines that log Docker's client in as alice, after `introduceRegistry`. */
export const dockerLogin = `export DOCKER_CONFIG=/tmp/client
docker login -u alice --password-stdin ${name} </root/alice-password >/dev/null || exit 1`

/**
 * Pushes an image made on the spot and pulls it again by its digest, until /tmp/end is there. A push that fails is tried again, as people
 * do; a pull has one try. Prints `ok DIGEST FAILED-PUSHES` for each push that was acknowledged, and `pull failed: WHY`.
 */
const PUSH_AND_PULL = `${dockerLogin}
rm -f /tmp/end; i=0 last=
pull() {
  said=$(timeout 60 docker pull -q "${name}/lab/app@$1" 2>&1) || { echo "pull failed: $said" | tr '\\n' ' '; echo; }
  docker rmi -f "${name}/lab/app@$1" >/dev/null 2>&1
}
while [ ! -e /tmp/end ]; do
  i=$((i + 1)) image=${name}/lab/app:$i-$$
  date +%s%N >/tmp/file && tar -C /tmp -cf - file | docker import - "$image" >/dev/null
  tries=0
  until said=$(timeout 90 docker push "$image" 2>&1); do
    tries=$((tries + 1))
    [ -z "$last" ] || pull "$last"
    [ "$tries" -lt 300 ] || { echo "push failed: $said" | tr '\\n' ' '; echo; exit; }
    sleep 1
  done
  last=$(printf '%s\\n' "$said" | sed -n 's/.*digest: \\(sha256:[0-9a-f]*\\).*/\\1/p')
  echo "ok $last $tries"
  docker rmi -f "$image" >/dev/null 2>&1
  pull "$last"
done`

/** Gives a host outside the cluster the open registry's authority and alice's password. */
export async function introduceRegistry(site: Site, host: LabHost): Promise<void> {
  const trust = `/etc/docker/certs.d/${name}`
  await host.must(
    `mkdir -p ${trust} && cat >${trust}/ca.crt`,
    readFileSync(join(site.directory, 'files/registry-ca.pem')),
  )
  await host.must('cat >/root/alice-password', site.env.ALICE_PASSWORD)
}

export interface DockerTraffic {
  /** The digests of acknowledged pushes. */
  readonly pushed: readonly string[]
  readonly refusedPushes: number
  /** Failed pulls, and a push that was given up, in the client's words. */
  readonly failures: readonly string[]
}

/** Has Docker's own client on `host` push and pull while `work` runs. */
export async function withDockerClient(host: LabHost, work: () => Promise<unknown>): Promise<DockerTraffic> {
  const lines = await whileClientRuns(host, PUSH_AND_PULL, '/tmp/end', work)
  const good = lines.filter(line => line.startsWith('ok ')).map(line => line.split(' '))
  return {
    pushed: good.map(([, digest = '']) => digest),
    refusedPushes: good.reduce((sum, [, , tries]) => sum + Number(tries), 0),
    failures: lines.filter(line => !line.startsWith('ok ')),
  }
}

/** Answers the digests that Docker's client on `host` cannot pull. */
export async function findUnpullable(host: LabHost, digests: readonly string[]): Promise<readonly string[]> {
  const script = `${dockerLogin}
while read -r digest; do
  docker pull -q "${name}/lab/app@$digest" >/dev/null 2>&1 || echo "$digest"
  docker rmi -f "${name}/lab/app@$digest" >/dev/null 2>&1
done
exit 0`
  return (await host.must(script, digests.map(digest => `${digest}\n`).join(''))).split('\n').filter(Boolean)
}
