import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { UcpSpec } from '../../playbook/topology.ts'
import { askConfig } from './facts.ts'

const SECTION = 'trust_configuration'
const KEY = 'require_content_trust'

/** Returns UCP's `require_content_trust` setting; undefined if unknown or unset (the default is off). */
export function trustOf(ucp: UcpSpec, manager: HostName, facts: Facts): boolean | undefined {
  const value = answerTo(askConfig(ucp, manager, SECTION), facts)?.settings?.[KEY]
  return typeof value === 'boolean' ? value : undefined
}

/** Checks that content trust is off, since it would reject the images of an upgrade. */
export function trustIsOff(ucp: UcpSpec, manager: HostName, facts: Facts): Check {
  const isSet = trustOf(ucp, manager, facts) !== undefined
  return {
    ...askConfig(ucp, manager, SECTION),
    is: isSet ? { login: 'ok', settings: { [KEY]: false } } : { login: 'ok' },
  }
}

/** Returns the configuration that disables content trust, if the playbook disables it. */
export function trustSwitchedOff({ config }: UcpSpec): NonNullable<UcpSpec['config']> | undefined {
  return config?.[SECTION]?.[KEY] === false ? { [SECTION]: { [KEY]: false } } : undefined
}
