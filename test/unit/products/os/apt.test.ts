import { expect, it } from 'vitest'
import { aptScript } from '../../../../src/os/apt.ts'
import { testBench } from '../../procedures/testBench.ts'

/** As apt 2.6 says it while another one fetches lists or packages; its option for dpkg's lock does not count there. */
const HELD = `E: Could not get lock /var/cache/apt/archives/lock. It is held by process 24576 (apt-get)
E: Unable to lock directory /var/cache/apt/archives/`

const fakeLockedApt = (times: number): string => `echo >>$BENCH/asked
if [ "$(wc -l <$BENCH/asked)" -le ${String(times)} ]; then echo '${HELD}' >&2; exit 100; fi
echo "$@"`

it('is waited for while another one holds its locks', async () => {
  const one = testBench({ 'apt-get': fakeLockedApt(2), sleep: 'echo >>$BENCH/slept' })
  const { code, stdout } = await one.run(aptScript, ['--quiet', 'install', 'a b'])
  expect([code, stdout]).toEqual([0, '-o DPkg::Lock::Timeout=120 --quiet install a b\n'])
})

it('is given up after two minutes, with its own words', async () => {
  const one = testBench({ 'apt-get': fakeLockedApt(99), sleep: '' })
  const { code, stderr } = await one.run(aptScript, ['update'])
  expect([code, stderr.match(/Could not get lock/g)?.length]).toEqual([100, 24])
})

it('fails at once for any other reason', async () => {
  const one = testBench({ 'apt-get': 'echo "E: Unable to locate package x" >&2; exit 100', sleep: 'exit 9' })
  expect(await one.run(aptScript, ['install', 'x'])).toEqual({
    code: 100,
    stdout: '',
    stderr: 'E: Unable to locate package x\n',
  })
})
