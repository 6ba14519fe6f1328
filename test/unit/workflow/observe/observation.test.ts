import { expect, test } from 'vitest'
import { usedHosts } from '../../../../src/compile/usedHosts.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import { createVirtualClock } from '../../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../../src/simulator/connect.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'
import { secondRun } from '../../../e2e/cli/secondRun.ts'
import { example, installExample } from '../../../simulation/sweep/examples.ts'

test.each(['dtr-ha', 'minimal', 'dtr-5-s3', 'multi-site'])(
  'a second apply of %s asks every host once, runs nothing and asks no more',
  async name => {
    const { setup } = await example(name)
    const simulation = await installExample(name)
    const { topology, digest } = await checkPlaybook(`${findPackageRoot()}/playbooks/${name}.yml`)
    if (!topology || digest === undefined) throw new Error(`${name} is no good playbook`)
    const clock = createVirtualClock(simulation.clockMs)
    const connect = connectSimulator(simulation, setup.simulators, clock)
    const ask = () => Promise.reject(new Error('nobody is there'))
    const runtime = { ...setup, hosts: topology.hosts, connect, clock, ask, redact: createRedact() }
    const { done, asked } = await secondRun(topology, digest, runtime)
    expect(done).toEqual([])
    expect(asked).toEqual(Object.fromEntries(usedHosts(topology).map(host => [host, 1])))
  },
)
