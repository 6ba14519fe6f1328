import { scriptOp } from '../../os/scriptCall.ts'
import { buildRestartOp } from '../../os/unitScripts.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { DockerSpec } from '../../playbook/topology.ts'
import { engineQuery } from './engineState.ts'

export function engineRunningCheck(docker: DockerSpec, host: HostName): Check {
  return { ...engineQuery({ docker }, host), is: { running: true, asWanted: true } }
}

const RUNS_INSTALLED_ENGINE = `systemctl is-active --quiet docker &&
  running=$(timeout 30 docker version --format '{{.Server.Version}}' 2>/dev/null) &&
  dockerd --version | grep -qF "version $running,"`

/** Restarts Docker, unless its package has done that. */
export function buildRunInstalledEngineOp(): Op {
  return buildRestartOp('docker', 300, RUNS_INSTALLED_ENGINE)
}

export const REATTACH_SCRIPT_NAME = 'runbook-docker-reattach'

const REATTACH_SCRIPT = `docker ps --quiet --filter status=exited |
  xargs -r docker inspect --format '{{.Name}} {{.HostConfig.RestartPolicy.Name}} {{.State.Error}}' 2>/dev/null |
  sed -nE 's,^/([^ ]+) (always|unless-stopped|on-failure) .*attach(ing)? to network.*,\\1,p' |
  while read -r name; do docker start "$name" || echo "container $name stays down" >&2; done`

/**
 * Starts the standalone containers that Docker has failed to restart. On a drained node they cannot attach to overlay networks,
 * and Docker does not try again [moby/moby#32607].
 */
export function buildReattachContainersOp(): Op {
  return scriptOp(REATTACH_SCRIPT, REATTACH_SCRIPT_NAME, [], 600)
}
