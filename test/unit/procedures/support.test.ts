import { describe, expect, it } from 'vitest'
import {
  findEndOfSupport,
  listNewerReleaseLinesSupportedAfter,
  supportLines,
} from '../../../src/procedures/catalog/support.ts'
import { compareVersions } from '../../../src/plan/version.ts'
import type { SupportOverride } from '../../../src/playbook/topology.ts'

it.each(Object.entries(supportLines))('has a source for each date of %s, and lines in order', (_, lines) => {
  expect(lines.length).toBeGreaterThan(5)
  expect(lines.map(({ line }) => line)).toEqual(lines.map(({ line }) => line).sort(compareVersions))
  const ends = lines.flatMap(one => one.ends ?? [])
  expect(ends).toEqual([...ends].sort())
  for (const { line, ends, source } of lines) {
    expect(source === undefined, line).toBe(ends === undefined)
    if (source !== undefined) expect(source).toMatch(/^https:\/\//)
  }
})

describe('endOfSupport', () => {
  const own: readonly SupportOverride[] = [
    { product: 'dtr', line: '2.9', ends: '2028-01-31' },
    { product: 'docker', line: '25.0', ends: '2027-06-30' },
    { product: 'ucp', line: '3.10', ends: '2030-01-01' },
  ]

  it.each([
    ['ucp', '3.2.6', { line: '3.2', ends: '2021-07-21' }],
    ['docker', '19.03.15', { line: '19.03', ends: '2022-05-27' }],
    ['docker', '25.0.8m1', { line: '25', ends: '2026-12-04' }],
    ['dtr', '2.9.20', { line: '2.9', ends: '2027-03-24' }],
  ] as const)('knows the date of %s %s', (product, version, end) => {
    expect(findEndOfSupport(product, version)).toMatchObject(end)
  })

  it('invents no date: it names the later line that an older one cannot outlive', () => {
    expect(findEndOfSupport('dtr', '2.10.4')).toEqual({ line: '2.10' })
    expect(findEndOfSupport('ucp', '3.0.4')).toMatchObject({
      line: '3.0',
      later: { line: '3.1', ends: '2020-11-06' },
    })
    expect(findEndOfSupport('docker', '24.0.7')).toMatchObject({ line: '24.0', later: { line: '25' } })
    expect(findEndOfSupport('ucp', '3.0.4')).not.toHaveProperty('ends')
  })

  it('believes the playbook, also of lines that are not known here', () => {
    expect(findEndOfSupport('dtr', '2.9.20', own)).toMatchObject({ line: '2.9', ends: '2028-01-31' })
    expect(findEndOfSupport('docker', '25.0.12', own)).toMatchObject({ line: '25.0', ends: '2027-06-30' })
    expect(findEndOfSupport('ucp', '3.10.1', own)).toMatchObject({ line: '3.10', ends: '2030-01-01' })
    expect(findEndOfSupport('ucp', '3.1.9', own).ends).toBe('2020-11-06')
  })

  it('says which later lines live on', () => {
    expect(listNewerReleaseLinesSupportedAfter('ucp', '3.2', '2026-12-20')).toEqual(['3.8', '3.9'])
    expect(listNewerReleaseLinesSupportedAfter('dtr', '2.7', '2026-12-20')).toEqual(['2.9', '2.10'])
    expect(listNewerReleaseLinesSupportedAfter('dtr', '2.7', '2027-06-01')).toEqual(['2.10'])
    expect(listNewerReleaseLinesSupportedAfter('docker', '23', '2026-12-20')).toEqual(['29'])
    expect(listNewerReleaseLinesSupportedAfter('docker', '23', '2026-12-20', own)).toEqual(['25.0', '29'])
    expect(listNewerReleaseLinesSupportedAfter('dtr', '2.10', '2026-12-20')).toEqual([])
  })
})
