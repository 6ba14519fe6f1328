import { describe, expect, it } from 'vitest'
import { findDtrUpgradePath } from '../../../../src/products/dtr/upgradePath.ts'
import { findUcpUpgradePath } from '../../../../src/products/ucp/upgradePath.ts'
import { followsPreferredUpgradeOrder, searchUpgradeOrder } from '../../../../src/procedures/upgrade/order.ts'
import {
  findViolatedCompatibilityRules,
  compatibilityRules,
  formatCompatibilityRule,
  type VersionCombination,
} from '../../../../src/products/compatibility.ts'
import { compareVersions } from '../../../../src/plan/version.ts'

const engines = ['17.06.2', '18.09.9', '19.03.15', '20.10.24', '23.0.15', '25.0.3', '25.0.14', '29.2.1']
const ucps = [
  '3.0.7',
  '3.1.15',
  '3.2.8',
  '3.3.2',
  '3.4.7',
  '3.5.12',
  '3.6.8',
  '3.7.15',
  '3.8.5',
  '3.8.12',
  '3.9.7',
]
const dtrs = ['2.5.14', '2.6.15', '2.7.8', '2.8.2', '2.9.30', '2.10.4']

const hops = (way: ReturnType<typeof findUcpUpgradePath>): readonly string[] =>
  way.kind === 'hops' ? way.versions : []

/** As a playbook would ask for it. @param through every engine between the two may be passed */
function order(from: VersionCombination, to: VersionCombination, through: readonly string[] = []) {
  return searchUpgradeOrder(from, {
    engine: from.engine === to.engine ? [] : [...through, to.engine],
    ucp: hops(findUcpUpgradePath(from.ucp, to.ucp)),
    dtr: from.dtr === undefined || to.dtr === undefined ? [] : hops(findDtrUpgradePath(from.dtr, to.dtr)),
  })
}

const shown = (result: ReturnType<typeof order>): string =>
  result.kind === 'found'
    ? result.upgrades.map(({ component, to }) => `${component} ${to}`).join(', ')
    : `blocked: ${result.brokenRules.map(formatCompatibilityRule).join('; ')}`

describe('the order of upgrades', () => {
  it('goes to MKE 3.8.12 and MSR 2.10 before engine 29, and to MKE 3.9 after it', () => {
    const from = { engine: '25.0.3', ucp: '3.8.5', dtr: '2.9.20' }
    const to = { engine: '29.2', ucp: '3.9.7', dtr: '2.10.4' }
    expect(shown(order(from, to))).toBe('ucp 3.8.12, dtr 2.10.4, engine 29.2, ucp 3.9.7')
  })

  it('follows the manual by default', () => {
    const found = order(
      { engine: '18.09.9', ucp: '3.1.7', dtr: '2.6.6' },
      { engine: '19.03.15', ucp: '3.2.6', dtr: '2.7.6' },
    )
    expect(shown(found)).toBe('engine 19.03.15, ucp 3.2.6, dtr 2.7.6')
    expect(found.kind === 'found' && followsPreferredUpgradeOrder(found.upgrades)).toBe(true)
  })

  it('takes UCP and registry by turns where one may not run ahead', () => {
    const found = order(
      { engine: '17.06.2', ucp: '3.0.7', dtr: '2.5.14' },
      { engine: '19.03.15', ucp: '3.3.2', dtr: '2.8.2' },
    )
    expect(shown(found)).toBe(
      'engine 19.03.15, ucp 3.1.15, dtr 2.6.15, ucp 3.2.8, dtr 2.7.8, ucp 3.3.2, dtr 2.8.2',
    )
  })

  it('names the rule where no order is allowed, and passes an engine between where there is one', () => {
    const from = { engine: '20.10.24', ucp: '3.7.15', dtr: '2.9.30' }
    const to = { engine: '29.2.1', ucp: '3.9.7', dtr: '2.10.4' }
    expect(shown(order(from, to))).toBe(
      'blocked: Docker Engine 29 requires UCP 3.8.11 or later; Docker Engine 29 requires DTR 2.10 or later; UCP 3.8 requires Docker Engine 23.0.1 or later; DTR 2.10 requires Docker Engine 23 or later',
    )
    expect(shown(order(from, to, ['23.0', '25.0']))).toBe(
      'engine 23.0, ucp 3.8.12, dtr 2.10.4, engine 29.2.1, ucp 3.9.7',
    )
  })

  it('leads from every station to every later one over allowed stations only, or names a rule', () => {
    const stations = engines
      .flatMap(engine => ucps.flatMap(ucp => dtrs.map((dtr): VersionCombination => ({ engine, ucp, dtr }))))
      .filter(one => findViolatedCompatibilityRules(one).length === 0)
    const parts = ['engine', 'ucp', 'dtr'] as const
    const isLater = (from: VersionCombination, to: VersionCombination): boolean =>
      parts.every(part => compareVersions(from[part] ?? '', to[part] ?? '') <= 0)
    const wrong: string[] = []
    const counts = { found: 0, blocked: 0 }
    for (const from of stations)
      for (const to of stations.filter(one => isLater(from, one))) {
        const between = engines.filter(
          one => compareVersions(one, from.engine) > 0 && compareVersions(one, to.engine) < 0,
        )
        for (const through of [[], between]) {
          const found = order(from, to, through)
          counts[found.kind]++
          const tell = () =>
            `${JSON.stringify(from)} to ${JSON.stringify(to)} through ${through.join()}: ${shown(found)}`
          // Without an engine between them there may be no way, with all of them there always is one.
          if (found.kind === 'blocked') {
            if (found.brokenRules.length === 0 || through.length === between.length) wrong.push(tell())
            continue
          }
          let at = from
          for (const move of found.upgrades) {
            at = { ...at, [move.component]: move.to }
            if (findViolatedCompatibilityRules(at).length > 0)
              wrong.push(
                `${tell()}; broken: ${findViolatedCompatibilityRules(at).map(formatCompatibilityRule).join()}`,
              )
          }
          if (parts.some(part => at[part] !== to[part])) wrong.push(`${tell()} ends elsewhere`)
        }
      }
    expect(wrong).toEqual([])
    expect(stations.length).toBeGreaterThan(40)
    expect(counts.found).toBeGreaterThan(counts.blocked)
  })

  it('has a public page for every rule', () => {
    for (const { source } of compatibilityRules)
      expect(source).toMatch(/^https:\/\/(docs\.mirantis\.com|github\.com\/docker)\//)
  })
})
