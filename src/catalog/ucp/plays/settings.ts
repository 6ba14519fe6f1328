import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName, Step, StepId } from '../../../plan/step.ts'
import type { UcpSpec } from '../../../playbook/topology.ts'
import { askOwnLabels, buildNodeIdRef } from '../../docker/swarmFacts.ts'
import { stepDefaults } from '../../os/steps.ts'
import { buildUcpHealthyCheck } from '../cluster.ts'
import { buildSetConfigCommand } from '../commands.ts'
import { askUcpConfig, askWebCertificate } from '../facts.ts'
import { getContentTrustSetting, getContentTrustOffConfig } from '../trust.ts'

const SECTION = 'UCP settings'

/** DTR requires this setting, so it is set by a separate step. */
const ADMIN_SCHEDULING_KEY = 'scheduling_configuration.enable_admin_ucp_scheduling'

/** Returns one step per key in `ucp.config`. The steps run in sequence because each rewrites the whole document. */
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
      const last = steps.at(-1)
      const toml = typeof value === 'string' ? JSON.stringify(value) : String(value)
      steps.push({
        ...stepDefaults,
        id: `ucp.config@${primaryManager}:${section}.${key}`,
        kind: 'ucp.config',
        title: `Set ${key} to ${toml} in section [${section}] of UCP's configuration`,
        section: SECTION,
        host: primaryManager,
        needs: last ? [last.id] : after,
        requires: [buildUcpHealthyCheck(ucp, primaryManager)],
        goal: [
          { ...askUcpConfig(ucp, primaryManager, section), is: { login: 'ok', settings: { [key]: value } } },
        ],
        run: [
          {
            exec: buildSetConfigCommand(ucp.controllerPort, { section, key, value: toml }, ucp),
            timeoutSeconds: 120,
          },
        ],
        withinSeconds: 60,
        takes: { p50Seconds: 3, p90Seconds: 15 },
      })
    }
  }
  return steps
}

/** Returns the step that disables content trust before an upgrade, if the playbook turns content trust off. */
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
 * Adds missing names (SANs) to the certificates that UCP generates, one manager at a time. Joining managers are
 * included, because they may get only the names given at installation.
 */
export function addCertificateNameSteps(
  ucp: UcpSpec,
  facts: Facts,
  primaryManager: HostName,
  after: readonly StepId[],
): readonly Step[] {
  if (ucp.certificates) return []
  const certificateOf = (host: HostName) => lookUpAnswer(askWebCertificate(ucp, host), facts)
  const labelOf = (host: HostName): readonly string[] => {
    const label = lookUpAnswer(askOwnLabels(host), facts)?.labels['com.docker.ucp.SANs']
    return typeof label === 'string' && label !== '' ? label.split(',') : []
  }
  const lacksNames = (host: HostName): boolean => (certificateOf(host)?.missing.length ?? 0) > 0
  const isLater = ucp.managers.some(
    host => lacksNames(host) || labelOf(host).some(name => ucp.sans.includes(name)),
  )
  const joins = (host: HostName): boolean => isLater && certificateOf(host) === null
  const toReissue = ucp.managers.filter(host => lacksNames(host) || joins(host))
  const steps: Step[] = []
  for (const host of toReissue) {
    const last = steps.at(-1)
    const names = [...new Set([...labelOf(host), ...ucp.sans])]
    const goal = [{ ...askWebCertificate(ucp, host), is: { missing: [] } }, buildUcpHealthyCheck(ucp, host)]
    steps.push({
      ...stepDefaults,
      id: `ucp.sans@${host}`,
      kind: 'ucp.sans',
      title: `Reissue ${host}'s certificate with all names in the playbook`,
      section: SECTION,
      host,
      needs: last ? [last.id] : after,
      requires: [buildUcpHealthyCheck(ucp, host)],
      goal,
      ...(joins(host) && { mayFollow: { checks: goal, hosts: [host] } }),
      run: [
        {
          exec: {
            argv: [
              ...['docker', 'node', 'update', '--label-add', `com.docker.ucp.SANs=${names.join(',')}`],
              buildNodeIdRef(host),
            ],
          },
          timeoutSeconds: 60,
          ...(host === primaryManager ? {} : { on: primaryManager }),
        },
      ],
      withinSeconds: 600,
      takes: { p50Seconds: 60, p90Seconds: 300 },
    })
  }
  return steps
}
