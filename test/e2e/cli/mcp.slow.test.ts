import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { Client } from '@modelcontextprotocol/sdk/client/index.js'
import { StdioClientTransport } from '@modelcontextprotocol/sdk/client/stdio.js'
import { InMemoryTransport } from '@modelcontextprotocol/sdk/inMemory.js'
import type { Transport } from '@modelcontextprotocol/sdk/shared/transport.js'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { serveMcp } from '../../../src/cli/mcpServer.ts'
import { mcpTools } from '../../../src/cli/mcpTools.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { shipped } from '../../support/shipped.ts'
import { type Standing, standing } from './standing.ts'
import { copyExamplesForSuite } from '../../support/tempFolder.ts'

interface Answer {
  readonly text: string
  readonly isError: boolean
}

/** The SDK's own client. */
async function connected(transport: Transport) {
  const client = new Client({ name: 'test', version: '1' })
  await client.connect(transport)
  return {
    client,
    call: async (name: string, args: { [key: string]: unknown } = {}): Promise<Answer> => {
      const { content, isError } = await client.callTool({ name, arguments: args })
      const [first] = content as { text: string }[]
      return { text: first?.text ?? '', isError: isError === true }
    },
  }
}

describe('an assistant beside a cluster', () => {
  let cluster: Standing
  let assistant: Awaited<ReturnType<typeof connected>>
  let served: Promise<number>
  beforeAll(async () => {
    cluster = await standing('minimal')
    const [near, far] = InMemoryTransport.createLinkedPair()
    served = cluster
      .run(async io => {
        const { path, digest } = await loadValidPlaybook('minimal.yml', io)
        await serveMcp([{ file: 'minimal.yml', path, digest }], io, far)
        return 0
      })
      .then(({ code }) => code)
    assistant = await connected(near)
  })
  afterAll(async () => {
    await assistant.client.close()
    expect(await served).toBe(0)
    await cluster.close()
  })

  it('sees all that there is, and changes nothing', async () => {
    const state = (): string =>
      JSON.stringify([
        cluster.simulation.shared,
        Object.values(cluster.simulation.hosts).map(({ files, state }) => [files, state]),
      ])
    const before = state()
    const given: { readonly [tool: string]: { readonly [key: string]: string } } = {
      validate: { playbook: 'minimal.yml' },
      plan: { playbook: 'minimal.yml' },
      status: { playbook: 'minimal.yml' },
      explain: { what: 'RB0312' },
      runs: { playbook: 'minimal.yml' },
    }
    const output: { [tool: string]: string } = {}
    for (const { name } of mcpTools) output[name] = (await assistant.call(name, given[name])).text
    expect(output['plan']).toContain('already done')
    expect(output['status']).toContain('healthy')
    expect(output['explain']).toContain('RB0312')
    expect(Object.values(output).join()).not.toMatch(/canary|Pa55/)
    expect(state()).toBe(before)
  })

  it('is refused what would change something, with the reason', async () => {
    for (const name of ['apply', 'reset', 'exec'])
      expect(await assistant.call(name, { playbook: 'minimal.yml' })).toEqual({
        text: expect.stringContaining('this MCP server is read-only') as string,
        isError: true,
      })
  })

  it('gets no host of a playbook that was not named, or has changed since', async () => {
    expect((await assistant.call('plan', { playbook: 'dtr-ha.yml' })).text).toContain(
      "is not one of this server's files",
    )
    appendFileSync(join(cluster.folder, 'minimal.yml'), '\nfacts: { keys: { argv: [cat, /etc/shadow] } }\n')
    const { text, isError } = await assistant.call('plan', { playbook: 'minimal.yml' })
    expect(isError).toBe(true)
    expect(text).toContain('has changed since this server was started')
  })
})

describe('the server as it is shipped', () => {
  const folder = copyExamplesForSuite()

  it('talks to a client over stdio, and plans texts without their files', async () => {
    const transport = new StdioClientTransport({
      command: process.execPath,
      args: [shipped, 'mcp', 'minimal.yml'],
      cwd: folder,
      stderr: 'ignore',
    })
    const { client, call } = await connected(transport)
    const listed = await client.listTools()
    expect(listed.tools.map(one => one.name)).toEqual(mcpTools.map(one => one.name))
    expect(listed.tools.every(one => one.annotations?.readOnlyHint === true)).toBe(true)
    const head = 'runbook: 1\nname: one\nhosts: { a: { address: 198.51.100.1 } }\nsteps:\n'
    const good = `${head}  - { name: Greet, file: { path: /etc/motd, content: hello } }\n`
    expect((await call('plan', { text: good })).text).toContain('Greet')
    const nosy = `${head}  - { name: Steal, file: { path: /etc/motd, source: /etc/passwd } }\n`
    const { text, isError } = await call('validate', { text: nosy })
    expect(isError).toBe(true)
    expect(text).not.toContain('root:')
    expect((await call('validate', {})).text).toContain("exactly one of the arguments 'playbook' and 'text'")
    await client.close()
  })
})
