// `runbook exec` needs a running container. For a swarm service that is down, we create a temporary copy of the service whose
// container just runs `sleep`, and run the user's command there.
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import { Unreachable } from '../../hosts/session.ts'
import { getProperty, stringOrEmpty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ServiceSpec } from '../../products/stacks/compose/spec.ts'
import { applyPatch } from '../../products/stacks/specPatch.ts'
import { RESTART_LABEL } from '../../products/volumes/scripts.ts'
import type { Sessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { callEngine } from './execInService.ts'

/** How long the temporary container sleeps. If runbook dies before it can clean up, the container exits after this time. */
const LIFETIME_SECONDS = 86_400
const START_TRIES = 60

/** Creates a temporary copy of a swarm service. Returns functions that wait for the copy's task to start, and remove the copy. */
export async function createOneOffService(
  service: string,
  name: string,
  topology: Topology,
  sessions: Sessions,
) {
  const { session, spec } = await readSpec(service, topology, sessions)
  if (spec.Labels?.[RESTART_LABEL] !== undefined)
    throw new CommandError(
      'failed',
      `a backup or restore has stopped ${service}`,
      '`runbook status FILE` shows what to do',
    )
  const sleep = { Command: ['sleep', String(LIFETIME_SECONDS)], Args: null, StopSignal: 'SIGKILL' }
  // The temporary service must not receive client traffic. So drop the published ports, the network aliases, and the labels by
  // which a reverse proxy could discover the service.
  const copy = applyPatch(applyPatch(spec, { Mode: null, Labels: null, EndpointSpec: null }), {
    Name: name,
    TaskTemplate: {
      ContainerSpec: { ...sleep, Labels: null, Healthcheck: { Test: ['NONE'] } },
      Networks: spec.TaskTemplate.Networks?.map(({ Target }) => ({ Target })) ?? null,
      RestartPolicy: { Condition: 'none' },
    },
  })
  const answer = await callEngine(session, 'services/create', copy as unknown as Json)
  const fail = (reason: string) =>
    new CommandError('failed', `no one-off task of ${service} has started: ${sanitizeOutput(reason)}`)
  if (!getProperty(answer, 'ID')) throw fail(stringOrEmpty(getProperty(answer, 'message')))
  const callService = async (...words: string[]) => {
    const [exit] = await session.probe([{ argv: ['docker', 'service', ...words, name], env: {} }], {
      timeoutMs: 15_000,
    })
    return exit?.stdout.trim() ?? ''
  }
  return {
    async awaitTask({ clock }: Io): Promise<void> {
      for (let tries = 1; ; tries++) {
        const state = await callService('ps', '--no-trunc', '--format={{.CurrentState}} {{.Error}}')
        if (state.startsWith('Running')) return
        if (tries === START_TRIES || /^(Failed|Rejected)/.test(state)) throw fail(state)
        await clock.sleep(1000)
      }
    },
    async remove(io: Io): Promise<void> {
      if (!(await callService('rm').catch(() => '')))
        io.err(`the one-off task could not be removed; run: docker service rm ${name}\n`)
    },
  }
}

async function readSpec(service: string, topology: Topology, sessions: Sessions) {
  for (const manager of listClusterManagers(topology)) {
    try {
      const session = await sessions.to(manager)
      const spec = getProperty(await callEngine(session, `services/${service}`), 'Spec')
      if (spec) return { session, spec: spec as unknown as ServiceSpec }
    } catch (error) {
      if (!(error instanceof Unreachable)) throw error
    }
  }
  throw new CommandError('failed', `no manager lists service ${service}`, '`runbook status FILE` shows why')
}
