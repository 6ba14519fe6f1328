import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, it } from 'vitest'
import type { Exit } from '../../../../src/plan/exit.ts'
import { engineFact } from '../../../../src/products/docker/facts.ts'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import { buildSshOptions } from '../../../../src/workflow/observe/sshOptions.ts'
import { localLink, SHELLS } from '../../hosts/localShell.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-socket-'))
const [bin, woken] = [join(folder, 'bin'), join(folder, 'woken')]
afterAll(() => rmSync(folder, { recursive: true }))

const install = (name: string, script: string): void =>
  writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
const setUnits = (socket: string, service: string): void =>
  install('systemctl', `echo ${socket}; echo ${service}`)

beforeEach(() => {
  for (const path of [bin, woken]) rmSync(path, { recursive: true, force: true })
  mkdirSync(bin)
  for (const name of ['docker', 'curl']) install(name, `: >${woken}`)
  install('dockerd', 'echo "Docker version 20.10.24, build 5d6db84"')
  setUnits('active', 'inactive')
})

describe.each(SHELLS)('a look at a stopped engine whose socket listens, in %s', (_, shell) => {
  const setup = buildSshOptions({}, {} as never, () => '', { interactive: false, env: {} })
  const env = { ...setup.env, PATH: `${bin}:/usr/bin:/bin` }
  /** Each command brings its own PATH, so that it cannot find this machine's client, whatever the shell's setup does. */
  async function observe(
    ...commands: readonly (readonly string[] | (() => void))[]
  ): Promise<readonly Exit[]> {
    const link = localLink(shell, { ...setup, env })
    const session = createRemoteSession(link, () => link.close())
    const exits: Exit[] = []
    for (const argv of commands)
      if (typeof argv === 'function') argv()
      else exits.push(...(await session.probe([{ argv, env: { PATH: env.PATH } }], { timeoutMs: 20_000 })))
    await session.close()
    return exits
  }

  it('sends no request, and finds the engine stopped', async () => {
    const [version, ...others] = await observe(
      engineFact.probe(undefined).argv as readonly string[],
      ['sh', '-c', 'true && docker ps'],
      ['curl', '--unix-socket', join(folder, 'run/docker.sock'), 'http://localhost/_ping'],
    )
    expect(existsSync(woken)).toBe(false)
    expect(version && engineFact.parse(version, { wanted: '20.10' })).toEqual({
      version: '20.10.24',
      running: false,
      asWanted: true,
    })
    expect(others.map(({ code }) => code)).toEqual([1, 7])
  })

  it('leads a compiled client to a socket that does not exist, but only while the engine is stopped', async () => {
    copyFileSync('/usr/bin/printenv', join(bin, 'docker'))
    const ask = ['sh', '-c', 'echo "$1" | xargs docker', 'sh', 'DOCKER_HOST']
    const exits = await observe(
      ask,
      () => setUnits('active', 'active'),
      ask,
      () => setUnits('active', 'failed'),
      ask,
    )
    const hidden = 'unix:///run/docker-is-stopped.sock\n'
    expect(exits.map(({ stdout }) => stdout)).toEqual([hidden, '\n', hidden])
  })
})
