import { expect, it } from 'vitest'
import { replaceServiceScript } from '../../../../src/products/balancer/scripts.ts'
import { testBench } from '../../procedures/testBench.ts'

const host = () => testBench({ systemctl: 'echo "$*"' })

it('has the balancer of before make way for good once the new one runs', async () => {
  const one = host()
  const result = await one.run(replaceServiceScript, ['haproxy', 'echo', 'new one'])
  expect(result).toMatchObject({ code: 0, stdout: 'stop haproxy\nnew one\ndisable haproxy\n' })
})

it('puts it back where the new one does not start: clients are served all the same', async () => {
  const one = host()
  const result = await one.run(replaceServiceScript, ['haproxy', 'false'])
  expect(result).toEqual({
    code: 1,
    stdout: 'stop haproxy\nstart haproxy\n',
    stderr: 'runbook: the switch failed, so haproxy was started again\n',
  })
})
