import { expect, it, onTestFinished } from 'vitest'
import { embedScript } from '../../../src/embed/script.ts'
import { bench } from '../procedures/sh.ts'

// Engine 20.10 behaves so in test/lab/drainedReplica.lab.test.ts. A container's file has its state.
const ENGINE = `cd $BENCH/containers; verb=$1; for name; do :; done
case $verb in
  ps) ls ;;
  inspect) for name in $(grep -lx failed *); do echo "/$name always attaching to network failed"; done ;;
  stop) echo stopped >$name ;;
  start)
    if ! grep -qx failed $name; then grep -q address $name || echo swarm address >$name
    elif grep -q address *; then echo local address >$name
    else echo stopped >$name; exit 1; fi ;;
esac`

it("gives each container the swarm's address after failed attachments", async () => {
  const sh = bench({ docker: ENGINE, sleep: '' })
  onTestFinished(() => sh.done())
  await sh.run('mkdir $1/containers; for name in a b c; do echo failed >$1/containers/$name; done', [sh.dir])
  expect(await sh.run(embedScript('products/docker/reattach.sh'), [])).toMatchObject({ code: 0, stderr: '' })
  expect((await sh.run('cat $1/containers/*', [sh.dir])).stdout).toBe('swarm address\n'.repeat(3))
})
