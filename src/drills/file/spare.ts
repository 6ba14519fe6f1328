import { parseDurationSeconds } from '../../plan/duration.ts'
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { createFinding } from '../../findings/finding.ts'
import type { Drill, Phase } from '../../plan/drill.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { DrillFile } from '../../playbook/generated/drill.gen.ts'
import type { Topology } from '../../playbook/topology.ts'
import { resolveCommonKeys, type resolveDrill } from './resolve.ts'

/**
 * Lists the keys in the drill file that make sense only when faults are injected, and so are not allowed together with `spare`.
 */
function listKeysOfFaultDrill({ phases, canaries, guards, objectives = {} }: DrillFile): readonly string[][] {
  const { rto, rpo, detect } = objectives
  const listOthers = (path: readonly string[], section: object = {}, allowed = '') =>
    Object.entries(section)
      .filter(([key, value]) => value !== undefined && key !== allowed)
      .map(([key]) => [...path, key])
  return [
    ...listOthers([], { phases, canaries }),
    ...listOthers(['guards'], guards, 'maxDuration'),
    ...listOthers(['objectives'], { detect }),
    ...listOthers(['objectives', 'rto'], rto, 'restore'),
    ...listOthers(['objectives', 'rpo'], rpo, 'backup'),
  ]
}

/**
 * Builds a runnable drill from a file with a `spare` section. Such a drill test-restores a backup on spare hosts, and has
 * built-in phases instead of phases from the file.
 */
export function resolveSpareDrill(file: DrillFile, spare: Topology): ReturnType<typeof resolveDrill> {
  const help = "remove the key; a drill on spare hosts measures 'rto.restore' and 'rpo.backup'"
  const findings = listKeysOfFaultDrill(file).map(path =>
    createFinding('RB0947', path, `'${path.join('.')}' cannot be combined with 'spare'`, help),
  )
  const hosts = lockableHosts(spare)
  const [firstHost = ''] = [...listClusterManagers(spare), ...(spare.registry?.hosts ?? []), ...hosts]
  const checks = (file.spare?.checks ?? []).map(
    ({ name, run, host = firstHost, timeout = '5m' }, i): Phase => {
      const message = `'${host}' is not a host of ${spare.name}`
      if (!hosts.includes(host))
        findings.push(
          createFinding('RB0950', ['spare', 'checks', i, 'host'], message, suggestName(host, hosts, 'hosts')),
        )
      return {
        kind: 'check',
        id: `check-${i + 1}`,
        title: name,
        host,
        run,
        timeoutSeconds: parseDurationSeconds(timeout),
      }
    },
  )
  const drill: Drill = {
    ...resolveCommonKeys(file),
    spare: spare.name,
    require: [],
    abortWhen: [],
    canaries: { from: firstHost, goodRun: 1, everySeconds: {} },
    phases: [
      { kind: 'read', id: 'read', title: 'Verify the newest backup' },
      { kind: 'claim', id: 'claim', title: 'Reserve the spare hosts' },
      { kind: 'restore', id: 'restore', title: 'Isolate the spare hosts and restore the backup' },
      { kind: 'compare', id: 'compare', title: 'Compare the restored cluster with the backup' },
      ...checks,
      { kind: 'wipe', id: 'wipe', title: 'Wipe the spare hosts' },
    ],
  }
  return { drill, findings }
}
