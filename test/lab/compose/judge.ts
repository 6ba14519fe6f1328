// A swarm of one node, and what its engine says about services and tasks.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Placement, ServiceSpec } from '../../../src/products/stacks/compose/spec.ts'
import type { LabHost } from '../harness.ts'
import { images, registry } from './edits.ts'

interface Task {
  readonly ID: string
  readonly ServiceID: string
  readonly Slot: number
  readonly DesiredState: string
  readonly Status: { readonly State: string; readonly Err?: string }
  readonly Spec: { readonly Placement?: Placement }
}
interface Service {
  readonly ID: string
  readonly Spec: ServiceSpec
  readonly UpdateStatus?: { readonly State: string }
}
export type Observed = Service & { readonly tasks: readonly Task[] }

/** Serves two tiny images from the host itself. Their tasks stop at once. @param client the path of another `docker` for the host */
export async function prepareHost(host: LabHost, client: string | undefined): Promise<void> {
  if (client !== undefined)
    await host.must('cat >/usr/local/bin/docker && chmod 755 /usr/local/bin/docker', readFileSync(client))
  await host.must(`set -e
mkdir -p /tmp/root/bin && cd /tmp/root && cp /usr/bin/busybox bin/
for one in sh sleep true; do ln -s busybox bin/$one; done
printf 'version: 0.1\\nlog: { level: error }\\nstorage: { inmemory: {} }\\nhttp: { addr: "${registry}" }\\n' >/srv/offer.yml
systemd-run -q docker-registry serve /srv/offer.yml
for image in ${images.join(' ')}; do
  printf '%s\\n' 'FROM scratch' 'COPY bin /bin' 'CMD ["sleep", "1d"]' 'STOPSIGNAL SIGKILL' "LABEL image=$image" >Dockerfile
  DOCKER_BUILDKIT=0 docker build -q -t $image .
  docker push -q $image || { sleep 3; docker push -q $image; }
done`)
}

export async function askEngine<Answer>(host: LabHost, path: string): Promise<Answer> {
  return JSON.parse(
    await host.must(`curl -fsS --unix-socket /run/docker.sock http://engine${path}`),
  ) as Answer
}

export async function observe(host: LabHost): Promise<Map<string, Observed>> {
  const [services, tasks] = await Promise.all([
    askEngine<Service[]>(host, '/services'),
    askEngine<Task[]>(host, '/tasks'),
  ])
  const current = tasks.filter(task => ['ready', 'running'].includes(task.DesiredState))
  return new Map(
    services.map(one => [
      one.Spec.Name,
      { ...one, tasks: current.filter(task => task.ServiceID === one.ID) },
    ]),
  )
}

/** Waits until every update has ended and all tasks run. */
export async function observeSettled(host: LabHost): Promise<Map<string, Observed>> {
  for (let tries = 0; ; tries++) {
    await sleep(3000)
    const services = await observe(host)
    const busy = [...services.values()].find(
      ({ Spec, UpdateStatus, tasks }) =>
        (UpdateStatus?.State ?? 'completed') !== 'completed' ||
        tasks.length !== Spec.Mode.Replicated?.Replicas ||
        tasks.some(task => task.Status.State !== 'running'),
    )
    if (busy === undefined) return services
    if (tries === 60)
      throw new Error(`it does not settle: ${await host.must(`docker service ps --no-trunc ${busy.ID}`)}`)
  }
}

/** Tells what happened to a service: whether its spec is another one, and whether a slot has another task. */
export function judge(before: Observed, after: Observed): { changes: boolean; restarts: boolean } {
  return {
    changes: !isDeepStrictEqual(before.Spec, after.Spec),
    restarts: after.tasks.some(task =>
      before.tasks.some(old => old.Slot === task.Slot && old.ID !== task.ID),
    ),
  }
}
