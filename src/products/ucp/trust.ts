import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { UcpSpec } from '../../playbook/topology.ts'
import { ucpConfigQuery } from './facts.ts'

const TRUST_SECTION = 'trust_configuration'
const REQUIRE_TRUST_KEY = 'require_content_trust'

/** Returns UCP's `require_content_trust` setting; undefined if unknown or unset (the default is off). */
export function getContentTrustSetting(ucp: UcpSpec, manager: HostName, facts: Facts): boolean | undefined {
  const value = lookUpAnswer(ucpConfigQuery(ucp, manager, TRUST_SECTION), facts)?.settings?.[
    REQUIRE_TRUST_KEY
  ]
  return typeof value === 'boolean' ? value : undefined
}

/** Returns a check that UCP's content trust is off, because content trust would reject the images of an upgrade. */
export function buildContentTrustOffCheck(ucp: UcpSpec, manager: HostName, facts: Facts): Check {
  const isSet = getContentTrustSetting(ucp, manager, facts) !== undefined
  return {
    ...ucpConfigQuery(ucp, manager, TRUST_SECTION),
    is: isSet ? { login: 'ok', settings: { [REQUIRE_TRUST_KEY]: false } } : { login: 'ok' },
  }
}

/** Returns the UCP setting that turns content trust off, if the playbook contains it. */
export function getContentTrustOffConfig({ config }: UcpSpec): NonNullable<UcpSpec['config']> | undefined {
  return config?.[TRUST_SECTION]?.[REQUIRE_TRUST_KEY] === false
    ? { [TRUST_SECTION]: { [REQUIRE_TRUST_KEY]: false } }
    : undefined
}

export function willEnforceContentTrust(ucp: UcpSpec, manager: HostName, facts: Facts): boolean {
  return getContentTrustSetting(ucp, manager, facts) === true && getContentTrustOffConfig(ucp) === undefined
}
