import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { makeBundle } from '../../../../src/workflow/bundle/make.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

it("keeps another playbook's packages in the index for as long as their files exist", async () => {
  const folder = createTempFolder()
  const bundleEngine = async (version: string): Promise<readonly string[]> => {
    mkdirSync(join(folder, `engine-${version}`), { recursive: true })
    writeFileSync(join(folder, `engine-${version}/docker.deb`), version)
    const { packages } = await makeBundle(folder, [], { docker: { version } } as Topology, { err: () => {} })
    return packages.map(({ engine }) => engine)
  }
  await bundleEngine('19.03')
  expect(await bundleEngine('26.1')).toEqual(['26.1', '19.03'])
  rmSync(join(folder, 'engine-19.03'), { recursive: true })
  expect(await bundleEngine('26.1')).toEqual(['26.1'])
})
