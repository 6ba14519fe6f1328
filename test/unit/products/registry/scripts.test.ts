import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { folderScript, installScript } from '../../../../src/products/registry/scripts.ts'
import { bench } from '../../procedures/sh.ts'

const sh = bench({
  'apt-get': 'echo "$*" >>"$BENCH/log"',
  systemctl: 'echo "$1" >>"$BENCH/log"',
  'dpkg-query': 'exit 1',
  'apt-cache': `echo ' docker-registry | 2.8.3+ds1-1 | http://a b/main amd64 Packages'
echo ' docker-registry | 2.8.2+ds1-1 | http://a b/main amd64 Packages'`,
})
afterAll(() => {
  sh.done()
})

it.each([
  ['2.8', '2.8.3+ds1-1'],
  ['2.8.2', '2.8.2+ds1-1'],
  ['2', '2.8.3+ds1-1'],
])(
  'installs for version %s the newest that fits, and does not let it start before',
  async (version, chosen) => {
    const log = join(sh.dir, 'log')
    writeFileSync(log, '')
    expect((await sh.run(installScript, [version])).code).toBe(0)
    const [first, install = '', last] = readFileSync(log, 'utf8').trim().split('\n')
    expect([first, last]).toEqual(['mask', 'unmask'])
    expect(install).toContain(` install docker-registry=${chosen} curl`)
  },
)

it.each(['2.80', '3'])('says what there is where version %s is not', async version => {
  const { code, stderr } = await sh.run(installScript, [version])
  expect(code).toBe(3)
  expect(stderr).toContain(`have no docker-registry ${version}, but: 2.8.2+ds1-1 2.8.3+ds1-1`)
})

const isRoot = process.getuid?.() === 0
if (!isRoot)
  process.stdout.write('who owns the images of a registry is not tried: only root can change that\n')

it.skipIf(!isRoot)(
  'gives an empty folder to the registry, and names the owner of images that are there',
  async () => {
    const folder = join(sh.dir, 'images')
    expect((await sh.run(`chmod 755 ${sh.dir}; ${folderScript}`, [folder, '5000'])).code).toBe(0)
    expect(statSync(folder).uid).toBe(5000)
    mkdirSync(join(folder, 'docker/registry/v2/repositories'), { recursive: true })
    const refused = await sh.run(folderScript, [folder, '5000'])
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/write 'uid: 0' under 'registry'/) as string,
    })
  },
)
