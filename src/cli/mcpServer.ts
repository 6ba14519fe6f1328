import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js'
import type { Transport } from '@modelcontextprotocol/sdk/shared/transport.js'
import { CallToolRequestSchema, ListToolsRequestSchema } from '@modelcontextprotocol/sdk/types.js'
import { exits, CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { packageVersion } from '../adapters/terminal/package.ts'
import { maskKnownSecrets } from '../run/redact.ts'
import { escapeControlsExceptColours } from '../views/escapeControls.ts'
import { plainStyle } from '../views/layout.ts'
import { type ToolArguments, type Tool, mcpTools } from './mcpTools.ts'
import { getCommandName, commandTable } from './commandTable.ts'

/** A playbook that the MCP server exposes, as it was when the server started. */
export interface ServedPlaybook {
  readonly file: string
  readonly path: string
  /** Hash of the resolved playbook. Editing comments does not change it. */
  readonly digest: string
}

interface ToolResult {
  readonly [key: string]: unknown
  readonly content: { readonly type: 'text'; readonly text: string }[]
  readonly isError?: true
}

export async function serveMcp(
  served: readonly ServedPlaybook[],
  io: Io,
  transport: Transport,
): Promise<void> {
  // Use the MCP SDK's low-level server, because its high-level API would need every tool's schema repeated in zod.
  const { server } = new McpServer(
    { name: 'runbook', version: packageVersion() },
    {
      capabilities: { tools: {} },
      instructions: `Reads the state of clusters and changes nothing. Playbooks: ${served.map(({ file }) => file).join(', ')}. A change is planned here and carried out by a person: runbook apply.`,
    },
  )
  server.setRequestHandler(ListToolsRequestSchema, () => ({ tools: mcpTools.map(toToolDefinition) }))
  server.setRequestHandler(CallToolRequestSchema, ({ params }) =>
    callTool(params.name, params.arguments ?? {}, served, io),
  )
  const disconnected = new Promise<void>(resolve => {
    server.onclose = resolve
  })
  await server.connect(transport)
  await disconnected
}

function toToolDefinition({ name, description, parameters, requiredParameters: required = [] }: Tool) {
  return {
    name,
    description,
    inputSchema: {
      type: 'object' as const,
      properties: Object.fromEntries(
        Object.entries(parameters).map(([key, text]) => [key, { type: 'string', description: text }]),
      ),
      required: [...required],
      additionalProperties: false,
    },
    annotations: { readOnlyHint: true, destructiveHint: false, idempotentHint: true, openWorldHint: false },
  }
}

async function callTool(
  name: string,
  args: { readonly [key: string]: unknown },
  served: readonly ServedPlaybook[],
  io: Io,
): Promise<ToolResult> {
  let output = ''
  const write = (text: string): void => void (output += text)
  const { page: _pager, ...ioWithoutPager } = io
  const capturingIo: Io = {
    ...ioWithoutPager,
    out: write,
    err: write,
    outStyle: plainStyle,
    errStyle: plainStyle,
    coloured: { out: false, err: false },
    terminal: undefined,
    interactive: false,
    question: text => Promise.reject(new CommandError('unanswered', `an assistant cannot answer: ${text}`)),
    admit: playbook => requirePlaybookUnchangedSinceStart(playbook, served),
  }
  let code: number = exits.ok
  try {
    const tool = mcpTools.find(candidate => candidate.name === name)
    if (!tool) throw createUnknownToolError(name)
    code = await tool.answer(validateToolArguments(tool, args, served), capturingIo)
  } catch (error) {
    code = error instanceof CommandError ? exits[error.exit] : exits.bug
    const help = error instanceof CommandError && error.help !== undefined ? `\n  = help: ${error.help}` : ''
    write(
      `${output === '' || output.endsWith('\n') ? '' : '\n'}${error instanceof Error ? error.message : String(error)}${help}\n`,
    )
  }
  const text = escapeControlsExceptColours(maskKnownSecrets(output))
  const isFailure = code !== exits.ok && code !== exits.unsteady && code !== exits.lost
  return { content: [{ type: 'text', text }], ...(isFailure && { isError: true }) }
}

function createUnknownToolError(name: string): CommandError {
  if (commandTable.some(command => getCommandName(command) === name))
    return new CommandError(
      'refused',
      `this MCP server is read-only, so it has no tool ${name}`,
      `plan the change here, then ask a person to run runbook ${name}`,
    )
  const toolNames = mcpTools.map(tool => tool.name).join(', ')
  return new CommandError('usage', `this MCP server has no tool named '${name}'`, toolNames)
}

function validateToolArguments(
  { name, parameters, requiredParameters = [] }: Tool,
  args: { readonly [key: string]: unknown },
  served: readonly ServedPlaybook[],
): ToolArguments {
  const invalidArgument = Object.entries(args).find(
    ([key, value]) => !(key in parameters) || typeof value !== 'string',
  )
  if (invalidArgument)
    throw new CommandError(
      'usage',
      `${name} takes no such '${invalidArgument[0]}'`,
      Object.keys(parameters).join(', '),
    )
  const given = args as ToolArguments
  const missing = requiredParameters.find(key => given[key] === undefined)
  if (missing !== undefined) throw new CommandError('usage', `${name} needs '${missing}'`)
  const { playbook, text } = given
  const names = served.map(({ file }) => file).join(', ')
  if ('text' in parameters && (playbook === undefined) === (text === undefined))
    throw new CommandError(
      'usage',
      `the tool ${name} needs exactly one of the arguments 'playbook' and 'text'`,
      `playbooks: ${names}`,
    )
  if (playbook !== undefined && !served.some(({ file }) => file === playbook))
    throw new CommandError(
      'refused',
      `${playbook} is not one of this server's files`,
      `playbooks: ${names}; pass any other playbook as 'text'`,
    )
  return given
}

/**
 * Rejects a playbook that changed after the server started, because an edited playbook could run arbitrary commands on
 * the hosts.
 */
function requirePlaybookUnchangedSinceStart(
  { path, digest }: Pick<ServedPlaybook, 'path' | 'digest'>,
  served: readonly ServedPlaybook[],
): void {
  const servedPlaybook = served.find(playbook => playbook.path === path)
  if (servedPlaybook?.digest === digest) return
  throw new CommandError(
    'refused',
    servedPlaybook
      ? `${servedPlaybook.file} has changed since this server was started`
      : `${path} is not one of this server's files`,
    'a person must review the change and restart the server; until then, pass the playbook as text to plan it',
  )
}
