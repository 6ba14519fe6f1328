import { readFileSync, writeFileSync } from 'node:fs'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { labDown } from '../../test/lab/harness.ts'
import { raiseExample } from '../../test/lab/shipped.ts'
import { serveShopImages } from '../../test/lab/shopImages.ts'
import { bundle, say } from '../machine.ts'
import type { Section } from '../results.ts'
import { measureCommand } from '../runs.ts'
import { readHostCpuSeconds } from './look.ts'

const SERVICES = 50
const secrets = { PULL_TOKEN: 'only-for-the-bench', SHOP_API_TOKEN: 'also-for-the-bench' }

const describeService = (n: number) => ({
  image: `\${REGISTRY}/app${n}:1`,
  environment: { NUMBER: n, RELEASE: '${TAG}' },
  secrets: ['api_token'],
  configs: ['site'],
  deploy: { resources: { limits: { memory: '64M' } }, update_config: { order: 'start-first' } },
})

/** Times `plan` for a running stack: once as it is, and once with a change of every service. */
export async function benchStack(directory: string, rounds: number): Promise<Section> {
  const [managers, workers] = [
    ['m1', 'm2', 'm3'],
    ['w1', 'w2', 'w3', 'w4'],
  ]
  const spare = [...managers.slice(1), ...workers.slice(1)]
  const plans = [
    { title: 'nothing changes', flags: [], restarts: 0, values: [] as number[] },
    { title: 'every service changes', flags: ['--set', 'tag=2'], restarts: SERVICES, values: [] as number[] },
  ]
  const invalid: string[] = []
  const site = await raiseExample('stack.yml', { spare, release: 'bookworm' })
  try {
    say(`deploying ${SERVICES} services`)
    const images = await serveShopImages(site.lab, secrets.PULL_TOKEN)
    const numbers = Array.from({ length: SERVICES }, (_, n) => n)
    for (const n of numbers) await images.push(`app${n}:1`, `${n}`, ['sleep', '1d'])
    const compose = {
      version: '3.8',
      services: Object.fromEntries(numbers.map(n => [`app${n}`, describeService(n)])),
      secrets: { api_token: { external: true } },
      configs: { site: { file: 'site.conf' } },
    }
    writeFileSync(join(site.directory, 'files/shop/compose.yml'), stringify(compose))
    for (const host of spare) site.addHost(host)
    site.set('swarm', { managers, workers })
    site.set('stacks.shop.variables.REGISTRY', images.registry)
    site.set('stacks.shop.logins', { [images.registry]: { username: 'deploy', password: 'env:PULL_TOKEN' } })
    Object.assign(site.env, secrets)
    await site.done('apply', site.file, '--yes')

    const output = join(directory, 'output')
    const variables = Object.entries(secrets).map(pair => pair.join('='))
    const plan = ['env', '-C', site.directory, ...variables, process.execPath, bundle, 'plan', site.file]
    const sumHostCpuSeconds = (): number => readHostCpuSeconds(site.lab).reduce((sum, one) => sum + one)
    // Round 0 fills the cache of compiled code.
    for (let round = 0; round <= rounds; round++)
      for (const { title, flags, restarts, values } of plans) {
        const before = sumHostCpuSeconds()
        const { code, seconds, cpuSeconds } = await measureCommand([...plan, ...flags], output)
        const cpu = `CPU ${cpuSeconds.toFixed(2)} s and ${(sumHostCpuSeconds() - before).toFixed(2)} s on hosts`
        say(`${title}: ${seconds.toFixed(2)} s, ${cpu}, load ${loadavg()[0]?.toFixed(1)}`)
        const text = readFileSync(output, 'utf8')
        const isRight =
          restarts === 0 ? text.includes('no changes') : text.match(/tasks restart/g)?.length === restarts
        if (code !== 0 || !isRight || text.includes('RB1312')) invalid.push(`${title}: ${text.slice(-500)}`)
        else if (round > 0) values.push(seconds)
      }
  } finally {
    await labDown()
    site.discard()
  }
  return {
    heading: 'A stack',
    about: `${SERVICES} services on three managers and four workers. Each has its own tag in a private registry, which the plan looks up.`,
    rows: plans.map(({ title, values }) => ({
      title: `\`plan\`, ${title}, in seconds`,
      values,
    })),
    invalid,
  }
}
