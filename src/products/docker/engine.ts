import { embedScript } from '../../embed/script.ts'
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

/** Restarts Docker after an upgrade, unless the running daemon already has the installed version. */
export function buildRunInstalledEngineOp(): Op {
  return buildRestartOp('docker', 300, RUNS_INSTALLED_ENGINE)
}

export const REATTACH_SCRIPT_NAME = 'runbook-docker-reattach'

const REATTACH_SCRIPT = embedScript('products/docker/reattach.sh')

/** Starts the standalone containers that could not attach to their overlay networks while the node was drained. */
export function buildReattachContainersOp(): Op {
  return scriptOp(REATTACH_SCRIPT, REATTACH_SCRIPT_NAME, [], 600)
}
