import { expect, it } from 'vitest'
import { storeKeyFact, storeKeyScript } from '../../../../src/products/dtr/storeKey.ts'
import { testBench } from '../../procedures/testBench.ts'

const ask = async (key: string, accesskey: string) => {
  const answer = `{"storage": {"s3": {"bucket": "b", "accesskey": "${accesskey}", "secretkey": "x"}}}`
  const one = testBench({ curl: `cat >/dev/null; printf '%s' '${answer}'` })
  const result = await one.run(storeKeyScript, ['443'], `${key}\nuser = "admin:pw"\n`)
  expect(result.stdout).not.toMatch(/AKIA|"/)
  return storeKeyFact.parse({ ...result, code: result.code ?? undefined }, undefined)
}

it('tells whether the registry has this access key, and prints neither', async () => {
  expect(await ask('AKIAOLD', 'AKIAOLD')).toEqual({ key: 'same' })
  expect(await ask('AKIANEW', 'AKIAOLD')).toEqual({ key: 'other' })
})

it('says nothing where the registry hides it, or where JSON may write it in another way', async () => {
  expect(await ask('AKIANEW', '')).toEqual({ key: 'none' })
  expect(await ask('AKIANEW', '********')).toEqual({ key: 'none' })
  expect(await ask('a&b', 'a\\u0026b')).toEqual({ key: 'none' })
})

it('takes a registry that does not answer for no answer', () => {
  expect(storeKeyFact.parse({ code: 7, stdout: '', stderr: '' }, undefined)).toBeNull()
  expect(storeKeyFact.parse({ code: 22, stdout: '', stderr: 'curl: (22)' }, undefined)).toBeUndefined()
})
