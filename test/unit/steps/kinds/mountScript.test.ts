import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { MOUNT_SCRIPT } from '../../../../src/steps/kinds/mount.ts'
import { runWithStubs } from '../stubs.ts'

const folder = mkdtempSync(join(tmpdir(), 'mount-'))
afterAll(() => rmSync(folder, { recursive: true }))

const OTHER_LINES = '# a comment about /mnt/data\n/dev/sda1 / ext4 defaults 0 1\n'
const fstabWith = (options: string): string => `${OTHER_LINES}nas:/x /mnt/data nfs ${options} 0 0\n`

/** Like the kernel, `mount` refuses `lookupcache` in a remount. */
const stubs = {
  mkdir: ':',
  mount: 'echo "mount $4"; case $4 in remount*lookupcache* | *typo*) exit 32 ;; esac',
  umount: 'echo umount',
  systemctl: `echo "reload, $(grep -c ^nas ${folder}/fstab) in fstab"`,
}

/** Runs the script on a host whose fstab has the options `rw,soft`. */
function runScript(isMounted: boolean, ...words: readonly string[]) {
  writeFileSync(join(folder, 'fstab'), fstabWith('rw,soft'))
  writeFileSync(join(folder, 'mounts'), isMounted ? 'nas:/x /mnt/data nfs4 rw,soft 0 0\n' : '')
  const script = MOUNT_SCRIPT.replaceAll('/etc/', `${folder}/`)
    .replaceAll('/proc/self/mounts', join(folder, 'mounts'))
    .replaceAll('/run/systemd/system', folder)
  const exec = { argv: ['sh', '-c', script, 'mount', '/mnt/data', ...words] }
  const { code, stdout, stderr } = runWithStubs([{ exec, timeoutSeconds: 9 }], stubs)
  return {
    code,
    calls: stdout.split('\n').slice(0, -1),
    stderr,
    fstab: readFileSync(join(folder, 'fstab'), 'utf8'),
  }
}

it('makes systemd forget the old line before it mounts, and read the new one afterwards', () => {
  expect(runScript(false, 'nas:/x', 'nfs', 'rw')).toMatchObject({
    code: 0,
    calls: ['reload, 0 in fstab', 'mount rw', 'reload, 1 in fstab'],
    fstab: fstabWith('rw'),
  })
})

it('keeps the old line when the mount fails', () => {
  expect(runScript(false, 'nas:/x', 'nfs', 'typo')).toMatchObject({ code: 32, fstab: fstabWith('rw,soft') })
})

it('changes generic options by a remount', () => {
  expect(runScript(true, 'nas:/x', 'nfs', 'ro,soft')).toMatchObject({
    code: 0,
    calls: ['mount remount,ro,soft', 'reload, 1 in fstab'],
    fstab: fstabWith('ro,soft'),
  })
})

it.each(['rw,soft,lookupcache=positive', 'rw'])('fails when a remount cannot apply %s', options => {
  const { code, calls, stderr, fstab } = runScript(true, 'nas:/x', 'nfs', options)
  expect([code, fstab]).toEqual([1, fstabWith('rw,soft')])
  expect(stderr).toContain("run 'umount /mnt/data', and resume")
  expect(calls).not.toContain('umount')
})

it('refuses to mount over another source', () => {
  const { code, stderr, fstab } = runScript(true, 'other:/x', 'nfs', 'rw')
  expect([code, fstab]).toEqual([1, fstabWith('rw,soft')])
  expect(stderr).toContain('unmount it first')
})

it('unmounts and removes only its own line', () => {
  expect(runScript(true, '', '', '')).toMatchObject({
    code: 0,
    calls: ['umount', 'reload, 0 in fstab'],
    fstab: OTHER_LINES,
  })
})
