// The commands that add Docker's repository and choose its packages, with the real apt. It only simulates the installation.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { Op } from '../../../../src/plan/step.ts'
import { buildEnginePackageOps } from '../../../../src/products/docker/packages.ts'
import { buildAddPackageRepositoryOps } from '../../../../src/products/docker/source.ts'
import { whyMissing } from '../../../support/programs.ts'
import { testBench } from '../../procedures/testBench.ts'

const missing = whyMissing('apt-get', 'dpkg')
if (missing !== undefined) process.stdout.write(`the real apt is not tried: ${missing}\n`)

const describePackage = (name: string, version: string, more = ''): string =>
  `Package: ${name}\nVersion: ${version}\nArchitecture: all\nFilename: ${name}.deb\nSize: 1\n${more}\n`

const INDEX = [
  ...['28.1.1', '28.10.0', '28.5.2', '29.7.2'].flatMap(version => [
    describePackage('docker-ce', `5:${version}-1~debian.12~bookworm`, 'Depends: docker-ce-cli\n'),
    describePackage('docker-ce-cli', `5:${version}-1~debian.12~bookworm`),
  ]),
  describePackage('containerd.io', '2.1.5-1'),
  describePackage('docker.io', '20.10.24+dfsg1-1'),
  describePackage('docker.io', '26.1.5+dfsg1-9', 'Recommends: docker-cli\n'),
  describePackage('docker-cli', '26.1.5+dfsg1-9'),
].join('')

const SETTINGS_FOLDERS = ['sources.list.d', 'apt.conf.d', 'preferences.d'].map(name => `etc/apt/${name}`)
const OWN_SOURCE = 'etc/apt/sources.list.d/runbook-docker.list'

/** A host whose apt has all its files in a folder, beside a repository with the suite `stable` and two components. */
function openHost() {
  const bench = testBench()
  const at = (path: string): string => join(bench.dir, path)
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(at(path)), { recursive: true })
    writeFileSync(at(path), text)
  }
  for (const folder of ['var/lib/apt/lists', 'var/cache/apt/archives', ...SETTINGS_FOLDERS])
    mkdirSync(at(folder), { recursive: true })
  write('var/lib/dpkg/status', '')
  write(
    'apt.conf',
    `Dir "${bench.dir}"; APT::Architecture "amd64"; APT::Get::Simulate "true"; APT::Sandbox::User "root";`,
  )
  for (const component of ['main', 'test'])
    write(`repo/dists/stable/${component}/binary-amd64/Packages`, INDEX)
  const run = (...argv: string[]) => bench.run('exec env "$@"', [`APT_CONFIG=${at('apt.conf')}`, ...argv])
  /** Returns the result of the last command, or of the first that fails. */
  async function runOps(ops: readonly Op[]) {
    let result = { code: 0 as number | null, stdout: '', stderr: '' }
    for (const op of ops) {
      if ('write' in op) write(op.write, op.content as string)
      if (!('exec' in op)) continue
      result = await run(
        ...(op.exec.argv as string[]).map(word => (word.startsWith('/etc/apt/') ? at(word) : word)),
      )
      if (result.code !== 0) break
    }
    return result
  }
  const toEntry = (options: string, rest = 'stable main'): string =>
    `deb [${options}] file:${at('repo')} ${rest}`
  return {
    ...{ write, runOps, toEntry },
    addSource: (source: string) =>
      runOps(buildAddPackageRepositoryOps({ manager: 'apt', packages: [], source })),
    readOwnSource: () =>
      existsSync(at(OWN_SOURCE)) ? readFileSync(at(OWN_SOURCE), 'utf8').trim() : undefined,
    update: async () => (await run('apt-get', 'update')).code,
  }
}

