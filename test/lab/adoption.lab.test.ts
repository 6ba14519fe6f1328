import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { type Lab, labDown, type LabHost, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { outputOf, runIn } from './run.ts'
import { hardSecrets } from './secrets.ts'
import { serveShopImages } from './shopImages.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const CHANGES = 2

const listFiles = (registry: string): { readonly [path: string]: string | Buffer } => ({
  'edge/compose.yml': `version: '3.8'
services:
  proxy: { image: '${registry}/idle:1', networks: [public], secrets: [cert], configs: [routes], deploy: { mode: global } }
networks: { public: { external: true } }
secrets: { cert: { file: cert.pem } }
configs: { routes: { file: routes.conf, labels: { team: the edge } } }
`,
  'edge/cert.pem': `${rootCertificates[0] ?? ''}\n`,
  'edge/routes.conf': 'route "/" {}\n',
  'shop/compose.yml': `version: '3.8'
services:
  web: { image: '${registry}/idle:\${TAG:-0}', networks: [public, default], secrets: [password, keys], deploy: { replicas: 2 } }
  db: { image: '${registry}/idle:1', secrets: [password], volumes: ['data:/data'] }
networks: { public: { external: true } }
volumes: { data: {} }
secrets: { password: { file: password.txt }, keys: { file: keys.bin, name: key_store } }
`,
  'shop/password.txt': `${hardSecrets[0]}\n`,
  'shop/keys.bin': Buffer.from([0, 255, 10, 13, 10]),
  'blog/compose.yml': `version: '3.8'
services:
  web: { image: '${registry}/idle:1', networks: [shop_default], configs: [{ source: site, target: /site.conf }] }
networks: { shop_default: { external: true } }
configs: { site: { file: site.conf } }
`,
  'blog/site.conf': 'title: Blog',
})

describe.skipIf(reason !== undefined)('a swarm that was built by hand', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
  let lab: Lab
  let m1: LabHost
  let tasks: readonly string[]
  const done = async (...words: string[]): Promise<string> =>
    outputOf(await runIn(folder, words, { env: { PULL_TOKEN: hardSecrets[1] } }))
  const listTasks = async (): Promise<string[]> =>
    (
      await m1.must(
        `docker service ps $(docker service ls -q) --format '{{.Name}} {{.ID}} {{.CurrentState}}'`,
      )
    )
      .split('\n')
      .map(line => line.split(' ', 3).join(' '))
      .sort()
  const listNewTasks = async (): Promise<string[]> =>
    (await listTasks()).filter(task => !tasks.includes(task))
  const listSecrets = (): Promise<string> =>
    m1.must(`docker secret inspect $(docker secret ls -q) --format '{{.Spec.Name}} {{.Version.Index}}'`)

  stopAtFirstFailure()
  beforeAll(async () => {
    lab = await labUp({ hosts: ['m1', 'w1'], images: false })
    m1 = lab.host('m1')
    const images = await serveShopImages(lab, hardSecrets[1])
    await images.push('idle:1', '1', ['sh', '-c', 'trap exit QUIT; sleep 99999 & wait'])
    await m1.must(
      `docker swarm init --advertise-addr ${m1.address} && docker network create -d overlay --attachable public`,
    )
    await lab
      .host('w1')
      .must(
        `docker swarm join --token $(cat) ${m1.address}`,
        await m1.must('docker swarm join-token -q worker'),
      )
    for (const [path, content] of Object.entries(listFiles(images.registry))) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), content, { mode: /password|keys/.test(path) ? 0o600 : 0o644 })
      await m1.must(
        `mkdir -p ${dirname(path)} && base64 -d >${path}`,
        Buffer.from(content).toString('base64'),
      )
    }
    for (const stack of ['edge', 'shop', 'blog'])
      await m1.must(
        `TAG=1 docker --config /opt/registry/client stack deploy --with-registry-auth -c ${stack}/compose.yml ${stack}`,
      )
    await until('six tasks run', 120_000, async () =>
      (await listTasks()).filter(task => task.endsWith('Running')).at(5),
    )
    tasks = await listTasks()
  })
  afterAll(async () => {
    await labDown()
    rmSync(folder, { recursive: true })
  })

  test('init writes its network and its stacks, and changes no secret', async () => {
    const secrets = await listSecrets()
    const login = ['--identity-file', lab.keyPath, '--known-hosts', lab.knownHostsPath]
    const { code, out, err } = await runIn(
      folder,
      ['init', '--from', `ssh://root@${m1.address}`, ...login],
      {},
    )
    const playbook = readFileSync(join(folder, 'runbook.yml'), 'utf8')
    expect(playbook).toMatch(/public:\s+attachable: true[^]*shop\/compose[^]*blog\/compose[^]*edge\/compose/)
    expect(code, out + err).toBe(CHANGES)
    expect(await listSecrets()).toBe(secrets)
  })

  test('with the login for its images, the first apply restarts no task', async () => {
    const path = join(folder, 'runbook.yml')
    const logins = `    logins: { '${m1.address}:5001': { username: deploy, password: env:PULL_TOKEN } }\n`
    writeFileSync(path, readFileSync(path, 'utf8').replace(/^ +files:/gm, `${logins}$&`))
    const shown = await done('apply', '--yes')
    expect(shown).toContain('no downtime')
    expect(await listTasks()).toEqual(tasks)
    expect(await done('plan')).toContain('no changes')
    await done('status')
  })

  test('a new secret and a new config then restart only their services', async () => {
    writeFileSync(join(folder, 'shop/keys.bin'), Buffer.from([0, 254]))
    writeFileSync(join(folder, 'blog/site.conf'), 'title: News')
    await done('apply', '--yes')
    const services = (await listNewTasks()).map(task => task.replace(/\..*/, ''))
    expect([...new Set(services)]).toEqual(['blog_web', 'shop_web'])
  })

  test('a secret whose content differs is not adopted', async () => {
    await m1.must(
      'docker --config /opt/registry/client stack deploy --with-registry-auth -c edge/compose.yml edge',
    )
    expect(await done('plan')).toContain('no changes')
    writeFileSync(join(folder, 'edge/cert.pem'), `${rootCertificates[1] ?? ''}\n`)
    expect(await done('plan')).toContain('proxy: tasks restart')
  })
})
