import { stepDefaults } from '../../../os/steps.ts'
import { chainSteps } from '../../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName, Step, StepId } from '../../../plan/step.ts'
import type { UcpSpec } from '../../../playbook/topology.ts'
import { buildNodeIdRef } from '../../../products/docker/swarmChecks.ts'
import { nodeLabelsQuery } from '../../../products/docker/swarmFacts.ts'
import { buildUcpHealthyCheck } from '../../../products/ucp/cluster.ts'
import { buildSetConfigCommand } from '../../../products/ucp/commands.ts'
import { normalizeSetting, ucpConfigQuery, ucpWebCertificateQuery } from '../../../products/ucp/facts.ts'
import { getContentTrustSetting, getContentTrustOffConfig } from '../../../products/ucp/trust.ts'

const SECTION = 'UCP settings'

/** The UCP setting that DTR's installer needs. If the playbook has DTR, a separate step turns this setting on. */
const ADMIN_SCHEDULING_KEY = 'scheduling_configuration.enable_admin_ucp_scheduling'

/** Returns one step per key in `ucp.config`. They run in sequence, because each rewrites UCP's whole configuration. */
export function buildSetUcpConfigSteps(
  ucp: UcpSpec,
  primaryManager: HostName,
  hasDtr: boolean,
  after: readonly StepId[],
): readonly Step[] {
  const steps: Step[] = []
  for (const [section, keys] of Object.entries(ucp.config ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))) {
    for (const [key, value] of Object.entries(keys).sort(([a], [b]) => (a < b ? -1 : 1))) {
      if (hasDtr && `${section}.${key}` === ADMIN_SCHEDULING_KEY) continue
      const toml = JSON.stringify(value)
      const command = buildSetConfigCommand(ucp.controllerPort, { section, key, value: toml }, ucp)
      steps.push({
        ...stepDefaults,
        id: `ucp.config@${primaryManager}:${section}.${key}`,
        kind: 'ucp.config',
        title: `Set ${key} to ${toml} in section [${section}] of UCP's configuration`,
        section: SECTION,
        host: primaryManager,
        needs: [],
        requires: [buildUcpHealthyCheck(ucp, primaryManager)],
        goal: [
          {
            ...ucpConfigQuery(ucp, primaryManager, section, key),
            is: { login: 'ok', settings: { [key]: normalizeSetting(value) } },
          },
        ],
        run: [{ exec: command, timeoutSeconds: 120 }],
        withinSeconds: 60,
        takes: { p50Seconds: 3, p90Seconds: 15 },
      })
    }
  }
  return chainSteps(after, steps)
}

/** Turns UCP's content trust off before an upgrade, if it is on and the playbook wants it off. */
export function buildDisableContentTrustSteps(
  ucp: UcpSpec,
  primaryManager: HostName,
  facts: Facts,
  after: readonly StepId[],
): readonly Step[] {
  const trustOffConfig = getContentTrustOffConfig(ucp)
  return trustOffConfig !== undefined && getContentTrustSetting(ucp, primaryManager, facts) === true
    ? buildSetUcpConfigSteps({ ...ucp, config: trustOffConfig }, primaryManager, false, after)
    : []
}

/**
 * Adds missing host names (SANs) to the certificates that UCP generates, one manager at a time.
 * This includes newly joined managers, whose certificates may have only the names given when UCP was installed.
 */
export function buildAddCertificateNamesSteps(
  ucp: UcpSpec,
  facts: Facts,
  primaryManager: HostName,
  after: readonly StepId[],
): readonly Step[] {
  if (ucp.certificates) return []
  const certificateOf = (host: HostName) => lookUpAnswer(ucpWebCertificateQuery(ucp, host), facts)
  const addedNamesOf = (host: HostName): readonly string[] => {
    const label = lookUpAnswer(nodeLabelsQuery(host), facts)?.labels['com.docker.ucp.SANs']
    return typeof label === 'string' && label !== '' ? label.split(',') : []
  }
  const lacksNames = (host: HostName): boolean => (certificateOf(host)?.missing.length ?? 0) > 0
  const wereNamesAddedAfterInstall = ucp.managers.some(
    host => lacksNames(host) || addedNamesOf(host).some(name => ucp.sans.includes(name)),
  )
  const willJoinWithoutNames = (host: HostName): boolean =>
    wereNamesAddedAfterInstall && certificateOf(host) === null
  const toReissue = ucp.managers.filter(host => lacksNames(host) || willJoinWithoutNames(host))
  const steps = toReissue.map((host): Step => {
    const step = buildReissueCertificateStep(ucp, host, primaryManager, addedNamesOf(host))
    return willJoinWithoutNames(host) ? { ...step, mayFollow: { checks: step.goal, hosts: [host] } } : step
  })
  return chainSteps(after, steps)
}

export function buildReissueCertificateStep(
  ucp: UcpSpec,
  host: HostName,
  primaryManager: HostName,
  addedNames: readonly string[] = [],
): Step {
  const label = `com.docker.ucp.SANs=${[...new Set([...addedNames, ...ucp.sans])].join(',')}`
  return {
    ...stepDefaults,
    id: `ucp.sans@${host}`,
    kind: 'ucp.sans',
    title: `Reissue UCP's certificate with the playbook's names on ${host}`,
    section: SECTION,
    host,
    needs: [],
    requires: [buildUcpHealthyCheck(ucp, host)],
    goal: [{ ...ucpWebCertificateQuery(ucp, host), is: { missing: [] } }, buildUcpHealthyCheck(ucp, host)],
    run: [
      {
        exec: { argv: ['docker', 'node', 'update', '--label-add', label, buildNodeIdRef(host)] },
        timeoutSeconds: 60,
        ...(host === primaryManager ? {} : { on: primaryManager }),
      },
    ],
    withinSeconds: 600,
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}
