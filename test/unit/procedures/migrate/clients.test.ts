import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import type { Exit } from '../../../../src/plan/exit.ts'
import { asDtrTopology, type DtrTopology } from '../../../../src/products/dtr/queries.ts'
import {
  balancerClientsFact,
  kubernetesFact,
  registryClientsFact,
} from '../../../../src/procedures/migrate/clientFacts.ts'
import { buildClientReport, buildClientSteps } from '../../../../src/procedures/migrate/clients.ts'
import { answeredByFact } from '../../../../src/procedures/migrate/facts.ts'
import { serviceImagesFact } from '../../../../src/products/dtr/serviceImages.ts'
import type { Fact } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { json, TokenFront } from '../../adapters/imageCopy/tokenFront.ts'
import { whyMissing } from '../../../support/programs.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-clients-'))
afterAll(() => rmSync(folder, { recursive: true }))

function run([program = '', ...args]: readonly string[]): Promise<Exit> {
  const env = {
    PATH: `${folder}:${process.env['PATH'] ?? ''}`,
    HOME: folder,
    KUBECONFIG: join(folder, 'kubeconfig'),
  }
  return new Promise(resolve => {
    execFile(program, args, { env }, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), stdout, stderr }),
    )
  })
}

const ask = async <Answer extends Json>(fact: Fact<Answer>, args?: Json) =>
  fact.parse(await run(fact.probe(args).argv as readonly string[]), args)

function installProgram(name: string, output: string, code = 0): void {
  const script = `#!/bin/sh\n[ "$1" = inspect ] && exit\ncat <<'END'\n${output}\nEND\nexit ${String(code)}\n`
  writeFileSync(join(folder, name), script, { mode: 0o755 })
}

it("counts pulls and pushes in both formats of the registry's log, and tells a broken log from an empty one", async () => {
  const text = (id: string, rest: string): string =>
    `time="2026-01-01T00:00:00Z" level=info http.request.id=${id} http.request.method=GET http.request.remoteaddr="192.0.2.7:4711" http.request.uri="/v2/team/app/manifests/sha256:ab" ${rest}`
  const push = {
    'auth.user.name': 'ci',
    'http.request.id': 'c',
    'http.request.method': 'PUT',
    'http.request.remoteaddr': '2001:db8::1',
  }
  const log = [
    text('a', 'msg="authorized request" auth.user.name=ann'),
    text('a', 'http.response.status=200'),
    text('b', 'http.response.status=401'),
    JSON.stringify({ ...push, 'http.request.uri': '/v2/team/app/manifests/1', 'http.response.status': 201 }),
  ].join('\n')
  installProgram('docker', log)
  const args = { id: '1', seconds: '60' }
  expect(
    [...((await ask(registryClientsFact, args)) ?? [])].sort((a, b) => a.user.localeCompare(b.user)),
  ).toEqual([
    { address: '192.0.2.7', user: 'ann', repository: 'team/app', pulls: 1, pushes: 0 },
    { address: '2001:db8::1', user: 'ci', repository: 'team/app', pulls: 0, pushes: 1 },
  ])
  installProgram('docker', log, 1)
  expect(await ask(registryClientsFact, args)).toBeUndefined()
})

it("counts only connections to DTR in HAProxy's log", async () => {
  const line = (pool: string): string =>
    `192.0.2.7:4711 [01/Jan/2026:00:00:00.000] ${pool}_in ${pool}/d1 1/0/5 2000 -- 1/1/0/0/0 0/0`
  installProgram('journalctl', ['dtr_https', 'ucp_https', 'dtr_https'].map(line).join('\n'))
  expect(await ask(balancerClientsFact, { seconds: '60' })).toEqual({ '192.0.2.7': 2 })
})

it('lists the digests that services pin in DTR, and tells a failed listing from an empty one', async () => {
  const [digest, args] = [`sha256:${'a'.repeat(64)}`, { registry: 'dtr:4443' }]
  installProgram('docker', `dtr:4443/a/web:1@${digest}\ndtr:4443/a/db@${digest}\ndtr:44431/a/x@${digest}`)
  expect(await ask(serviceImagesFact, args)).toEqual([`a/db@${digest}`, `a/web@${digest}`])
  installProgram('docker', '', 1)
  expect(await ask(serviceImagesFact, args)).toBeUndefined()
})

it('lists the digests that services pin in DTR with the default port written out', async () => {
  const digest = `sha256:${'a'.repeat(64)}`
  installProgram('docker', `dtr:443/a/web:1@${digest}\ndtr/a/db@${digest}\ndtr:4443/a/x@${digest}`)
  expect(await ask(serviceImagesFact, { registry: 'dtr' })).toEqual([`a/db@${digest}`, `a/web@${digest}`])
})

