import { describe, expect, it } from 'vitest'
import {
  ucpSpecAtVersion,
  getUcpImageOrganization,
  findUcpUpgradePath,
} from '../../../../src/products/ucp/upgradePath.ts'
import { getVendorImageRepository } from '../../../../src/playbook/images.ts'
import { platform } from './topology.ts'

describe('the way from one UCP to another', () => {
  it('takes patches freely and every minor', () => {
    expect(findUcpUpgradePath('3.2.5', '3.2.6')).toEqual({ kind: 'hops', versions: ['3.2.6'] })
    expect(findUcpUpgradePath('3.2.6', '3.2.6')).toEqual({ kind: 'hops', versions: [] })
    expect(findUcpUpgradePath('3.0.4', '3.3.4')).toEqual({
      kind: 'hops',
      versions: ['3.1.15', '3.2.8', '3.3.4'],
    })
  })

  it('has no way back, and none through a line nobody knows', () => {
    expect(findUcpUpgradePath('3.2.6', '3.2.5')).toEqual({ kind: 'downgrade' })
    expect(findUcpUpgradePath('3.9.7', '4.1.0')).toEqual({ kind: 'no-station', line: '4.1' })
    expect(findUcpUpgradePath('2.2.4', '3.0.0')).toEqual({ kind: 'no-station', line: '2.2' })
  })

  it('stops at a patch that a line can be entered from', () => {
    expect(findUcpUpgradePath('3.8.5', '3.9.7')).toEqual({ kind: 'hops', versions: ['3.8.12', '3.9.7'] })
    expect(findUcpUpgradePath('3.8.11', '3.9.7')).toEqual({ kind: 'hops', versions: ['3.9.7'] })
    expect(findUcpUpgradePath('3.7.2', '3.9.7')).toEqual({ kind: 'hops', versions: ['3.8.12', '3.9.7'] })
    expect(findUcpUpgradePath('3.8.5', '3.9.7', '3.8.14')).toEqual({
      kind: 'hops',
      versions: ['3.8.14', '3.9.7'],
    })
    expect(findUcpUpgradePath('3.8.5', '3.9.7', '3.9.7')).toEqual({ kind: 'hops', versions: ['3.9.7'] })
  })

  it('finds images where the playbook would', () => {
    for (const version of ['3.0.9', '3.1.14', '3.1.15', '3.2.7', '3.2.8', '3.3.1', '3.3.2', '3.4.0', '3.8.2'])
      expect(getUcpImageOrganization(version), version).toBe(getVendorImageRepository('ucp', version))
  })

  it('keeps a mirror and changes the public prefix', () => {
    const { ucp } = platform()
    if (!ucp) throw new Error('no ucp')
    expect(ucpSpecAtVersion(ucp, '3.2.8').image).toBe('mirantis/ucp:3.2.8')
    const mirrored = { ...ucp, image: 'registry.example.com/ee/ucp:3.2.6' }
    expect(ucpSpecAtVersion(mirrored, '3.2.8').image).toBe('registry.example.com/ee/ucp:3.2.8')
  })
})
