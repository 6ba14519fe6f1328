import { describe, expect, it } from 'vitest'
import { buildStartOp } from '../../../../src/os/unitScripts.ts'
import { compilePlan } from '../../../../src/compile/compile.ts'
import { docker } from '../../../../src/procedures/catalog/docker.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { os } from '../../../../src/procedures/catalog/os.ts'
import { showOp } from '../../../../src/plan/show.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { createSetup } from '../ucp/onSimulator.ts'
import { platform } from '../ucp/topology.ts'

const key = { file: 'files/docker.asc', sha256: 'c'.repeat(64) }

function withInstall(install: Topology['docker']['install']): Topology {
  const { docker: engine, ...rest } = platform()
  return { ...rest, docker: { ...engine, ...(install ? { install } : {}) } }
}

const planned = (topology: Topology) => compilePlan(topology, 'f'.repeat(64), [os, docker], new Map())

describe('Docker Engine', () => {
  it('is installed by apt from the given source, with its key first', () => {
    const topology = withInstall({
      manager: 'apt',
      packages: ['docker-ee=5:19.03.15~3-0~ubuntu-bionic', 'containerd.io'],
      source: 'deb https://example.com bionic stable',
      key,
    })
    const shown = planned(topology).steps[0]?.run.map(op =>
      showOp(op).replace(/sh -c '.*' runbook-(?=apt|docker)/s, ''),
    )
    expect(shown).toEqual([
      'write /etc/apt/trusted.gpg.d/runbook-docker.asc (mode 0644)',
      'write /etc/apt/runbook-docker.list.new (mode 0644)',
      'docker-apt-source /etc/apt/runbook-docker.list.new /etc/apt/sources.list.d/runbook-docker.list',
      'DEBIAN_FRONTEND=noninteractive apt --quiet update',
      "DEBIAN_FRONTEND=noninteractive apt --quiet --yes -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install 'docker-ee=5:19.03.15~3-0~ubuntu-bionic' containerd.io",
      'systemctl enable docker',
      showOp(buildStartOp('docker', 120)),
    ])
  })

  it('has a key that counts only for its source, if the source names it', () => {
    const source = 'deb [signed-by=/etc/apt/keyrings/runbook-docker.asc] https://example.com bionic stable'
    const topology = withInstall({ manager: 'apt', packages: ['docker-ee'], source, key })
    expect(planned(topology).steps[0]?.run[0]).toMatchObject({
      write: '/etc/apt/keyrings/runbook-docker.asc',
    })
  })

  it('is installed by yum with its key imported', () => {
    const topology = withInstall({
      manager: 'yum',
      packages: ['docker-ee-19.03.15'],
      source: '[docker-ee]\nbaseurl=https://example.com',
      key,
    })
    expect(planned(topology).steps[0]?.run.map(showOp)).toEqual([
      'write /etc/pki/rpm-gpg/RPM-GPG-KEY-runbook-docker (mode 0644)',
      'rpm --import /etc/pki/rpm-gpg/RPM-GPG-KEY-runbook-docker',
      'write /etc/yum.repos.d/runbook-docker.repo (mode 0644)',
      expect.stringContaining('runbook-docker-dnf-source yum /etc/yum.repos.d/runbook-docker.repo'),
      'yum --assumeyes --quiet install docker-ee-19.03.15',
      'systemctl enable docker',
      showOp(buildStartOp('docker', 120)),
    ])
  })

  it.each(['apt', 'yum', 'zypper'] as const)('comes up by %s after every single fault', async manager => {
    const source = 'deb https://example.com bionic stable'
    const names = manager === 'apt' ? ['docker-ee=5:19.03.15~3-0~ubuntu-bionic'] : ['docker-ee']
    const whole = withInstall({ manager, packages: names, source, key })
    const { m1 } = whole.hosts
    const ucp = whole.ucp && { ...whole.ucp, managers: ['m1'], workers: [] }
    if (!m1 || !ucp) throw new Error('no m1')
    const topology = { ...whole, ucp, hosts: { m1 }, docker: { ...whole.docker, hosts: ['m1'] } }
    const report = await rehearse(planned(topology), createSetup(topology, createBareSimulation(topology)))
    expect(report).toMatchObject({ stuck: [], diverged: [], unfaithful: [], unplanned: [], inDoubt: 0 })
    expect(report.cases).toBeGreaterThan(10)
  })
})
