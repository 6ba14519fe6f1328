import { expect, it } from 'vitest'
import { readPlaybook } from '../../../src/playbook/read.ts'

const read = (line: string) =>
  readPlaybook(
    `runbook: 1\nname: site\nhosts: { m1: { address: 198.51.100.11 } }\ndocker: { version: '19.03' }\nsupport:\n  ${line}\n`,
    'x.yml',
    () => 'missing',
  )

it.each([
  ['MSR 2.9: 2027-03-24', 'dtr', '2.9'],
  ['msr 2.10: "2027-03-24"', 'dtr', '2.10'],
  ["'Mke 3.8.x': 2027-03-24", 'ucp', '3.8'],
  ['"UCP  3.2": \'2027-03-24\'', 'ucp', '3.2'],
  ['MCR 25: 2027-03-24', 'docker', '25'],
  ['docker 19.03: 2027-03-24', 'docker', '19.03'],
])('reads %s', (text, product, line) => {
  expect(read(text).topology?.support).toEqual([{ product, line, ends: '2027-03-24' }])
})

it.each([
  ['MRS 2.9: 2027-03-24', "'MRS 2.9' is not a product's release series", "did you mean 'MSR'?"],
  ['constructor 2.9: 2027-03-24', "is not a product's release series", 'products: UCP, MKE'],
  ['"2.9": 2027-03-24', "'2.9' is not a product's release series", "as in 'MSR 2.9'"],
  ['MSR 2.9.18: 2027-03-24', "is not a product's release series", "as in 'MSR 2.9'"],
  ['MSR 2.9: 2027-02-30', '2027-02-30 is not a valid date', '2027-03-24'],
  ['MSR 2.9: 24.3.2027', "an invalid format: '24.3.2027'", '2027-03-24'],
  ['MSR 2.9: 2027-13-01', 'an invalid format', '2027-03-24'],
])('says of %s what is wrong, once', (text, message, help) => {
  const { diagnostics, topology } = read(text)
  const errors = diagnostics.filter(one => one.severity === 'error')
  expect(errors).toMatchObject([{ code: 'RB0125', line: 6 }])
  expect(errors[0]?.message).toContain(message)
  expect(errors[0]?.help).toContain(help)
  expect(topology).toBeUndefined()
})
