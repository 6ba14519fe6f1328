import { diagnoseHost } from '../../../diagnosis/hosts.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { lookUpAnswer, factQuery, type Fact, type Facts } from '../../../plan/fact.ts'
import type { FactRef, HostName } from '../../../plan/step.ts'
import { isVersionAtLeast } from '../../../plan/version.ts'
import type { Topology } from '../../../playbook/topology.ts'

/** Only cgroup v2 has the file cgroup.controllers at its root [man 7 cgroups]. */
const PROBE = 'if [ -e /sys/fs/cgroup/cgroup.controllers ]; then echo v2; else echo v1; fi'

export const cgroupsFact: Fact<{ readonly onlyV2: boolean }> = {
  name: 'os.cgroups',
  about: 'Whether the host has only cgroup v2: {onlyV2}. Used only for warnings and errors.',
  scope: 'host',
  volatile: true,
  quick: true,
  probe: () => ({ argv: ['sh', '-c', PROBE, 'runbook-os-cgroups'] }),
  parse: ({ code, stdout }) =>
    code === 0 && /^v[12]\n/.test(stdout) ? { onlyV2: stdout.startsWith('v2') } : undefined,
}

function listHostsWithOldEngine({ docker }: Topology): readonly HostName[] {
  // Docker Engine supports cgroup v2 from 20.10 on. The test uses '20', because a playbook may write version 20.10 as just '20'.
  return isVersionAtLeast(docker.version, '20') ? [] : docker.hosts
}

export function listCgroupQueries(topology: Topology): readonly FactRef[] {
  return listHostsWithOldEngine(topology).map(host => factQuery(cgroupsFact, host))
}

/** Reports hosts whose Docker Engine is too old for cgroup v2. Skips hosts where Docker already runs, so that repairs stay possible. */
export function checkCgroupSupport(topology: Topology, facts: Facts): readonly Finding[] {
  return listHostsWithOldEngine(topology)
    .filter(host => lookUpAnswer(factQuery(cgroupsFact, host), facts)?.onlyV2 === true)
    .filter(host => diagnoseHost(facts, host).engine !== 'running')
    .map(host => {
      const message = `${host} has only cgroup v2, on which Docker Engine ${topology.docker.version} starts no container`
      const help = `use engine 20.10 or later, or boot ${host} with systemd.unified_cgroup_hierarchy=0`
      return createFinding('RB1144', ['docker', 'version'], message, help, host)
    })
}
