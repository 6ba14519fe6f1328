import { expect, it } from 'vitest'
import { mountFact, buildMountOptionsCheck, mountScript } from '../../../../src/products/dtr/mount.ts'
import { testBench } from '../../procedures/testBench.ts'

const ID = '0123456789ab'
const ask = async (docker: string) => {
  const one = testBench({ docker })
  const result = await one.run(mountScript, [ID])
  return mountFact.parse({ ...result, code: result.code ?? undefined }, undefined)
}
const volume = (name: string) =>
  `case "$*" in "volume ls"*) echo dtr-ca-${ID}; echo ${name} ;; *device*" ${name}") echo :/images ;; *" ${name}") echo addr=10.0.0.9,rw,nfsvers=4 ;; *) exit 1 ;; esac`

it.each([`dtr-registry-nfs-${ID}`, `dtr-nfs-registry-${ID}`])('reads the options of %s', async name => {
  expect(await ask(volume(name))).toEqual({ options: ['nfsvers=4', 'rw'], url: 'nfs://10.0.0.9/images' })
})

it('tells no such volume from an engine that does not answer', async () => {
  expect(await ask(`echo dtr-registry-${ID}`)).toBeNull()
  expect(await ask('exit 1')).toBeUndefined()
})

it('takes options in any order for the same, and asks nothing where the playbook names none', () => {
  const replica = { host: 'd1', id: ID, httpPort: 80, httpsPort: 443 }
  const nfs = { kind: 'nfs', url: 'nfs://10.0.0.9/images' } as const
  expect(buildMountOptionsCheck({ ...nfs, options: 'rw, nfsvers=4' }, replica)?.is).toEqual({
    options: ['nfsvers=4', 'rw'],
  })
  expect(buildMountOptionsCheck(nfs, replica)).toBeUndefined()
})
