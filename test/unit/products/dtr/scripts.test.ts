import { describe, expect, it } from 'vitest'
import { parseHostContainers } from '../../../../src/products/dtr/containers.ts'
import { replicaFact } from '../../../../src/products/dtr/facts.ts'
import { listReplicasScript, guardedRunScript, startScript } from '../../../../src/products/dtr/scripts.ts'
import { testBench } from '../../procedures/testBench.ts'

const ID = '0123456789ab'
/** Containers and volumes are files; the bootstrapper is a program that does what the test says. */
const docker = `
case "$1 $2" in
  "ps "*) ls $BENCH/containers 2>/dev/null | while read -r n; do case "$*" in *Label*) echo "$n|2.7.6|Up 3 minutes" ;; *) echo "$n" ;; esac; done ;;
  "volume ls") ls $BENCH/volumes 2>/dev/null ;;
  "volume rm") shift 3; for v; do rm "$BENCH/volumes/$v"; done ;;
  "rm "*) shift; [ "$1" = --force ] && shift; for c; do rm "$BENCH/containers/$c"; done ;;
  "run "*) shift; [ "$1" = --cidfile ] && { echo first >$2; shift 2; }; touch $BENCH/containers/dtr-phase2; exec /bin/sleep 5 >/dev/null 2>&1 ;;
  "inspect "*) cat $BENCH/helper 2>/dev/null || exit 1 ;;
  "wait "*) [ -e $BENCH/containers/$2 ] || exit 1; sh $BENCH/phase2 $BENCH ;;
  "port "*) [ $# = 2 ] && echo '8080/tcp -> 0.0.0.0:80' && echo '8443/tcp -> 0.0.0.0:8443' ;;
  "start "*) echo "$@" >> $BENCH/started ;;
esac; exit 0`
const bootstrapper = 'echo ran >> $BENCH/ran; exit $(cat $BENCH/exit 2>/dev/null || echo 0)'

function host(id: string) {
  const one = testBench({
    docker,
    bootstrapper,
    curl: 'echo "$*" | grep -qf $BENCH/healthy',
    sleep: '[ $1 = 5 ] || exec /bin/sleep $1',
  })
  const sh = (script: string) => one.run(script, [one.dir])
  // The mark lies under /run on a host; here under the test's own folder.
  const script = guardedRunScript.replaceAll('/run/runbook-dtr-', `${one.dir}/mark-`)
  return { ...one, sh, script, go: () => one.run(script, [id, 'bootstrapper']) }
}

describe('the wrapper of install and join', () => {
  it('leaves no mark behind when the bootstrapper ends well', async () => {
    const one = host(ID)
    expect((await one.go()).code).toBe(0)
    expect((await one.sh('cat $1/ran; ls $1/mark-0* 2>&1')).stdout).toMatch(/^ran\n.*No such file/s)
  })

  it('refuses parts of the id that no run of ours explains, and touches nothing', async () => {
    const one = host(ID)
    await one.sh(
      `mkdir $1/containers $1/volumes; touch $1/containers/dtr-nginx-${ID} $1/volumes/dtr-rethink-${ID}`,
    )
    const { code, stderr } = await one.go()
    expect(code).toBe(3)
    expect(stderr).toContain(`dtr-rethink-${ID}`)
    expect((await one.sh('ls $1/containers $1/volumes $1/ran 2>&1')).stdout).toContain(`dtr-nginx-${ID}`)
    expect((await one.sh('cat $1/ran')).code).not.toBe(0)
  })

  it('clears what a failed run of ours left, of this very id only, then runs again', async () => {
    const one = host(ID)
    await one.sh('echo 1 > $1/exit')
    expect((await one.go()).code).toBe(1)
    await one.sh(
      `mkdir $1/containers $1/volumes; touch $1/containers/dtr-nginx-${ID} $1/volumes/dtr-rethink-${ID} $1/volumes/dtr-rethink-ffffffffffff $1/containers/dtr-phase2; echo false > $1/helper; rm $1/exit`,
    )
    const again = await one.go()
    expect(again.code).toBe(0)
    expect(again.stdout).toContain('removing the leftovers of replica')
    expect((await one.sh('ls $1/containers $1/volumes; cat $1/ran')).stdout).toBe(
      `${one.dir}/containers:\n\n${one.dir}/volumes:\ndtr-rethink-ffffffffffff\nran\nran\n`,
    )
  })

  it('starts and keeps the replica of a failed installer if that replica is healthy', async () => {
    const one = host(ID)
    await one.sh(
      `mkdir $1/containers $1/volumes; touch $1/mark-${ID} $1/containers/dtr-nginx-${ID} $1/volumes/dtr-rethink-${ID}; echo :8443/_ping > $1/healthy`,
    )
    expect((await one.go()).code).toBe(0)
    expect((await one.sh('ls $1/volumes; cat $1/started $1/ran')).stdout).toBe(
      `dtr-rethink-${ID}\nstart dtr-rethinkdb-${ID} dtr-nginx-${ID}\n`,
    )
  })

  it('clears the helper of a run that has ended, also where the host has forgotten whose it was', async () => {
    const one = host(ID)
    await one.sh('mkdir $1/containers; touch $1/containers/dtr-phase2; echo false > $1/helper')
    expect((await one.go()).code).toBe(0)
    expect((await one.sh('ls $1/containers; cat $1/ran')).stdout).toBe('ran\n')
  })

  it('ends both phases when it is ended itself', async () => {
    const one = host(ID)
    await one.sh('mkdir $1/containers; touch $1/containers/first')
    const begun = `until [ -e ${one.dir}/containers/dtr-phase2 ]; do sleep 0.1; done`
    const script = `sh -c "$0" x ${ID} docker run --rm IMAGE join & ${begun}; kill -TERM $!; wait $!`
    const { code, stderr } = await one.run(`set -- "$1"; ${script.replace('"$0"', '"$1"')}`, [one.script])
    expect([code, stderr]).toEqual([143, expect.stringContaining('was stopped early') as string])
    expect((await one.sh('ls $1/containers; ls $1/mark-0*')).stdout).toBe(`${one.dir}/mark-${ID}\n`)
  })

  describe('when the first phase dies and the second goes on', () => {
    const makeReplica = `touch $1/containers/dtr-nginx-${ID}`
    const firstPhase = ['sh', '-c', 'touch $0/containers/dtr-phase2; exit 1']

    it.each([
      ['takes the second’s success and removes its container', `${makeReplica}; echo 0`, '', 0, false],
      ['fails if the second fails', `${makeReplica}; echo 1`, '', 1, true],
      ['fails if the second was never started, for which Docker also tells 0', 'echo 0', '', 1, true],
      ['leaves alone a second phase that ran before', `${makeReplica}; echo 0`, 'true', 1, true],
    ])('%s', async (_, secondPhase, ranBefore, code, isHelperLeft) => {
      const one = host(ID)
      await one.sh(`mkdir $1/containers; echo '${secondPhase}' >$1/phase2; echo ${ranBefore} >$1/helper`)
      expect((await one.run(one.script, [ID, ...firstPhase, one.dir])).code).toBe(code)
      expect((await one.sh('ls $1/containers')).stdout.includes('dtr-phase2')).toBe(isHelperLeft)
    })
  })

  it('does not trust a mark older than a day', async () => {
    const one = host(ID)
    await one.sh(
      `mkdir $1/volumes; touch $1/volumes/dtr-rethink-${ID}; touch -d '25 hours ago' $1/mark-${ID}`,
    )
    expect((await one.go()).code).toBe(3)
    expect((await one.sh('ls $1/volumes')).stdout).toBe(`dtr-rethink-${ID}\n`)
  })

  it('keeps the exit code and the mark of a failed run', async () => {
    const one = host(ID)
    await one.sh('echo 17 > $1/exit')
    expect((await one.go()).code).toBe(17)
    expect((await one.sh('ls $1/mark-*')).code).toBe(0)
  })
})

