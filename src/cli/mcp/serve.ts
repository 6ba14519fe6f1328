import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js'
import type { Transport } from '@modelcontextprotocol/sdk/shared/transport.js'
import { CallToolRequestSchema, ListToolsRequestSchema } from '@modelcontextprotocol/sdk/types.js'
import { maskKnownSecrets } from '../../run/redact.ts'
import { escapeControlsExceptColours } from '../../views/escapeControls.ts'
import { noPaint } from '../../views/layout.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import { addSetFlags } from '../../workflow/terminal/setValues.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { packageVersion } from '../../workflow/terminal/package.ts'
import { getCommandName, verbTable } from '../verbTable.ts'
import { type ToolArguments, type Tool, mcpTools } from './tools.ts'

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

/** Serves MCP requests until the client disconnects. */
export async function serveMcp(
  served: readonly ServedPlaybook[],
  io: Io,
  transport: Transport,
): Promise<void> {
  // Use the low-level server, because the high-level tool API would need every schema repeated in zod.
  const { server } = new McpServer(
    { name: 'runbook', version: packageVersion() },
    {
      capabilities: { tools: {} },
      instructions: `Looks at clusters and changes nothing. Playbooks: ${served.map(({ file }) => file).join(', ')}. A change is planned here and carried out by a person: runbook apply.`,
    },
  )
  server.setRequestHandler(ListToolsRequestSchema, () => ({ tools: mcpTools.map(toToolDefinition) }))
  server.setRequestHandler(CallToolRequestSchema, ({ params }) =>
    callTool(params.name, params.arguments ?? {}, served, io),
  )
  const gone = new Promise<void>(resolve => {
    server.onclose = resolve
  })
  await server.connect(transport)
  await gone
}

function toToolDefinition({ name, does, takes, needs = [] }: Tool) {
  return {
    name,
    description: does,
    inputSchema: {
      type: 'object' as const,
      properties: Object.fromEntries(
        Object.entries(takes).map(([key, description]) => [key, { type: 'string', description }]),
      ),
      required: [...needs],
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
  const capturingIo: Io = {
    ...io,
    out: write,
    err: write,
    outPaint: noPaint,
    errPaint: noPaint,
    coloured: { out: false, err: false },
    terminal: undefined,
    interactive: false,
    question: text => Promise.reject(new Quit('unanswered', `an assistant cannot answer: ${text}`)),
    admit: playbook => requireServed(playbook, served),
  }
  let code: number = exits.ok
  try {
    const tool = mcpTools.find(candidate => candidate.name === name)
    if (!tool) throw createUnknownToolError(name)
    code = await tool.answer(validateToolArguments(tool, args, served), withoutPager(capturingIo))
  } catch (error) {
    code = error instanceof Quit ? exits[error.exit] : exits.bug
    const help = error instanceof Quit && error.help !== undefined ? `\n  = help: ${error.help}` : ''
    write(
      `${output === '' || output.endsWith('\n') ? '' : '\n'}${error instanceof Error ? error.message : String(error)}${help}\n`,
    )
  }
  const text = escapeControlsExceptColours(maskKnownSecrets(addSetFlags(output)))
  const isFailure = code !== exits.ok && code !== exits.unsteady && code !== exits.lost
  return { content: [{ type: 'text', text }], ...(isFailure && { isError: true }) }
}

function withoutPager({ page: _, ...io }: Io): Io {
  return io
}

function createUnknownToolError(name: string): Quit {
  const isCommand = verbTable.some(entry => getCommandName(entry) === name)
  return isCommand
    ? new Quit(
        'refused',
        `this server only looks, so there is no ${name}`,
        `plan the change here; a person then types runbook ${name}`,
      )
    : new Quit(
        'usage',
        `this MCP server has no tool named '${name}'`,
        mcpTools.map(tool => tool.name).join(', '),
      )
}

/** Validates a tool's arguments, and checks that the requested playbook is one that the server exposes. */
function validateToolArguments(
  { name, takes, needs = [] }: Tool,
  args: { readonly [key: string]: unknown },
  served: readonly ServedPlaybook[],
): ToolArguments {
  const wrong = Object.entries(args).find(([key, value]) => !(key in takes) || typeof value !== 'string')
  if (wrong) throw new Quit('usage', `${name} takes no such '${wrong[0]}'`, Object.keys(takes).join(', '))
  const given = args as ToolArguments
  const missing = needs.find(key => given[key] === undefined)
  if (missing !== undefined) throw new Quit('usage', `${name} needs '${missing}'`)
  const { playbook, text } = given
  const names = served.map(({ file }) => file).join(', ')
  if ('text' in takes && (playbook === undefined) === (text === undefined))
    throw new Quit(
      'usage',
      `the tool ${name} needs exactly one of the arguments 'playbook' and 'text'`,
      `playbooks: ${names}`,
    )
  if (playbook !== undefined && !served.some(({ file }) => file === playbook))
    throw new Quit(
      'refused',
      `${playbook} is not served here`,
      `playbooks: ${names}; any other is given as 'text'`,
    )
  return given
}

/**
 * Rejects a playbook that changed after the server started, because an edited playbook could run arbitrary commands on
 * the hosts.
 */
function requireServed(
  { path, digest }: { readonly path: string; readonly digest: string },
  served: readonly ServedPlaybook[],
): void {
  const known = served.find(playbook => playbook.path === path)
  if (known?.digest === digest) return
  throw new Quit(
    'refused',
    known ? `${known.file} is not what it was when this server was started` : `${path} is not served here`,
    'a person looks at the change and starts the server again; until then it can be planned as a text',
  )
}
