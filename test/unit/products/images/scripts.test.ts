import { existsSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { releaseImagesFact } from '../../../../src/products/images/facts.ts'
import { listScript, pullScript } from '../../../../src/products/images/scripts.ts'
import type { Bench } from '../../procedures/sh.ts'
import { testBench } from '../../procedures/testBench.ts'

/** An engine whose images are lines of a file; `pull` knows those of `offered`, and the bootstrapper lists three. */
const DOCKER = `
case "$1 $2" in
  'image inspect')
    echo look >>$BENCH/looks
    shift 2; [ "$1" != --format ] || shift 2
    code=0
    for name; do
      if grep -qxF "$name" $BENCH/there; then echo there; else echo "Error: No such image: $name" >&2; code=1; fi
    done
    exit $code ;;
esac
case $1 in
  pull) grep -qxF "$2" $BENCH/offered || { echo "manifest for $2 not found" >&2; exit 1; }
    echo "$2" >>$BENCH/pulled; echo "$2" >>$BENCH/there ;;
  tag) echo "$3" >>$BENCH/there ;;
  run) echo 'time="now" level=info msg="a line of its log"'; printf 'docker/ucp:1\\ndocker/ucp-agent:1\\r\\ndocker/ucp-etcd:1\\n' ;;
esac`

describe('images on a host', () => {
  const all = ['docker/ucp:1', 'docker/ucp-agent:1', 'docker/ucp-etcd:1']
  const prepared = async (
    there: readonly string[],
    offered: readonly string[],
    docker = DOCKER,
  ): Promise<Bench> => {
    const made = testBench({ docker })
    await made.run(`cd ${made.dir}; printf '%s\\n' "$1" >there; printf '%s\\n' "$2" >offered; : >pulled`, [
      there.join('\n'),
      offered.join('\n'),
    ])
    return made
  }
  // Lists of root's would go to /var/lib/runbook.
  const home = (made: Bench, script: string): string =>
    `HOME=${made.dir}; export HOME; ${script.replaceAll('/var/lib/runbook', `${made.dir}/none`)}`
  const pulled = (made: Bench): readonly string[] =>
    readFileSync(`${made.dir}/pulled`, 'utf8').split('\n').filter(Boolean).sort()
  const ask = async (made: Bench) => {
    const { code, ...result } = await made.run(home(made, listScript), ['docker/ucp:1'])
    return releaseImagesFact.parse({ code: code ?? undefined, ...result }, { image: 'docker/ucp:1' })
  }
  const list = ['docker', 'run', '--rm', 'docker/ucp:1', 'images']

  it('pulls what the bootstrapper lists and is missing, and then says that all is there', async () => {
    const made = await prepared(['docker/ucp-etcd:1'], all)
    expect(await ask(made)).toBeNull()
    const done = await made.run(home(made, pullScript), ['docker/ucp:1', '', ...list])
    expect(done).toMatchObject({ code: 0, stderr: '' })
    expect(pulled(made)).toEqual(['docker/ucp-agent:1', 'docker/ucp:1'])
    expect(await ask(made)).toEqual({ complete: true, missing: [] })
    await made.run(`cd ${made.dir}; grep -v agent there >now; mv now there`, [])
    expect(await ask(made)).toEqual({ complete: false, missing: ['docker/ucp-agent:1'] })
  })

  it('pulls nothing where all are there, and looks for all of them at once', async () => {
    const made = await prepared(all, [])
    const done = await made.run(home(made, pullScript), ['docker/ucp:1', '', ...list])
    expect(done).toMatchObject({ code: 0, stdout: '', stderr: '' })
    // One for the bootstrapper itself.
    expect(readFileSync(`${made.dir}/looks`, 'utf8')).toBe('look\nlook\n')
    expect(await ask(made)).toEqual({ complete: true, missing: [] })
  })

  it('has no image wait behind one that takes long', async () => {
    const names = [0, 1, 2, 3, 4, 5].map(i => `docker/ucp-${i}:1`)
    // The first comes when all others are there.
    const slow = `if [ "$1 $2" = 'pull docker/ucp-0:1' ]; then
  for i in 0 1 2 3 4 5 6 7 8 9; do [ "$(grep -c ucp- $BENCH/there)" = 5 ] || sleep 0.3; done
  [ "$(grep -c ucp- $BENCH/there)" = 5 ] || exit 9
fi`
    const made = await prepared(['docker/ucp:1'], names, `${slow}${DOCKER}`)
    const done = await made.run(home(made, pullScript), ['docker/ucp:1', '', 'printf', '%s\\n', ...names])
    expect(done).toMatchObject({ code: 0, stderr: '' })
  })

  it('takes them from a registry of your own, under the names of the product; what that lacks comes from the vendor', async () => {
    const mirror = 'registry.example.com/ee'
    const made = await prepared([], [`${mirror}/ucp:1`, `${mirror}/ucp-agent:1`, 'docker/ucp-etcd:1'])
    const image = `${mirror}/ucp:1`
    const done = await made.run(home(made, pullScript), [image, mirror, ...list])
    expect(done.code).toBe(0)
    expect(pulled(made)).toEqual([
      'docker/ucp-etcd:1',
      `${mirror}/ucp-agent:1`,
      // It has been pulled to be run, and is there under the product's name too.
      `${mirror}/ucp:1`,
      `${mirror}/ucp:1`,
    ])
    expect(readFileSync(`${made.dir}/there`, 'utf8').split('\n')).toEqual(expect.arrayContaining(all))
  })

  it('fails when one cannot be had, names it, and keeps no list', async () => {
    const made = await prepared([], all.slice(0, 2))
    const done = await made.run(home(made, pullScript), ['docker/ucp:1', '', ...list])
    expect(done.code).toBe(1)
    expect(done.stderr).toBe('manifest for docker/ucp-etcd:1 not found\n')
    expect(await ask(made)).toBeNull()
    expect(existsSync(`${made.dir}/.runbook/images`)).toBe(false)
  })
})

describe('images.listed', () => {
  const args = { image: 'docker/ucp:1' }
  it('cannot tell when the engine does not answer', () => {
    const stderr =
      'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n'
    expect(releaseImagesFact.parse({ code: 123, stdout: 'listed=3\n', stderr }, args)).toBeUndefined()
    expect(
      releaseImagesFact.parse({ code: 0, stdout: 'listed=3\nthere\n', stderr: '' }, args),
    ).toBeUndefined()
    expect(releaseImagesFact.parse({ code: undefined, stdout: '', stderr: '' }, args)).toBeUndefined()
  })
})