/** Returns the packages that apt would install, or the error. */
async function install(version: string, packages: string[], purpose: 'install' | 'intermediate' = 'install') {
  const host = openHost()
  host.write('etc/apt/sources.list', `${host.toEntry('trusted=yes')}\n`)
  const ops = buildEnginePackageOps({}, { manager: 'apt', packages }, version, purpose)
  const { code, stdout, stderr } = await host.runOps([...ops.fetch, ...ops.install])
  const installed = [...stdout.matchAll(/^Inst (\S+) \((?:5:)?([\d.]+)/gm)].map(
    ([, name, at]) => `${name} ${at}`,
  )
  return code === 0 ? installed.sort().join(', ') : stderr.trim()
}

describe.skipIf(missing !== undefined)('the packages of the engine', () => {
  it.each([
    [
      '28',
      'docker-ce docker-ce-cli containerd.io',
      'containerd.io 2.1.5, docker-ce 28.10.0, docker-ce-cli 28.10.0',
    ],
    ['28.1', 'docker-ce', 'docker-ce 28.1.1, docker-ce-cli 28.1.1'],
    ['29', 'docker-ce', 'docker-ce 29.7.2, docker-ce-cli 29.7.2'],
    [
      '28.5',
      'docker-ce=5:28.5.2-1~debian.12~bookworm docker-ce-cli',
      'docker-ce 28.5.2, docker-ce-cli 28.5.2',
    ],
    ['20.10', 'docker.io', 'docker.io 20.10.24'],
    ['26.1', 'docker.io', 'docker-cli 26.1.5, docker.io 26.1.5'],
    ['26.1.5', 'docker.io=26.1.5+dfsg1-9', 'docker-cli 26.1.5, docker.io 26.1.5'],
    ['26', 'docker.io docker-ce-cli', 'docker-ce-cli 29.7.2, docker.io 26.1.5'],
  ])('version %s of %s is %s', async (version, packages, installed) => {
    expect(await install(version, packages.split(' '))).toBe(installed)
  })

  it.each([
    [
      '27',
      'docker-ce',
      /^nothing was installed: apt offers docker-ce 29\.7 28\.10 28\.5 28\.1, .* wants 27\./,
    ],
    ['25.0', 'docker.io', /^nothing was installed.* to '26\.1'/],
  ])('are not installed if version %s of %s is not offered', async (version, name, message) => {
    expect(await install(version, [name])).toMatch(message)
  })

  it('may go beyond the version of an intermediate upgrade', async () => {
    expect(await install('25.0', ['docker.io'], 'intermediate')).toBe('docker-cli 26.1.5, docker.io 26.1.5')
  })
})

describe.skipIf(missing !== undefined)('the source of the engine', () => {
  it('is added, also a second time', async () => {
    const host = openHost()
    const source = host.toEntry('trusted=yes')
    for (const _ of [1, 2]) expect(await host.addSource(source)).toMatchObject({ code: 0 })
    expect([host.readOwnSource(), await host.update()]).toEqual([source, 0])
  })

  it("is left out if the host has the repository, and an earlier run's entry goes", async () => {
    const host = openHost()
    const source = host.toEntry('trusted=yes signed-by=/ours.asc')
    host.write('etc/apt/sources.list.d/docker.list', `${host.toEntry('trusted=yes signed-by=/theirs.asc')}\n`)
    host.write(OWN_SOURCE, `${source}\n`)
    expect(await host.update()).not.toBe(0)
    expect(await host.addSource(source)).toMatchObject({ code: 0 })
    expect([host.readOwnSource(), await host.update()]).toEqual([undefined, 0])
  })

  it.each([
    ['trusted=yes signed-by=/ours.asc', 'stable test', 'would then read no source at all'],
    ['trusted=yes', '', 'would then read no source at all'],
    ['trusted=yes', 'unknown main', 'cannot fetch or verify it'],
  ])('[%s] %s is refused, and apt keeps working', async (options, rest, reason) => {
    const host = openHost()
    host.write('etc/apt/sources.list.d/docker.list', `${host.toEntry('trusted=yes signed-by=/theirs.asc')}\n`)
    const { code, stderr } = await host.addSource(host.toEntry(options, rest))
    expect([code, stderr]).toEqual([1, expect.stringContaining(reason)])
    expect([host.readOwnSource(), await host.update()]).toEqual([undefined, 0])
  })

  it("names the host's release", async () => {
    const host = openHost()
    const codename = /^VERSION_CODENAME="?(\w+)/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1]
    host.write(`repo/dists/${codename}/main/binary-amd64/Packages`, INDEX)
    await host.addSource(host.toEntry('trusted=yes', '$codename main'))
    expect(host.readOwnSource()).toBe(host.toEntry('trusted=yes', `${codename} main`))
  })
})
