import { expect, it } from 'vitest'
import {
  withDtrVersion,
  getDtrImageRepository,
  findDtrUpgradePath,
} from '../../../../src/products/dtr/upgradePath.ts'
import { getVendorImageRepository } from '../../../../src/playbook/images.ts'
import { example } from './onSimulator.ts'

it('skips no minor, passes patches freely, and never goes back', () => {
  expect(findDtrUpgradePath('2.7.3', '2.7.15')).toEqual({ kind: 'hops', versions: ['2.7.15'] })
  expect(findDtrUpgradePath('2.6.10', '2.7.6')).toEqual({ kind: 'hops', versions: ['2.7.6'] })
  expect(findDtrUpgradePath('2.5.14', '2.7.6')).toEqual({ kind: 'hops', versions: ['2.6.15', '2.7.6'] })
  expect(findDtrUpgradePath('2.5.14', '2.9.1')).toEqual({
    kind: 'hops',
    versions: ['2.6.15', '2.7.8', '2.8.2', '2.9.1'],
  })
  expect(findDtrUpgradePath('2.7.6', '2.7.6')).toEqual({ kind: 'hops', versions: [] })
  expect(findDtrUpgradePath('2.7.15', '2.7.6')).toEqual({ kind: 'downgrade' })
  expect(findDtrUpgradePath('2.8.2', '2.10.0')).toEqual({ kind: 'hops', versions: ['2.9.30', '2.10.0'] })
  expect(findDtrUpgradePath('2.4.1', '2.6.0')).toEqual({ kind: 'no-station', line: '2.4' })
})

it('takes nobody back where an upgrade broke off half way', () => {
  expect(findDtrUpgradePath('2.7.3', '2.7.6', '2.7.9')).toEqual({ kind: 'downgrade' })
  expect(findDtrUpgradePath('2.7.6', '2.7.6', '2.7.9')).toEqual({ kind: 'downgrade' })
  expect(findDtrUpgradePath('2.6.15', '2.8.2', '2.7.9')).toEqual({
    kind: 'hops',
    versions: ['2.7.9', '2.8.2'],
  })
  expect(findDtrUpgradePath('2.6.15', '2.8.2', '2.7.6')).toEqual({
    kind: 'hops',
    versions: ['2.7.8', '2.8.2'],
  })
  expect(findDtrUpgradePath('2.8.2', '2.10.0', '2.9.4')).toEqual({
    kind: 'hops',
    versions: ['2.9.30', '2.10.0'],
  })
})

it('knows the same repositories as the playbook', () => {
  for (const line of ['2.5', '2.6', '2.7', '2.8', '2.9', '2.10'])
    for (let patch = 0; patch < 30; patch++)
      expect(getDtrImageRepository(`${line}.${patch}`)).toBe(
        getVendorImageRepository('dtr', `${line}.${patch}`),
      )
})

it('changes the image prefix with the version, and leaves a mirror alone', () => {
  const { dtr } = example('dtr-ha')
  if (!dtr) throw new Error('no registry')
  expect(withDtrVersion(dtr, '2.7.8').image).toBe('mirantis/dtr:2.7.8')
  const mirrored = { ...dtr, repository: 'mirror.local/x', image: 'mirror.local/x/dtr:2.7.6' }
  expect(withDtrVersion(mirrored, '2.7.8').image).toBe('mirror.local/x/dtr:2.7.8')
})
