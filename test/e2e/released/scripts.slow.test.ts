import { expect, it, onTestFinished, vi } from 'vitest'
import * as processIo from '../../../src/cli/processIo.ts'
import { start } from '../../../src/cli/start.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { shipped } from '../../support/shipped.ts'
import { serveSimulatedClusterOverSsh } from '../../support/simulatedCluster.ts'
import { missing } from '../../unit/adapters/imageCopy/real.ts'
import { type Program, runScript } from './runScript.ts'
import { getPromisedCode, readScripts, type Script } from './scriptFile.ts'
import { unpackReleases } from './versions.ts'

const { versions, scripts } = readScripts()
const releases = new Map(unpackReleases())
const { createProcessIo } = processIo

it('every released version has a column in scripts.txt', () => {
  expect(versions.toSorted()).toEqual([...releases.keys()].toSorted())
})

const needsRegistries = ({ lines }: Script): boolean =>
  lines.some(({ text }) => text.startsWith('! registries'))

it.each(scripts.filter(script => missing === undefined || !needsRegistries(script)))(
  'a script of a released version gets its exit codes: $name',
  async script => {
    const spy = vi.spyOn(processIo, 'createProcessIo')
    onTestFinished(() => spy.mockRestore())
    const today: Program = {
      nodeArgs: [shipped],
      start,
      overrideIo: overrides =>
        spy.mockImplementation((...args) => ({ ...createProcessIo(...args), ...overrides })),
      loadPlaybook: loadValidPlaybook,
      serveHosts: serveSimulatedClusterOverSsh,
    }
    const folders = versions.flatMap(version => releases.get(version) ?? [])
    for (const { line, code, output } of await runScript(script, today, folders)) {
      expect(line.codes, `scripts.txt:${line.number} was not recorded`).toHaveLength(versions.length)
      expect(code, `scripts.txt:${line.number}: ${line.text}\n${output.slice(-2000)}`).toBe(
        getPromisedCode(line),
      )
    }
  },
  180_000,
)
