import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { describe, expect, it } from 'vitest'
import { makeUpSecret } from '../../../../src/adapters/secrets/madeUp.ts'
import { exit } from '../../../../src/os/exit.ts'
import { RESTORE_SWARM } from '../../../../src/products/backupSets/scripts.ts'
import { FORCE_NEW_CLUSTER_SCRIPT } from '../../../../src/products/docker/forceNewCluster.ts'
import { nodeKeyFact, READ_NODE_KEY_SCRIPT } from '../../../../src/products/docker/nodeKey.ts'
import { simulateReadNodeKeyScript } from '../../../../src/simulated/docker/nodeKey.ts'
import type { SimulatedSwarm } from '../../../../src/simulated/state/docker.ts'
import { testBench } from '../../procedures/testBench.ts'

// Both were made by Docker 20.10.24, for a swarm that was thrown away.
const UNLOCK_KEY = 'SWMKEY-1-dL7CwK/cwWWWSZEGZFMOxxvhCp+tnSy5lUOoDqKfwKM'
const KEY_FILE = `-----BEGIN ENCRYPTED PRIVATE KEY-----
kek-version: 0
raft-dek: CAESMOUPz3nd8kDEyAKWDZTUcXfmCc+kCOpn5DyzaWq+tBBwVWm4BSEv7fCucbYmgcTlTBoYNFZeqVCD2v3Ddf0yes8gel5S69QVHlkB

MIHeMEkGCSqGSIb3DQEFDTA8MBsGCSqGSIb3DQEFDDAOBAgi8N/X8oCS6AICCAAw
HQYJYIZIAWUDBAEqBBBmDaVzaKVdQ/SwT8CO4bitBIGQAygEP5tdlDYiW6rxF/Ua
Oo751h1YKuDI0eHwAjCp8/L5FxbsUkuQ7EnuLYRPYHKUZj6ti8a3JmncbbzmF/WE
+ljl8gx3NEclqxRFdCGhsFQpWqe+Aqd2rrRfu5nKAFL1J/iDZKZUxLb5db51w+Vn
/FLlD5Ipq+tfQyZ1yX1MpNB8YZZ5jt5u3+r81hFc1kOp
-----END ENCRYPTED PRIVATE KEY-----
`

const parse = (stdout: string): string | undefined => nodeKeyFact.parse(exit(0, stdout), undefined)?.line
const decrypt = (file: string): string =>
  Buffer.from(parse(`${UNLOCK_KEY}\n${file}`)?.split(' ')[1] ?? '', 'base64').toString()

describe("a manager's key file under autolock", () => {
  it('is decrypted with its Raft key, and loses the version that would keep Docker from encrypting it again', () => {
    expect(decrypt(KEY_FILE)).toMatch(/^-----BEGIN PRIVATE KEY-----\nraft-dek: Ei[\w+/]{44}==\n\nMIGHAgEA/)
  })

  it('keeps a rotation of its Raft key that is under way', () => {
    const rotating = KEY_FILE.replace(
      /raft-dek: (.*)\n/,
      '$&raft-dek-needs-rotation: true\nraft-dek-pending: $1\n',
    )
    expect(decrypt(rotating)).toMatch(
      /\nraft-dek: (Ei.*)\nraft-dek-needs-rotation: true\nraft-dek-pending: \1\n\n/,
    )
  })

  it.each([
    ['a wrong unlock key', `SWMKEY-1-${'A'.repeat(43)}\n${KEY_FILE}`],
    ['a damaged Raft key', `${UNLOCK_KEY}\n${KEY_FILE.replace('CAESMOUP', 'CAESMOUQ')}`],
    ['a backup without autolock', ''],
  ])('gives no line for %s', (_, stdout) => {
    expect(parse(stdout)).toBe('')
  })

  it("of a simulated swarm opens with a sandbox's made-up secret, but with no other wrong key", () => {
    const swarm = { unlockKey: UNLOCK_KEY } as SimulatedSwarm
    const opens = (key: string) => parse(simulateReadNodeKeyScript(swarm, `${key}\n`).stdout) !== ''
    expect([UNLOCK_KEY, makeUpSecret('/nowhere', 'env:KEY'), 'other'].map(opens)).toEqual([true, true, false])
  })
})

