import { describe, expect, it } from 'vitest'
import { withSkipIfNodeReconnectsByItself } from '../../../../src/procedures/apply/swarm/returning.ts'
import { factKey, type Facts } from '../../../../src/plan/fact.ts'
import type { Json, Step } from '../../../../src/plan/step.ts'
import { example } from '../dtr/onSimulator.ts'

const topology = example('dtr-ha')
const { ucp, docker } = topology
if (!ucp) throw new Error('dtr-ha has UCP')
const join: Step = {
  id: 'ucp.join@m2',
  kind: 'ucp.joinManager',
  title: '',
  section: '',
  host: 'm2',
  needs: [],
  requires: [],
  during: [],
  goal: [{ fact: 'ucp.ping', host: 'm2', is: { status: 200 } }],
  run: [],
  withinSeconds: 1,
  risk: 'none',
  inDoubt: 'repeat',
  takes: { p50Seconds: 1, p90Seconds: 1 },
}
const engine = factKey({ fact: 'docker.engine', host: 'm2', args: { wanted: docker.version } })
const listed = factKey({ fact: 'docker.node', host: 'm1', args: { name: 'm2' } })
const facts = (observed: { readonly [key: string]: Json }): Facts => new Map(Object.entries(observed))
const hostsOf = (observed: { readonly [key: string]: Json }, step = join) =>
  withSkipIfNodeReconnectsByItself(step, ucp, 'm1', facts(observed)).mayFollow?.hosts
const off = { [engine]: { running: false } }
const active = { state: 'active' }

describe('a host that may be in already', () => {
  it('includes a host whose engine is off, since only that engine knows its membership', () => {
    expect(hostsOf(off)).toEqual(['m1', 'm2', 'm3'])
    expect(hostsOf({ ...off, [listed]: { state: 'down' } })).toEqual(['m1', 'm2', 'm3'])
    expect(hostsOf({ 'docker.swarm@m2': active, 'ucp.node@m2': { version: ucp.version } })).toBeDefined()
  })
  it('is none that the managers have removed, or that is in no swarm, or has no engine or no part of UCP', () => {
    expect(hostsOf({ ...off, [listed]: null })).toBeUndefined()
    // It still believes in its place, and nothing would come of waiting for it.
    const well = { 'docker.swarm@m2': active, 'ucp.node@m2': { version: ucp.version } }
    expect(hostsOf({ ...well, [listed]: null })).toBeUndefined()
    expect(hostsOf({ 'docker.swarm@m2': { state: 'inactive' } })).toBeUndefined()
    expect(hostsOf({ [engine]: null })).toBeUndefined()
    expect(hostsOf({})).toBeUndefined()
    expect(hostsOf({ 'docker.swarm@m2': active, 'ucp.node@m2': null })).toBeUndefined()
    expect(hostsOf({ 'docker.swarm@m2': active, 'ucp.node@m2': { version: '3.1.0' } })).toBeUndefined()
  })
  it('is waited for, and not joined, while the swarm lists its node as not ready', () => {
    const titleFor = (node: Json) =>
      withSkipIfNodeReconnectsByItself(
        join,
        ucp,
        'm1',
        facts({ 'docker.swarm@m2': { ...active, nodeId: 'n' }, [listed]: node }),
      ).title
    expect(titleFor({ id: 'n', state: 'unknown' })).toBe('Wait for m2 to reconnect to the swarm')
    expect(titleFor({ id: 'of a lost machine', state: 'down' })).toBe(join.title)
    expect(titleFor({ id: 'n', state: 'ready' })).toBe(join.title)
  })
  it('changes no step of another kind', () => {
    expect(hostsOf(off, { ...join, kind: 'ucp.upgrade' })).toBeUndefined()
  })
})
