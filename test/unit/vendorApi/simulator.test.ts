import { expect, it } from 'vitest'
import type { Exit } from '../../../src/plan/exit.ts'
import { simulateApiRequest } from '../../../src/simulated/dtr/api.ts'
import { dtrSimulator } from '../../../src/simulated/dtr/simulator.ts'
import { getSimulatedDtr, type SimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { ucpSimulator } from '../../../src/simulated/ucp/simulator.ts'
import { canary } from '../../simulation/sweep/canary.ts'
import { installExample } from '../../simulation/sweep/examples.ts'
import { type Call, calls, listWrongFields } from './calls.ts'

const password = canary('env:UCP_ADMIN_PASSWORD')

async function ask({ product, method, path, query, sends }: Call) {
  const simulation = await installExample('dtr-ha')
  const dtr = getSimulatedDtr(simulation) as SimulatedDtr
  dtr.linkedMs = 0
  const { host = '', httpsPort = 0 } = Object.values(dtr.members)[0] ?? {}
  if (path.startsWith('/api/v0')) {
    const config = `user = ${JSON.stringify(`admin:${password}`)}\ndata = ${JSON.stringify(JSON.stringify(sends))}`
    const search = query || path.endsWith('repositories') ? `?${new URLSearchParams(query).toString()}` : ''
    return simulateApiRequest(simulation, host, httpsPort, config, path + search, method)
  }
  const run = (...argv: string[]): string => {
    const line = { argv, env: {}, stdin: JSON.stringify({ username: 'admin', password }) }
    const exit =
      product === 'UCP' ? ucpSimulator(line, 'm1', simulation) : dtrSimulator(line, host, simulation)
    expect(exit).toMatchObject({ code: 0 })
    return (exit as Exit).stdout
  }
  if (path.endsWith('toml')) {
    const sections = ['scheduling_configuration', 'trust_configuration', 'cluster_config', '[registries]']
    const readSection = (name: string) =>
      `[${name}]\n${run('sh', '-c', '', 'runbook-ucp-config-get', '443', name)}`
    return { code: 200, body: sections.map(readSection).join('') }
  }
  const port = product === 'UCP' ? 443 : httpsPort
  const output = run('curl', `runbook-${product.toLowerCase()}`, `https://127.0.0.1:${port}${path}`)
  const [body = '', code = 200] = output.split(/^(\d{3})$/m)
  return { code: Number(code), body }
}

it.each(calls.filter(call => call.imitated?.includes('simulator')))('answers $title', async call => {
  const answer = await ask(call)
  expect(answer?.code).toBe(call.status)
  expect(listWrongFields(call, answer?.body ?? '')).toEqual([])
})