describe('the listing of a host', () => {
  it('is read whole', async () => {
    const one = host(ID)
    await one.sh(
      `mkdir $1/containers $1/volumes; for n in api garant jobrunner nginx notary-server notary-signer registry rethinkdb scanningstore; do touch $1/containers/dtr-$n-${ID}; done; touch $1/volumes/dtr-ca-${ID}`,
    )
    const { stdout } = await one.run(listReplicasScript, [])
    expect(parseHostContainers(stdout)).toEqual({
      replicas: { [ID]: { version: '2.7.6', running: true, containers: 9, up: 9, volumes: 1 } },
      helper: 'none',
    })
  })

  it.each(['ps', 'volume'])('cannot be told where docker %s fails', async verb => {
    const one = testBench({ docker: `[ "$1" != ${verb} ] || { echo 'no answer' >&2; exit 1; }` })
    const { code, ...result } = await one.run(listReplicasScript, [])
    expect(replicaFact.parse({ code: code ?? undefined, ...result }, undefined)).toBeUndefined()
  })

  it('starts a stopped replica, its database first', async () => {
    const one = host(ID)
    await one.sh(`mkdir $1/containers; for n in nginx rethinkdb; do touch $1/containers/dtr-$n-${ID}; done`)
    expect((await one.run(startScript, [ID])).code).toBe(0)
    expect((await one.sh('cat $1/started')).stdout).toBe(
      `start dtr-rethinkdb-${ID}\nstart dtr-nginx-${ID} dtr-rethinkdb-${ID}\n`,
    )
    expect((await one.run(startScript, ['ffffffffffff'])).code).toBe(3)
  })

  it.each([
    ['none runs', ''],
    ['the database runs', `dtr-rethinkdb-${ID}`],
  ])("gives each container the swarm's address after failed attachments, if %s", async (_, running) => {
    // Engine 20.10 behaves so in test/lab/drainedReplica.lab.test.ts. A container's file has its state.
    const engine = `cd $BENCH/containers; verb=$1; for name; do :; done
case $verb in
  ps) ls ;;
  inspect) grep -qx failed $name && echo 'false attaching to network failed' || echo ;;
  stop) echo stopped >$name ;;
  start) shift; for name; do
    if ! grep -qx failed $name; then grep -q address $name || echo swarm address >$name
    elif grep -q address *; then echo local address >$name
    else echo stopped >$name; exit 1; fi
  done ;;
esac`
    const one = testBench({ docker: engine, sleep: '' })
    const names = ['api', 'nginx', 'rethinkdb'].map(name => `dtr-${name}-${ID}`).join(' ')
    const prepare = `mkdir $1/containers; cd $1/containers; for name in ${names}; do echo failed >$name; done
for name in ${running}; do echo swarm address >$name; done`
    await one.run(prepare, [one.dir])
    expect((await one.run(startScript, [ID])).code).toBe(0)
    expect((await one.run('cat $1/containers/*', [one.dir])).stdout).toBe('swarm address\n'.repeat(3))
  })
})