it.each([
  ['another registry', 'echo page 404', 401],
  ['nobody', 'echo page 503', 401],
  ['nobody', 'echo page 404', 404],
  ['both', `if mkdir ${folder}/once; then echo page 404; else echo '"Healthy"' 200; fi`, 401],
])("takes DTR's name for answered by %s (%#)", async (by, ping, status) => {
  const script = `#!/bin/sh\ncase $* in */_ping) ${ping} ;; *) echo ${status} ;; esac`
  writeFileSync(join(folder, 'curl'), script, { mode: 0o755 })
  expect(await ask(answeredByFact, { url: 'https://dtr.invalid' })).toEqual({ by })
})

async function loadExample(): Promise<DtrTopology> {
  const { topology } = await checkPlaybook(
    new URL('../../../../playbooks/dtr-ha.yml', import.meta.url).pathname,
  )
  return asDtrTopology(topology as Topology) as DtrTopology
}
const search = { sinceSeconds: 60, kubectlHost: 'm2' }

it('names every source that it could not read', async () => {
  const { unread } = buildClientReport(await loadExample(), search, new Map())
  expect(unread.join('\n')).toMatch(/DTR on d1.*HAProxy on lb1.*swarm services.*Kubernetes/s)
})

it.skipIf(whyMissing('kubectl') !== undefined)(
  'finds and changes containers with the real kubectl',
  async () => {
    const pod = {
      containers: [{ name: 'web', image: 'dtr.example.com/a/web:1' }],
      initContainers: [{ name: 'init', image: 'dtr.example.com/a/init' }],
    }
    const objects: Record<string, object> = {
      Deployment: { spec: { template: { spec: pod } } },
      ReplicaSet: {
        metadata: { name: 'owned', namespace: 'shop', ownerReferences: [{ kind: 'Deployment' }] },
        spec: { template: { spec: pod } },
      },
      CronJob: { spec: { jobTemplate: { spec: { template: { spec: { containers: pod.containers } } } } } },
      Pod: { spec: { containers: pod.containers } },
    }
    const kinds = [
      'Deployment',
      'StatefulSet',
      'DaemonSet',
      'ReplicaSet',
      'ReplicationController',
      'CronJob',
      'Job',
      'Pod',
    ]
    const groupOf = (kind: string): string =>
      kind.endsWith('Job') ? 'batch/v1' : /Set$|^Depl/.test(kind) ? 'apps/v1' : 'v1'
    const [server, patches] = [new TokenFront(), [] as string[]]
    server.instead = (message, response) => {
      const [, group = '', plural, name] =
        /^\/apis?\/((?:\w+\/)?v1)(?:\/namespaces\/\w+)?(?:\/(\w+))?(?:\/(\w+))?/.exec(message.url ?? '') ?? []
      const kind = kinds.find(candidate => `${candidate.toLowerCase()}s` === plural) ?? ''
      const items =
        kind in objects
          ? [{ kind, apiVersion: group, metadata: { name: 'app', namespace: 'shop' }, ...objects[kind] }]
          : []
      const resources = kinds
        .filter(one => groupOf(one) === group)
        .map(one => ({ name: `${one.toLowerCase()}s`, kind: one, namespaced: true }))
      const groups = ['apps', 'batch'].map(one => ({
        name: one,
        versions: [{ groupVersion: `${one}/v1`, version: 'v1' }],
      }))
      message.on('data', chunk => patches.push(String(chunk)))
      if (group === '')
        json(response, 200, message.url?.startsWith('/apis') ? { groups } : { versions: ['v1'] })
      else if (plural === undefined) json(response, 200, { groupVersion: group, resources })
      else
        json(
          response,
          200,
          name === undefined ? { kind: `${kind}List`, apiVersion: group, items } : (items[0] ?? {}),
        )
      return true
    }
    await server.start()
    const contexts = [{ name: 'c', context: { cluster: 'c' } }]
    writeFileSync(
      join(folder, 'kubeconfig'),
      JSON.stringify({
        clusters: [{ name: 'c', cluster: { server: server.url } }],
        contexts,
        'current-context': 'c',
      }),
    )
    try {
      const workloads = (await ask(kubernetesFact)) ?? []
      expect(workloads.map(({ kind, container, image }) => `${kind} ${container ?? ''} ${image}`)).toEqual([
        'deployment web dtr.example.com/a/web:1',
        'deployment init dtr.example.com/a/init',
        'cronjob web dtr.example.com/a/web:1',
        'pod web dtr.example.com/a/web:1',
      ])
      const report = { requests: [], connections: {}, unread: [], workloads }
      const target = { host: 'harbor.example.com', selection: { except: ['a/init'], map: ['a/*=team/*'] } }
      const { steps, manual } = buildClientSteps(await loadExample(), report, search, target)
      expect(manual).toEqual([
        expect.stringContaining('a/init is not copied'),
        expect.stringContaining('pod shop/app'),
      ])
      const { command } = steps[1] as { command: { shell: string; goal: { argv: string[]; output: string } } }
      expect(await run(command.goal.argv)).toMatchObject({ code: 0, stdout: 'dtr.example.com/a/web:1' })
      expect(await run(['sh', '-c', command.shell])).toMatchObject({ code: 0 })
      expect(patches.join('')).toContain('{"image":"harbor.example.com/team/web:1","name":"web"}')
    } finally {
      server.done()
    }
  },
)
