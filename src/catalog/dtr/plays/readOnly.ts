import type { Change, Op, Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { stepDefaults } from '../../os/steps.ts'
import { curlLoginConfig } from '../facts.ts'
import { askSettings, type DtrTopology } from '../questions.ts'
import { apiScript } from '../scripts.ts'

/** Builds the step that switches DTR's read-only mode on or off. Pulls work in both modes. */
export function readOnlyModeStep(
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
    ...setReadOnlyMode(dtrTopology, replica, isReadOnly),
    // A rollback undoes switching to read-only, but never makes the registry read-only again.
    undo: isReadOnly ? setReadOnlyMode(dtrTopology, replica, false) : { run: [], goal: [], withinSeconds: 0 },
  }
}

function setReadOnlyMode(dtrTopology: DtrTopology, replica: ReplicaSpec, isReadOnly: boolean): Change {
  const { ucp } = dtrTopology
  const data = JSON.stringify(JSON.stringify({ readOnlyRegistry: isReadOnly }))
  const run: Op = {
    exec: {
      argv: [
        ...['sh', '-c', apiScript, 'runbook-dtr-api', 'POST', String(replica.httpsPort)],
        ...['/api/v0/meta/settings', '200 202'],
      ],
      stdin: { join: [curlLoginConfig(ucp.adminUsername, ucp.adminPassword), `data = ${data}\n`] },
    },
    timeoutSeconds: 90,
  }
  return {
    run: [run],
    goal: [{ ...askSettings(dtrTopology, replica), is: { readOnly: isReadOnly } }],
    withinSeconds: 30,
  }
}
