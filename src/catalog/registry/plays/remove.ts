import { lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName, Step } from '../../../plan/step.ts'
import { takeOutOfBalancers } from '../../loadBalancer/drain.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Context, Play } from '../../product.ts'
import { getStorageFolder } from '../config.ts'
import { askBelongs, listHostsToPrune, findFormerMembersByMarker } from '../formerMembers.ts'
import { loadedCopyPath, registryPaths } from '../paths.ts'
import { removeScript, scriptOp } from '../scripts.ts'

/** Plans stopping and disabling all members in parallel. Packages, mounts and images are kept. */
export const removeMembers: Play = context =>
  (context.topology.registry?.hosts ?? []).map(host => buildRemoveStep(context, host))

/** With `--prune`, stops the registry on former members and deletes their markers in the shared folder. */
export const pruneMembers: Play = context => {
  const { topology, facts } = context
  const folder = getStorageFolder(topology.storage)
  const marked = findFormerMembersByMarker(topology, facts)
  const member = topology.registry?.hosts[0]
  return listHostsToPrune(topology).flatMap(host => {
    const belongs = lookUpAnswer(askBelongs(topology, host), facts)
    const isMarked = folder !== undefined && member !== undefined && marked.includes(host)
    // Keep the marker of a host that did not answer, since its registry may still be running.
    if (belongs === undefined || (belongs !== true && !isMarked)) return []
    const step = buildRemoveStep(context, host)
    const marker = `${folder ?? ''}/.runbook-${topology.name}.${host}`
    const stop = belongs
      ? { run: [...takeOutOfBalancers(topology, facts, host, ['registry']), ...step.run], goal: step.goal }
      : { run: [], goal: [] }
    if (!isMarked) return [{ ...step, ...stop }]
    return [
      {
        ...step,
        run: [...stop.run, { ...scriptOp('rm -f "$1"', 'unmark', [marker]), on: member }],
        goal: [...stop.goal, { fact: 'os.file', host: member, args: { path: marker }, is: null }],
      },
    ]
  })
}

function buildRemoveStep({ topology, after }: Context, host: HostName): Step {
  return {
    ...stepDefaults,
    id: `registry.remove@${host}`,
    kind: 'registry.remove',
    title: `Stop the registry on ${host} for good and delete its configuration`,
    section: 'Registry goes',
    host,
    needs: after,
    run: [scriptOp(removeScript, 'remove', [topology.name], { timeoutSeconds: 150 })],
    // Also check that the runtime copy of the configuration is gone, since that copy exists for as long as the
    // registry runs.
    goal: [registryPaths.unit, loadedCopyPath(registryPaths.config)].map(path => ({
      fact: 'os.file',
      host,
      args: { path },
      is: null,
    })),
    risk: 'irreversible',
    withinSeconds: 10,
    takes: { p50Seconds: 3, p90Seconds: 90 },
  }
}
