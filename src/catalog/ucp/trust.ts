import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { UcpSpec } from '../../playbook/topology.ts'
import { askUcpConfig } from './facts.ts'

const SECTION = 'trust_configuration'
const KEY = 'require_content_trust'

/** Returns UCP's `require_content_trust` setting; undefined if unknown or unset (the default is off). */
export function getContentTrustSetting(ucp: UcpSpec, manager: HostName, facts: Facts): boolean | undefined {
  const value = lookUpAnswer(askUcpConfig(ucp, manager, SECTION), facts)?.settings?.[KEY]
  return typeof value === 'boolean' ? value : undefined
}

/** Checks that content trust is off, since it would reject the images of an upgrade. */
export function buildContentTrustOffCheck(ucp: UcpSpec, manager: HostName, facts: Facts): Check {
  const isSet = getContentTrustSetting(ucp, manager, facts) !== undefined
  return {
    ...askUcpConfig(ucp, manager, SECTION),
    is: isSet ? { login: 'ok', settings: { [KEY]: false } } : { login: 'ok' },
  }
}

/** Returns the configuration that disables content trust, if the playbook disables it. */
export function getContentTrustOffConfig({ config }: UcpSpec): NonNullable<UcpSpec['config']> | undefined {
  return config?.[SECTION]?.[KEY] === false ? { [SECTION]: { [KEY]: false } } : undefined
}
