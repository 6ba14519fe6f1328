import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { resolveDatabaseUrl } from '../../team/database.ts'
import { type PageFolders, readTeamPage } from '../../team/page/content.ts'
import { renderTeamPage } from '../../team/page/html.ts'
import { servePage } from '../../team/page/server.ts'
import { TeamClient } from '../../team/requests.ts'
import { readTeamSettings } from '../../team/settings.ts'
import { writeOutputFile } from '../../workflow/plans/planFile.ts'

interface PageArgs extends PageFolders {
  readonly database?: string
  readonly out?: string
  readonly listen?: number
}

export async function page(args: PageArgs, io: Io): Promise<number> {
  const { out, listen: port } = args
  if (out !== undefined && !/\.html?$/.test(out))
    throw new CommandError(
      'usage',
      `the file ${out}, given with --out, would be overwritten with an HTML page`,
      'name a file that ends in .html',
    )
  if (port !== undefined && (out !== undefined || !Number.isInteger(port) || port < 0 || port > 65_535))
    throw new CommandError(
      'usage',
      'the option --listen takes a port from 0 to 65535, and cannot be combined with --out',
    )
  const url = await resolveDatabaseUrl(args.database, io)
  const folders = { runsDir: resolve(io.cwd, args.runsDir), drillsDir: resolve(io.cwd, args.drillsDir) }
  const render = (): Promise<string> =>
    TeamClient.use(url, async client => renderTeamPage(await readTeamPage(client, folders, Date.now())))
  // Render the status page up front, so that the command fails immediately if the database cannot be read.
  const html = await render()
  if (port === undefined) {
    if (out === undefined) io.out(html)
    else writeOutputFile(out, html, io)
    return exits.ok
  }
  const link = readTeamSettings(io.env['RUNBOOK_APPROVALS_FROM'] || 'HEAD', io)?.link
  const server = await servePage(port, link, render, io.err)
  io.err(
    `the page is at http://127.0.0.1:${(server.address() as AddressInfo).port}/ and needs no login; press Ctrl-C to stop the server\n`,
  )
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
  server.close().closeAllConnections()
  return exits.ok
}