describe('--force-new-cluster under autolock', () => {
  function createManager() {
    const host = testBench({
      docker: `case "$*" in
*DockerRootDir*) echo $BENCH/root ;;
*LocalNodeState*) echo inactive ;;
"node ls") [ -e $BENCH/init ] || exit 1 ;;
"swarm init"*) echo "$*" $(ls $BENCH/root/swarm) >$BENCH/init ;;
esac`,
      systemctl: 'true',
      sleep: 'true',
    })
    const path = `${host.dir}/root/swarm/certificates/swarm-node.key`
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, KEY_FILE)
    writeFileSync(`${host.dir}/root/swarm/docker-state.json`, '{}')
    const script = `HOME=${host.dir}\n${FORCE_NEW_CLUSTER_SCRIPT.replaceAll('/var/lib/runbook', '/nonexistent')}`
    const recover = (line = '') => host.run(script, ['198.51.100.13', 'run-1'], `${line}\n`)
    return { ...host, path, recover, readInit: () => readFileSync(`${host.dir}/init`, 'utf8') }
  }

  it('recovers a quorum with the decrypted file, and keeps autolock on', async () => {
    const manager = createManager()
    const { stdout } = await manager.run(READ_NODE_KEY_SCRIPT, [], `${UNLOCK_KEY}\n`)
    expect(await manager.recover(parse(stdout))).toMatchObject({ code: 0, stdout: '', stderr: '' })
    expect(readFileSync(manager.path, 'utf8')).toBe(decrypt(KEY_FILE))
    expect(statSync(manager.path).mode & 0o777).toBe(0o600)
    expect(manager.readInit()).toContain('--force-new-cluster --autolock ')
  })

  it.each([
    ['keeps autolock on after an attempt that only decrypted the file', decrypt(KEY_FILE), true],
    ['turns no autolock on', decrypt(KEY_FILE).replace('raft-dek', 'kek-version: 0\n$&'), false],
  ])('%s', async (_, file, hasFlag) => {
    const manager = createManager()
    writeFileSync(manager.path, file)
    expect((await manager.recover()).code).toBe(0)
    expect(manager.readInit().includes('--autolock')).toBe(hasFlag)
  })

  it.each([
    ['the unlock key does not open', ''],
    ['Docker has just rewritten', `${createHash('sha256').digest('hex')} b2xk`],
  ])('leaves the manager as it is if %s the file', async (message, line) => {
    const manager = createManager()
    const { code, stderr } = await manager.recover(line)
    expect([code, stderr]).toEqual([1, expect.stringContaining(message)])
    expect(readFileSync(manager.path, 'utf8')).toBe(KEY_FILE)
    expect(manager.readInit).toThrow('ENOENT')
  })

  it('founds nothing, which would turn autolock off, if the file cannot be read', async () => {
    const manager = createManager()
    await manager.run('rm "$1" && mkdir "$1"', [manager.path])
    const { code, stderr } = await manager.recover()
    expect([code, stderr]).toEqual([1, expect.stringContaining('cannot be read')])
    expect(manager.readInit).toThrow('ENOENT')
  })

  it("restores a backup with the backup's unlock key, on an engine that has not started that swarm", async () => {
    const manager = createManager()
    const { dir } = manager
    writeFileSync(`${dir}/unlock-key`, `${UNLOCK_KEY}\n`)
    await manager.run('tar -C "$1/root" -cf "$1/swarm.tar" swarm && rm -r "$1/root/swarm"', [dir])
    const { stdout } = await manager.run(READ_NODE_KEY_SCRIPT, [dir])
    const restored = await manager.run(RESTORE_SWARM, [dir, '198.51.100.13'], `${parse(stdout) ?? ''}\n`)
    expect(restored).toMatchObject({ code: 0, stderr: '' })
    expect(readFileSync(manager.path, 'utf8')).toBe(decrypt(KEY_FILE))
    expect(manager.readInit()).toBe(
      'swarm init --force-new-cluster --autolock --advertise-addr 198.51.100.13 certificates\n',
    )
  })
})
