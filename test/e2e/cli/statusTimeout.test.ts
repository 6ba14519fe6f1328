import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { captureIo } from './captureIo.ts'
import { typed } from './readLine.ts'

/** Its sockets never connect. */
const options = { agent: false as const, dial: () => Object.assign(new Socket(), { connecting: true }) }

it.concurrent.for([
  ['ssh: { connectTimeoutSeconds: 3 }', 'within 3 s'],
  ['', 'within 2.5 s'],
])(
  'status with "%s" gives up on a host that does not accept %s',
  async ([ssh, limit], { onTestFinished }) => {
    const folder = mkdtempSync(join(tmpdir(), 'runbook-timeout-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const steps = 'steps: [{ name: Note, file: { path: /etc/note, content: x } }]'
    writeFileSync(
      join(folder, 'site.yml'),
      `runbook: 1\nname: site\nhosts: { a: 192.0.2.1 }\n${steps}\n${ssh}\n`,
    )
    const captured = captureIo(folder, { redirect: { at: host => host, options } })
    expect(await typed(['status', 'site.yml', '--json'], captured.io)).toBe(11)
    expect(captured.out).toContain(`no TCP connection ${limit}`)
  },
)
