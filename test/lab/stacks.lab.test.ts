import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { labDown, type LabHost } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { hardSecrets } from './secrets.ts'
import { raiseExample, type Site } from './shipped.ts'
import {
  askShop,
  COMPOSE,
  editFile,
  listRestarted,
  listTasks,
  prepareShop,
  runInWeb,
  withClient,
} from './shop.ts'
import type { ShopImages } from './shopImages.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const FAILED = 15

const describeDrill = (url: string): string => `drill: 1
name: worker
cluster: stack.yml
canaries: { from: m1, url: '${url}' }
objectives: { rto: { url: 5m } }
phases:
  - fault: { faults: [{ do: stop-engine, on: { host: w1 } }] }
  - detect: { timeout: 2m }
  - recover: { recipe: undo }
  - verify: { within: 4m }
`

describe.skipIf(reason !== undefined)('stack.yml on a real swarm, with private images', () => {
  let site: Site
  let m1: LabHost
  let images: ShopImages
  stopAtFirstFailure()
  beforeAll(async () => {
    site = await raiseExample('stack.yml')
    m1 = site.lab.host('m1')
    images = await prepareShop(site)
    await images.push('nginx:broken', 'broken', ['sh', '-c', 'echo cannot read my settings; exit 3'])
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  const plan = async (...flags: string[]): Promise<string> =>
    (await site.done('plan', site.file, ...flags)).replaceAll(/\s+/g, ' ')
  const applyAgain = async (...flags: string[]): Promise<void> => {
    expect(await site.done('apply', site.file, '--yes', ...flags)).toMatch(/\b0 changes\b/)
  }
  /** Plans and applies. Exactly the services for which the plan says so must get new tasks. Answers the plan. */
  async function change(restarting: readonly string[], ...flags: string[]): Promise<string> {
    const shown = await plan(...flags)
    const restarted = await listRestarted(site, () => site.done('apply', site.file, '--yes', ...flags))
    expect(restarted, shown).toEqual(restarting)
    expect([...shown.matchAll(/(\w+): (?:new,|tasks restart)/g)].map(([, name]) => name)).toEqual(restarting)
    await applyAgain(...flags)
    return shown
  }
  /** Applies a change that fails, and answers what runbook says. */
  async function fail(): Promise<string> {
    const { code, out, err } = await site.run(['apply', site.file, '--yes'])
    expect(code, out + err).toBe(FAILED)
    return out
  }
  const inspectWeb = (path: string): Promise<string> =>
    m1.must(`docker service inspect shop_web --format '{{.Spec.TaskTemplate.ContainerSpec.${path}}}'`)
  const listSecrets = (): Promise<string> =>
    m1.must(`docker secret ls -f name=api_token --format '{{.Name}}' | xargs`)

  test('it is deployed', async () => {
    await change(['cache', 'front', 'web'])
    expect(await askShop(site)).toBe('200 shop\n')
    expect(await runInWeb(site, 'cat /run/secrets/api_token')).toBe(hardSecrets[1])
    await site.done('status', site.file, '--verbose')
  })

  test('a new image, and a moved tag', async () => {
    site.set('vars.tag', '1.28-alpine')
    await withClient(site, 'new image', () => change(['web']))
    const digest = await images.push('nginx:1.28-alpine', 'again')
    await withClient(site, 'moved tag', async () => expect(await change(['web'])).toContain(digest))
    expect(await inspectWeb('Image')).toContain(digest)
  })

  test('a new secret and a new config', async () => {
    site.env['SHOP_API_TOKEN'] = hardSecrets[2]
    await withClient(site, 'new secret', () => change(['web']))
    expect(await runInWeb(site, 'cat /run/secrets/api_token')).toBe(hardSecrets[2])
    editFile(site, 'files/shop/site.conf', 'shop', 'sale')
    await withClient(site, 'new config', () => change(['web']))
    expect(await askShop(site)).toBe('200 sale\n')
    expect(await listSecrets()).toBe('api_token_v1 api_token_v2')
  })

  test('a rollback returns to the secret before', async () => {
    site.env['SHOP_API_TOKEN'] = `${hardSecrets[3]}.`
    await withClient(site, 'rollback', async () => {
      await site.done('apply', site.file, '--yes')
      const others = (await listTasks(site)).filter(task => !task.startsWith('web'))
      site.env['SHOP_API_TOKEN'] = hardSecrets[2]
      await site.done('rollback', '--yes')
      expect(await listTasks(site)).toEqual(expect.arrayContaining(others))
    })
    expect(await runInWeb(site, 'cat /run/secrets/api_token')).toBe(hardSecrets[2])
    await applyAgain()
  })

  test('a broken image fails with its last lines', async () => {
    site.set('vars.tag', 'broken')
    await withClient(site, 'broken image', async () => {
      expect(await fail()).toMatch(
        /web is rolled back by the swarm: task: non-zero exit \(3\)[^]*cannot read my settings/,
      )
      await site.done('rollback', '--yes')
    })
    site.set('vars.tag', '1.28-alpine')
    await applyAgain()
  })

  test('a service without a place fails, and so does one whose image cannot be pulled', async () => {
    const missing = `${images.registry}/redis@sha256:${'0'.repeat(64)}`
    for (const [keys, output] of [
      [
        'image: "${REGISTRY}/redis:7-alpine", deploy: { placement: { constraints: [node.labels.gpu == yes] } }',
        'cannot be placed: no suitable node',
      ],
      [`image: "${missing}"`, 'cannot get its image: No such image'],
    ] as const) {
      editFile(site, COMPOSE, 'services:\n', `services:\n  extra: { ${keys} }\n`)
      expect(await fail()).toContain(`service extra ${output}`)
      await site.done('rollback', '--yes')
      editFile(site, COMPOSE, / {2}extra.*\n/, '')
      expect(await plan()).not.toMatch(/extra|Deploy/)
    }
  })

  test('the plan names what is declared as external, until it is there', async () => {
    const before = readFileSync(join(site.directory, COMPOSE), 'utf8')
    editFile(site, COMPOSE, '[api_token]', '[api_token, key]\n    networks: [proxy]')
    editFile(
      site,
      COMPOSE,
      /^secrets:/m,
      'networks: { proxy: { external: true } }\nsecrets:\n  key: { external: true }',
    )
    expect(await plan()).toMatch(/network "proxy" is declared as external.*secret "key" is declared/)
    await m1.must('docker network create --driver overlay proxy && echo x | docker secret create key -')
    expect(await plan()).not.toContain('RB1314')
    writeFileSync(join(site.directory, COMPOSE), before)
  })

  test('a change by hand is drift', async () => {
    await withClient(site, 'by hand', async () => {
      await m1.must(
        `docker service update -q --env-add DEBUG=1 --image ${images.registry}/nginx:front shop_web`,
      )
      expect(await site.done('status', site.file, '--verbose')).toMatch(/differs in image,\s+environment/)
      expect(await change(['web'])).toContain('environment: removes DEBUG')
    })
  })

  test('a secret variable reaches the environment, and a new update_config restarts nothing', async () => {
    site.env['PASSWORD'] = hardSecrets[0]
    site.set('stacks.shop.secretVariables', { PASSWORD: 'env:PASSWORD' })
    editFile(
      site,
      COMPOSE,
      '    secrets:',
      '    environment: ["URL=db://app:${PASSWORD}@db", HOME]\n    secrets:',
    )
    await change(['web'])
    expect(await inspectWeb('Env')).toBe(`[HOME URL=db://app:${hardSecrets[0]}@db]`)
    editFile(site, COMPOSE, 'order: start-first', 'order: start-first, delay: 1s')
    expect(await change([])).toContain('web: no task restarts')
  })

  test('a run that is killed in the middle is resumed', async () => {
    site.set('vars.tag', '1.27-alpine')
    await withClient(site, 'kill -9', async () => {
      const killed = await site.run(['apply', site.file, '--yes'], { killAt: /runbook-stack-deploy/ })
      expect(killed.code).toBeUndefined()
      await site.done('resume')
    })
    expect(await inspectWeb('Image')).toContain('1.27-alpine@')
    await applyAgain()
  })

  test('after docker stack rm it is deployed again', async () => {
    await m1.must('docker stack rm shop')
    expect((await site.run(['status', site.file, '--verbose'])).out).toMatch(/absent +service shop_web/)
    await change(['cache', 'front', 'web'])
    await until('the shop', 30_000, async () => ((await askShop(site)) === '200 sale\n' ? true : undefined))
  })

  test('a drain names the service that only this node can run, and a drill measures its loss', async () => {
    editFile(
      site,
      COMPOSE,
      'replicas: 2',
      'replicas: 2\n      placement: { constraints: [node.role == worker] }',
    )
    await site.done('apply', site.file, '--yes')
    site.set('swarm.nodes', { w1: { availability: 'drain' } })
    expect((await plan()).match(/service \w+ of stack shop has no suitable node: \w+ is drained/g)).toEqual([
      'service web of stack shop has no suitable node: w1 is drained',
    ])
    site.remove('swarm.nodes')

    writeFileSync(join(site.directory, 'drill.yml'), describeDrill(`http://${m1.address}:8001/`))
    const output = await site.done('drill', 'run', 'drill.yml', '--mode', 'live', '--yes')
    console.info(output)
    expect(output).toMatch(/url +[1-9]\d* of \d+ requests failed[^]*RTO url +met/)
    // The drill ends with the first answer. Until the other tasks are back too, a plan would deploy the stack again.
    await until('all tasks', 180_000, async () => ((await plan()).includes('no changes') ? true : undefined))
  })

  test('a service that has left the file stays until --prune, and its volume always', async () => {
    editFile(site, COMPOSE, / {2}cache:\n {4}image.*\n.*\n/, '')
    await applyAgain()
    expect(await change([], '--prune')).toContain('cache: is removed')
    expect((await listTasks(site)).join()).not.toContain('cache')
    const volumes = await Promise.all(site.lab.hosts.map(host => host.must('docker volume ls -q')))
    expect(volumes.join()).toContain('shop_cache')
  })

  test('no run, label or name has a secret or its plain digest', async () => {
    const runs = join(site.directory, '.runbook')
    const paths = readdirSync(runs, { recursive: true, encoding: 'utf8' }).map(name => join(runs, name))
    const kept = [
      ...paths.map(path => (statSync(path).isFile() ? readFileSync(path, 'utf8') : '')),
      await m1.must('docker secret inspect $(docker secret ls -q)'),
    ].join()
    for (const secret of hardSecrets)
      for (const form of [
        secret,
        JSON.stringify(secret).slice(1, -1),
        createHash('sha256').update(secret).digest('hex').slice(0, 8),
      ])
        expect(kept).not.toContain(form)
  })
})
