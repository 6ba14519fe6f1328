import { StdioServerTransport } from '@modelcontextprotocol/sdk/server/stdio.js'
import { exits } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { loadValidPlaybook } from '../workflow/observe/load.ts'
import { type ServedPlaybook, serveMcp } from './mcpServer.ts'

/** Runs a read-only Model Context Protocol (MCP) server for the given playbooks on stdin and stdout. */
export async function mcp(
  args: { readonly file: string; readonly more?: readonly string[] },
  io: Io,
): Promise<number> {
  const servedPlaybooks: ServedPlaybook[] = []
  for (const file of [args.file, ...(args.more ?? [])]) {
    const { path, digest } = await loadValidPlaybook(file, io)
    servedPlaybooks.push({ file, path, digest })
  }
  const transport = new StdioServerTransport()
  // Close the MCP connection when the client closes stdin, because the MCP SDK does not.
  process.stdin.once('end', () => void transport.close())
  for (const { file, digest } of servedPlaybooks)
    io.err(`serving ${file} (${digest.slice(0, 12)}), read-only\n`)
  await serveMcp(servedPlaybooks, io, transport)
  return exits.ok
}
