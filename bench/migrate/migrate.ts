/** Measures `runbook migrate` beside crane and skopeo, between two real registries on loopback. */
import { deepStrictEqual } from 'node:assert'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createImageCopier } from '../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../src/adapters/terminal/steadyClock.ts'
import { must } from '../../test/lab/command.ts'
import { whyMissing } from '../../test/support/programs.ts'
import { RealRegistry } from '../../test/unit/adapters/imageCopy/real.ts'
import { readTags, startCounter, writeImages } from './registries.ts'

interface Workload {
  readonly name: string
  readonly repositories: number
  readonly tags: number
  readonly layerBytes: number
  readonly delayMs: number
}

interface Cost {
  readonly seconds: number
  readonly cpuSeconds?: number
  readonly largestMiB?: number
}

const print = (line: string): void => void process.stdout.write(`${line}\n`)

const workloads: readonly Workload[] = [
  { name: 'small', repositories: 100, tags: 20, layerBytes: 2048, delayMs: 0 },
  { name: 'large', repositories: 10, tags: 1, layerBytes: 200e6, delayMs: 0 },
  { name: 'distant', repositories: 100, tags: 20, layerBytes: 2048, delayMs: 50 },
  { name: 'cutover', repositories: 100, tags: 200, layerBytes: 2048, delayMs: 0 },
]

/**
 * Prints a table of seconds, processor seconds, memory and requests, with the ratios to crane.
 * @param scale the share of each workload's repositories that is used
 */
export async function benchMigrate(only: readonly string[] | undefined, scale: number): Promise<number> {
  if (whyMissing('docker-registry', 'crane', 'python3') !== undefined) return 3
  const tools = ['crane', 'runbook', ...(whyMissing('skopeo') === undefined ? ['skopeo'] : [])]
  print('| work | tags | tool | s | processor s | MiB | requests |\n|---|---|---|---|---|---|---|')
  for (const workload of workloads.filter(({ name }) => only?.includes(name) ?? true)) {
    const names = Array.from({ length: Math.ceil(workload.repositories * scale) }, (_, i) => `team/r${i}`)
    const source = new RealRegistry()
    try {
      writeImages(
        source,
        names,
        Array.from({ length: workload.tags }, (_, i) => `t${i}`),
        workload.layerBytes,
      )
      await source.start()
      const ofCrane = new Map<string, readonly (number | undefined)[]>()
      for (const tool of workload.name === 'cutover' ? ['runbook'] : tools)
        await measureTool(tool, workload, source, names, (work, label, figures) => {
          if (tool === 'crane') ofCrane.set(work, figures)
          const cells = figures.map((figure, i) => {
            const base = tool === 'crane' ? undefined : ofCrane.get(work)?.[i]
            return figure === undefined
              ? ''
              : `${Number(figure.toFixed(1))}${base ? ` (${(figure / base).toFixed(2)})` : ''}`
          })
          print(`| ${[work, names.length * workload.tags, label, ...cells].join(' | ')} |`)
        })
    } finally {
      await source.done()
    }
  }
  return 0
}

async function measureTool(
  tool: string,
  workload: Workload,
  source: RealRegistry,
  names: readonly string[],
  report: (work: string, tool: string, figures: readonly (number | undefined)[]) => void,
): Promise<void> {
  const target = new RealRegistry()
  await target.start()
  const [from, to] = [
    await startCounter(source, names, workload.delayMs),
    await startCounter(target, [], workload.delayMs),
  ]
  const cwd = target.dir
  const registry = { hosts: ['r1'], version: '2.8', port: to.port, secret: 'env:UNUSED' }
  writeFileSync(
    join(cwd, 'own.yml'),
    JSON.stringify({ runbook: 1, name: 'own', hosts: { r1: { address: '127.0.0.1' } }, registry }),
  )
  writeFileSync(
    join(cwd, 'sync.yml'),
    JSON.stringify({
      [from.host]: { 'tls-verify': false, images: Object.fromEntries(names.map(name => [name, []])) },
    }),
  )
  const lines: Record<string, string> = {
    runbook: `exec '${process.execPath}' '${join(import.meta.dirname, '../../dist/main.cjs')}' migrate own.yml --from http://${from.host} --yes`,
    crane: `for name in ${names.join(' ')}; do crane copy --all-tags ${from.host}/$name ${to.host}/$name || exit; done`,
    skopeo: `skopeo --insecure-policy sync --all --preserve-digests --src yaml --dest docker --dest-tls-verify=false sync.yml ${to.host}/team`,
  }
  const runTool = async (flags = ''): Promise<Cost> => {
    const argv = [
      'python3',
      join(import.meta.dirname, '../measure.py'),
      '3600',
      'output',
      'sh',
      '-c',
      `${lines[tool] ?? ''} ${flags}`,
    ]
    // Skopeo keeps its cache in the home folder only if it takes itself for an ordinary user.
    const env = { PATH: process.env['PATH'], HOME: cwd, _CONTAINERS_ROOTLESS_UID: '1000' }
    const cost = JSON.parse(await must(argv, { cwd, env, timeoutMs: 3_700_000 })) as Cost & {
      readonly code: number
    }
    if (cost.code !== 0)
      throw new Error(`${tool} failed: ${readFileSync(join(cwd, 'output'), 'utf8').slice(-2000)}`)
    return cost
  }
  // DTR as a source needs a cluster, so its passes run in this process, without the time that read-only mode takes to start.
  const runDtrPass = async (ledger: object): Promise<Cost> => {
    const copy = { url: `http://${from.host}`, members: [from.host], repositories: '/dtr' }
    const startMs = performance.now()
    await createImageCopier(createSteadyClock())(
      { copy, into: { url: `http://${to.host}`, members: [to.host] }, also: [], except: [] },
      { ledger: { runsDir: join(cwd, '.runbook/runs'), ...ledger } },
    )
    return { seconds: (performance.now() - startMs) / 1000 }
  }
  const measure = async (work: string, label: string, run: () => Promise<Cost>): Promise<void> => {
    const countRequests = (): number => from.countRequests() + to.countRequests()
    const before = countRequests()
    const { seconds, cpuSeconds, largestMiB } = await run()
    for (const name of names) deepStrictEqual(readTags(target, name), readTags(source, name))
    report(work, label, [seconds, cpuSeconds, largestMiB, countRequests() - before])
  }
  try {
    await measure(workload.name, tool, runTool)
    if (workload.name === 'small') await measure('nothing to do', tool, runTool)
    if (workload.name === 'small' && tool === 'runbook') {
      await measure('nothing to do', 'runbook --quick', () => runTool('--quick'))
      await measure('nothing to do', 'runbook, from DTR', () => runDtrPass({}))
      await measure('nothing to do', 'runbook --quick, from DTR', () => runDtrPass({ isTrusted: true }))
    }
    if (workload.name === 'cutover') {
      const verified = new Map<string, string>()
      await runDtrPass({ verified })
      writeImages(source, names, ['new'], workload.layerBytes)
      await measure('last pass, a new tag in each repository', 'runbook, from DTR', () =>
        runDtrPass({ verified }),
      )
    }
  } finally {
    for (const counter of [from, to]) counter.close()
    await target.done()
  }
}
