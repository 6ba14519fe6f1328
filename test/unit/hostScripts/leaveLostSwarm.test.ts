import { spawnSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import {
  buildFreeGossipPortOp,
  buildLeaveLostSwarmOp,
  buildLeaveStaleSwarmCommand,
} from '../../../src/products/docker/forceNewCluster.ts'
import { commandOf } from './failingPrograms.ts'

describe.each([
  ['a worker that leaves a lost swarm', commandOf(buildLeaveLostSwarmOp())],
  ['a manager that leaves a swarm without a leader', buildLeaveStaleSwarmCommand()],
  ['a node that is reset', commandOf(buildFreeGossipPortOp())],
])('on %s', (_, { argv }) => {
  it.each([
    ['keeps', 'true', true],
    ['closes', 'false', false],
  ])('an engine that %s the gossip port', (_, isOpen, isRestarted) => {
    const docker = 'docker() { [ "$1" = info ] && echo inactive; }'
    const stubs = `${docker}; grep() { ${isOpen}; }; sleep() { :; }; systemctl() { echo "$*"; }`
    const { status, stdout } = spawnSync('sh', ['-c', `${stubs}\n${argv[2] as string}`], { encoding: 'utf8' })
    expect([status, stdout.includes('restart docker')]).toEqual([0, isRestarted])
  })
})
