import { stepDefaults, NO_UNDO } from '../../../os/steps.ts'
import type { Change, Step, StepId, Command } from '../../../plan/step.ts'
import type { ReplicaSpec, UcpSpec } from '../../../playbook/topology.ts'
import { curlLoginConfig } from '../../../products/curlLogin.ts'
import { dtrSettingsQuery, type DtrTopology } from '../../../products/dtr/queries.ts'
import { apiScript } from '../../../products/dtr/scripts.ts'

/** Builds the step that switches DTR's read-only mode on or off. Pulls work in both modes. */
export function buildReadOnlyModeStep(
  dtrTopology: DtrTopology,
  replica: ReplicaSpec,
  isReadOnly: boolean,
  needs: readonly StepId[],
): Pick<Step, 'id' | 'kind' | 'host' | 'needs' | 'undo'> & typeof stepDefaults & Change {
  const { host } = replica
  return {
    ...stepDefaults,
    id: `dtr.${isReadOnly ? 'close' : 'open'}@${host}`,
    kind: isReadOnly ? 'dtr.close' : 'dtr.open',
    host,
    needs,
    ...buildReadOnlyModeChange(dtrTopology, replica, isReadOnly),
    // A rollback allows pushes again, but never switches DTR back to read-only.
    undo: isReadOnly ? buildReadOnlyModeChange(dtrTopology, replica, false) : NO_UNDO,
  }
}

function buildReadOnlyModeChange(
  dtrTopology: DtrTopology,
  replica: ReplicaSpec,
  isReadOnly: boolean,
): Change {
  return {
    run: [{ exec: buildSetReadOnlyCommand(dtrTopology.ucp, replica, isReadOnly), timeoutSeconds: 90 }],
    goal: [{ ...dtrSettingsQuery(dtrTopology, replica), is: { readOnly: isReadOnly } }],
    withinSeconds: 30,
  }
}

export function buildSetReadOnlyCommand(ucp: UcpSpec, replica: ReplicaSpec, isReadOnly: boolean): Command {
  const request = ['POST', String(replica.httpsPort), '/api/v0/meta/settings']
  const quotedBody = JSON.stringify(JSON.stringify({ readOnlyRegistry: isReadOnly }))
  return {
    argv: ['sh', '-c', apiScript, 'runbook-dtr-api', ...request, '200 202'],
    stdin: { join: [curlLoginConfig(ucp.adminUsername, ucp.adminPassword), `data = ${quotedBody}\n`] },
  }
}
