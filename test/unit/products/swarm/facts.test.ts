import { expect, it } from 'vitest'
import { SWARM_DEFAULTS, swarmSettingsFact } from '../../../../src/products/swarm/facts.ts'

it.each([{}, { DefaultAddrPool: null }, { DefaultAddrPool: [] }])(
  "assumes Docker's default address pool for a swarm that reports %j",
  Cluster => {
    const stdout = JSON.stringify({ LocalNodeState: 'active', ControlAvailable: true, Cluster })
    expect(swarmSettingsFact.parse({ code: 0, stdout, stderr: '' }, undefined)).toMatchObject(SWARM_DEFAULTS)
  },
)
