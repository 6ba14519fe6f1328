import { describe, expect, it } from 'vitest'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { buildForceNewClusterStep } from '../../../../src/procedures/apply/swarm/forceNewCluster.ts'
import {
  REMOVE_DEAD_NODES_SCRIPT,
  FORCE_NEW_CLUSTER_SCRIPT,
  quorumRecoveryCommands,
} from '../../../../src/products/docker/forceNewCluster.ts'
import { lastWriteScript, wipeScript } from '../../../../src/products/dtr/scripts.ts'
import {
  REPAIR_AUTH_STORE_SCRIPT,
  retryableErrors,
  CLEAR_MANAGER_SCRIPT,
  etcdHealthFact,
  REBUILD_ETCD_SCRIPT,
  repairCommands,
} from '../../../../src/products/ucp/repair.ts'
import { pendingMarkersFact } from '../../../../src/steps/kinds/markerFacts.ts'
import { testBench } from '../testBench.ts'

/** The shell texts of recoveries, run by this machine's sh with a pretend docker that writes down what it is asked. */

/** @param answers lines of a shell `case` over docker's words, before the default that answers nothing and succeeds */
function host(answers: string, programs: { readonly [name: string]: string } = {}) {
  const one = testBench({
    docker: `echo "docker $*" >> $BENCH/calls\ncase "$*" in\n${answers}\nesac\nexit 0`,
    systemctl: 'echo "systemctl $*" >> $BENCH/calls',
    sleep: 'echo "sleep $*" >> $BENCH/calls',
    ...programs,
  })
  const sh = async (text: string): Promise<string> => (await one.run(text, [one.dir])).stdout
  return {
    ...one,
    sh,
    /** Runs a script that keeps markers, and keeps them in the bench, also when root runs the tests. */
    runWithMarkers: (script: string, words: readonly string[]) =>
      one.run(`HOME=${one.dir}\n${script.replaceAll('/var/lib/runbook', '/nonexistent')}`, words),
    calls: async (pattern: RegExp = /./): Promise<readonly string[]> =>
      (await sh('cat $1/calls')).split('\n').filter(line => line !== '' && pattern.test(line)),
  }
}

describe('founding the swarm anew', () => {
  const answers = `
  "node ls") [ -e $BENCH/leader ] || exit 1 ;;
  "swarm init"*) touch $BENCH/leader; echo "docker swarm join --token SWMTKN-1-canary" ;;
  "info --format"*SnapshotInterval*) echo 5000 ;;
  "network create"*) [ ! -e $BENCH/full ] || exit 1 ;;`
  const refound = (one: ReturnType<typeof host>) =>
    one.runWithMarkers(FORCE_NEW_CLUSTER_SCRIPT, ['198.51.100.13', 'run-1'])

  it('waits for a leader, then founds once, forces a snapshot and puts the interval back; no token is shown', async () => {
    const one = host(answers)
    const { code, stdout, stderr } = await refound(one)
    expect({ code, output: stdout + stderr }).toEqual({ code: 0, output: '' })
    expect(await one.calls(/sleep 5/)).toHaveLength(3)
    expect(await one.calls(/swarm|network/)).toEqual([
      'docker swarm init --force-new-cluster --advertise-addr 198.51.100.13:2377',
      'docker swarm update --snapshot-interval 1',
      'docker network rm runbook-temporary',
      'docker network create --driver overlay runbook-temporary',
      'docker network rm runbook-temporary',
      'docker swarm update --snapshot-interval 5000',
    ])
  })

  it.each([
    ['once', 1, 0],
    ['for longer than its longest pause of 30 s', 55, 0],
    ['for more than two minutes', 121, 1],
  ])(
    'repeats a command that the engine refuses %s while it restarts its swarm node',
    async (_, refusals, code) => {
      const one = host(`  "swarm update"*" 1") [ "$(grep -c 'interval 1$' $BENCH/calls)" -gt ${refusals} ] ||
      { echo 'This node is not a swarm manager.' >&2; exit 1; } ;;${answers}`)
      const stderr = code === 0 ? '' : 'This node is not a swarm manager.\n'
      expect(await refound(one)).toMatchObject({ code, stderr })
      expect(await one.calls(/snapshot-interval/)).toHaveLength(code === 0 ? refusals + 2 : refusals)
    },
  )

  it.each([
    ['refuses or ignores connections', 'a:7 b:28', 0],
    ['but one refuses connections', 'a:7 b:52', 3],
    ['cannot be asked', 'a:127 b:127', 3],
    ['is unknown', '', 3],
  ])('waits for an election only if one can be held: every other manager %s', async (_, peers, sleeps) => {
    // The port of a pretend manager is the code with which curl ends there.
    const one = host(`  *RemoteManagers*) echo ${peers} ;;${answers}`, {
      curl: 'for url do :; done; exit ${url##*:}',
    })
    expect((await refound(one)).code).toBe(0)
    expect(await one.calls(/sleep 5/)).toHaveLength(sleeps)
    expect(await one.calls(/swarm init/)).toHaveLength(1)
  })

  it('founds nothing where there is a leader', async () => {
    const one = host(answers)
    await one.sh('touch $1/leader')
    expect((await refound(one)).code).toBe(0)
    expect(await one.calls(/swarm init/)).toEqual([])
    expect((await one.calls(/snapshot-interval/)).at(-1)).toBe('docker swarm update --snapshot-interval 5000')
  })

  it('puts the interval back and fails where no network could be made', async () => {
    const one = host(answers)
    await one.sh('touch $1/leader $1/full')
    expect((await refound(one)).code).toBe(1)
    expect((await one.calls(/snapshot-interval/)).at(-1)).toBe('docker swarm update --snapshot-interval 5000')
  })

  it.each([
    ['20.10', 'This node is not a swarm manager.'],
    ['26.1', 'Error response from daemon: no VNI provided'],
  ])(
    'asks for a restart, and still takes the snapshot, if a leader on %s makes no overlay networks',
    async (_, refusal) => {
      const one = host(`  "network create"*) echo '${refusal}' >&2; exit 1 ;;${answers}`)
      const { code, stderr } = await refound(one)
      expect([code, stderr]).toEqual([1, expect.stringContaining('systemctl restart docker')])
      const updates = await one.calls(/snapshot-interval|systemctl/)
      expect(updates.map(call => call.split(' ').at(-1))).toEqual(['1', '1', '5000'])
    },
  )

  it.each([
    ['restarts an engine that makes no overlay networks under UCP', { ucp: {} }, 0],
    ["leaves that restart to a plain swarm's operator", {}, 1],
  ])('%s', async (_, cluster, code) => {
    const one = host(`  "network create"*) grep -q 'restart docker' $BENCH/calls ||
      { echo 'This node is not a swarm manager.' >&2; exit 1; } ;;${answers}`)
    const topology = { hosts: {}, ...cluster } as Topology
    const [op] = buildForceNewClusterStep({ topology, host: 'm3' }).run
    const args = op && 'exec' in op ? op.exec.argv.slice(4) : []
    const words = args.map(arg => (typeof arg === 'string' ? arg : 'run-1'))
    expect((await one.runWithMarkers(FORCE_NEW_CLUSTER_SCRIPT, words)).code).toBe(code)
    expect(await one.calls(/systemctl restart/)).toHaveLength(1 - code)
  })

  it('unlocks the engine that it restarts, also if the client waits in vain for a leader', async () => {
    const one = host(`  "network create"*) [ -e $BENCH/key ] || { echo 'no VNI provided' >&2; exit 1; } ;;
  "swarm unlock-key"*) echo SWMKEY-1-canary ;;
  "swarm unlock") cat >$BENCH/key; echo 'context deadline exceeded' >&2; exit 1 ;;
  *LocalNodeState*) [ -e $BENCH/key ] && echo active || echo locked ;;${answers}`)
    const ended = await one.runWithMarkers(FORCE_NEW_CLUSTER_SCRIPT, ['198.51.100.13', 'run-1', 'yes'])
    expect(ended).toMatchObject({ code: 0, stderr: '' })
    expect(await one.sh('cat $1/key')).toBe('SWMKEY-1-canary\n')
    expect(await one.calls(/canary/)).toEqual([])
  })

  it('has not reached its goal if it fails between the election and the snapshot, and reaches it when repeated', async () => {
    const one = host(`
  "swarm update"*) [ ! -e $BENCH/busy ] || exit 1 ;;${answers}`)
    const { goal } = buildForceNewClusterStep({ topology: { hosts: {} } as Topology, host: 'm3' })
    // The swarm has a leader and its old snapshot interval all along, so only a marker can keep the goal from holding.
    const isSnapshotPending = async (): Promise<boolean> => {
      const check = goal.find(({ fact, is }) => fact === pendingMarkersFact.name && is === null)
      if (!check) return false
      const [, , script = '', , ...words] = pendingMarkersFact.probe(check.args).argv.map(String)
      const { code, ...output } = await one.runWithMarkers(script, words)
      return pendingMarkersFact.parse({ code: code ?? 1, ...output }, check.args) !== null
    }

    await one.sh('touch $1/busy')
    expect((await refound(one)).code).toBe(1)
    expect(await one.calls(/swarm init|network create/)).toHaveLength(1)
    expect(await isSnapshotPending()).toBe(true)

    await one.sh('rm $1/busy')
    expect((await refound(one)).code).toBe(0)
    expect(await one.calls(/swarm init|network create/)).toHaveLength(2)
    expect(await isSnapshotPending()).toBe(false)
  })

  it('removes what is not ready under that very name', async () => {
    const one = host(`
  "node ls"*) printf '%s\\n' 'a1 m1 Down' 'a2 m1 Ready' 'a3 m11 Down' 'a4 m1 Unknown' ;;`)
    expect((await one.run(REMOVE_DEAD_NODES_SCRIPT, ['m1'])).code).toBe(0)
    expect(await one.calls(/node rm/)).toEqual(['docker node rm --force a1', 'docker node rm --force a4'])
  })
})

describe("UCP's databases alone", () => {
  // `self` is a word of `node inspect` and `node ps` only: the real engine says "No such node: self".
  const etcd = `
  "node update"*" self") exit 1 ;;
  "info --format"*NodeID*) echo n1 ;;
  "volume inspect"*) echo $BENCH/kv ;;
  "run "*) [ -e $BENCH/tried ] || { touch $BENCH/tried; [ ! -e $BENCH/oci ] || { echo "docker: Error response from daemon: OCI runtime create failed"; exit 125; }; } ;;
  "logs "*) [ -e $BENCH/never ] || echo "etcdserver: ready to serve client requests" ;;`

  it('etcd: paused, stopped, its extra arguments away, alone until ready; then started and let go on', async () => {
    const one = host(etcd)
    await one.sh('mkdir -p $1/kv/datav3; echo x > $1/kv/datav3/extra.args')
    expect((await one.run(REBUILD_ETCD_SCRIPT, ['docker/ucp-etcd:3.2.6', retryableErrors.etcd])).code).toBe(0)
    const calls = (await one.calls(/label|ucp-kv|etcd/)).map(line => line.slice(7))
    expect(calls).toEqual([
      'node update --label-add com.docker.ucp.agent-pause=true n1',
      'rm --force runbook-etcd',
      'stop -t 2 ucp-kv',
      'volume inspect --format {{.Mountpoint}} ucp-kv',
      'run --detach --name runbook-etcd --entrypoint /bin/etcd --volume ucp-kv:/data --volume ucp-kv-certs:/etc/docker/ssl docker/ucp-etcd:3.2.6 --data-dir /data/datav3 --force-new-cluster',
      'logs runbook-etcd',
      'stop runbook-etcd',
      'rm --force runbook-etcd',
      'start ucp-kv',
      'node update --label-rm com.docker.ucp.agent-pause n1',
    ])
    expect(await one.sh('ls $1/kv $1/kv/datav3')).toContain('extra.args.before-recovery')
  })

  it('etcd: what is known to happen is answered by one restart of the engine', async () => {
    const one = host(etcd)
    await one.sh('mkdir -p $1/kv; touch $1/oci')
    const { code, stdout } = await one.run(REBUILD_ETCD_SCRIPT, [
      'docker/ucp-etcd:3.2.6',
      retryableErrors.etcd,
    ])
    expect({ code, stdout }).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('known Docker error') as string,
    })
    expect(await one.calls(/systemctl|docker run/)).toHaveLength(3)
  })

  it('etcd: lets ucp-kv and its agent go on also when it never gets ready', async () => {
    const one = host(etcd)
    await one.sh('mkdir -p $1/kv; touch $1/never')
    const soon = REBUILD_ETCD_SCRIPT.replace('-lt 180', '-lt 3')
    const { code, stderr } = await one.run(soon, ['docker/ucp-etcd:3.2.6', retryableErrors.etcd])
    expect({ code, stderr }).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('not ready after three minutes') as string,
    })
    expect((await one.calls()).slice(-2)).toEqual([
      'docker start ucp-kv',
      'docker node update --label-rm com.docker.ucp.agent-pause n1',
    ])
  })

  it.each([
    [0, false, 0],
    [7, true, 1],
  ])(
    'etcd: the members are asked for their health only under a leader (%d)',
    async (leader, healthy, count) => {
      const one = host(`
  *"endpoint status"*) echo '"Leader" : ${leader}' ;;
  *cluster-health) echo 'cluster is healthy' ;;`)
      const [, , script = ''] = etcdHealthFact.probe(undefined).argv.map(String)
      const { code, ...output } = await one.run(script, [])
      expect(etcdHealthFact.parse({ code: code ?? 1, ...output }, undefined)).toEqual({ healthy })
      expect(await one.calls(/cluster-health/)).toHaveLength(count)
    },
  )

  it.each(['', 'ETCDCTL_ENDPOINTS=x ETCDCTL_CACERT=x ETCDCTL_CERT=x ETCDCTL_KEY=x ETCDCTL_DIAL_TIMEOUT=9s'])(
    'etcd: its health is read in a container with the variables "%s"',
    async variables => {
      // Like etcdctl 3.4, it refuses a flag that repeats a variable.
      const etcdctl = `for word; do case $word in
  --endpoint) echo 'Error: unknown flag: --endpoint'; exit 1 ;;
  --*) ! printenv "ETCDCTL_$(echo "\${word#--}" | tr a-z- A-Z_)" || { echo 'conflicting environment variable'; exit 1; } ;;
esac; done
case "$* $ETCDCTL_KEY" in *health*/key.pem | */key.pem*health*) echo 'https://127.0.0.1:2379 is healthy: committed' ;; esac`
      const exec = `exec*) shift; export A=1 ${variables}; while [ "$1" = --env ]; do export "$2"; shift 2; done; shift; exec "$@" ;;`
      const [, , script = ''] = etcdHealthFact.probe(undefined).argv.map(String)
      const { code, ...output } = await host(exec, { etcdctl }).run(script, [])
      expect(etcdHealthFact.parse({ code: code ?? 1, ...output }, undefined)).toEqual({ healthy: true })
    },
  )

  it('auth store: restarted and asked again for what is known to happen, given up for anything else', async () => {
    const words = ['docker/ucp-auth:3.2.6', '198.51.100.13', '1', retryableErrors.authStore]
    const one = host(`
  *reconfigure-db*) [ -e $BENCH/again ] || { touch $BENCH/again; echo 'level=fatal msg="unable to connect to database cluster: read: connection reset by peer"'; exit 1; } ;;`)
    expect((await one.run(REPAIR_AUTH_STORE_SCRIPT, words)).code).toBe(0)
    expect(await one.calls(/reconfigure-db|restart/)).toEqual([
      'docker container run --rm --volume ucp-auth-store-certs:/tls docker/ucp-auth:3.2.6 --db-addr=198.51.100.13:12383 --debug reconfigure-db --num-replicas 1 --emergency-repair',
      'docker restart ucp-auth-store',
      expect.stringContaining('reconfigure-db'),
    ])
    const other = host(`
  *reconfigure-db*) echo 'level=fatal msg="something else"'; exit 1 ;;`)
    const { code, stderr } = await other.run(REPAIR_AUTH_STORE_SCRIPT, words)
    expect({ code, stderr }).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('something else') as string,
    })
    expect(await other.calls(/restart/)).toEqual([])
  })
})

describe('clearing an old manager', () => {
  const answers = `
  "info --format"*) cat $BENCH/state ;;
  "node ls") [ -e $BENCH/leader ] || exit 1 ;;
  "swarm leave --force") echo inactive > $BENCH/state ;;`

  it('leaves the swarm that only it believes in, then sweeps', async () => {
    const one = host(answers)
    await one.sh('echo active > $1/state')
    expect((await one.run(CLEAR_MANAGER_SCRIPT, [])).code).toBe(0)
    const calls = await one.calls(/leave|ps --all|volume ls/)
    expect(calls[0]).toBe('docker swarm leave --force')
    expect(calls).toHaveLength(3)
  })

  it('waits until a leader that lost its majority just now is believed in no more, and clears then', async () => {
    const one = host(`
  "info --format"*) cat $BENCH/state ;;
  "node ls") echo x >> $BENCH/looks; [ $(grep -c x $BENCH/looks) -lt 4 ] || exit 1 ;;
  "swarm leave"*) echo inactive > $BENCH/state ;;`)
    await one.sh('echo active > $1/state')
    expect((await one.run(CLEAR_MANAGER_SCRIPT, [])).code).toBe(0)
    expect(await one.calls(/sleep/)).toHaveLength(3)
    expect(await one.calls(/leave/)).toEqual(['docker swarm leave --force'])
  })

  it('touches nothing on a host whose swarm has a leader, and does not leave where there is nothing to leave', async () => {
    const leads = host(answers)
    await leads.sh('echo active > $1/state; touch $1/leader')
    expect(await leads.run(CLEAR_MANAGER_SCRIPT, [])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('its swarm state is kept') as string,
    })
    expect(await leads.calls(/leave| rm /)).toEqual([])
    expect(await leads.calls(/sleep/)).toHaveLength(12)
    const outside = host(answers)
    await outside.sh('echo inactive > $1/state')
    expect((await outside.run(CLEAR_MANAGER_SCRIPT, [])).code).toBe(0)
    expect(await outside.calls(/leave/)).toEqual([])
  })
})

describe("a replica's data", () => {
  const ID = '0123456789ab'

  it('tells the second of its newest table, none without a volume, and fails where it cannot look', async () => {
    const one = host(`
  "volume ls"*) [ ! -e $BENCH/data ] || echo dtr-rethink-${ID} ;;
  "volume inspect"*) echo $BENCH/data ;;`)
    expect((await one.run(lastWriteScript, [ID])).stdout).toBe('none=1\nend=1\n')
    await one.sh('mkdir $1/data; touch -d @1700000000 $1/data/a; touch -d @1700000060 $1/data/b')
    // A member that was away for long writes these as soon as it is started.
    await one.sh('mkdir $1/data/tmp; touch $1/data/log_file $1/data/metadata $1/data/tmp/x')
    expect((await one.run(lastWriteScript, [ID])).stdout).toBe('written=1700000060\nend=1\n')
  })

  it('is not called missing if its files cannot be listed', async () => {
    const answers = `"volume ls"*) echo dtr-rethink-${ID} ;; "volume inspect"*) echo $BENCH ;;`
    const one = host(answers, { find: 'exit 1' })
    expect(await one.run(lastWriteScript, [ID])).toMatchObject({ code: 1, stdout: '' })
  })

  it('is wiped by its very id', async () => {
    const one = host(`
  "ps "*) printf '%s\\n' dtr-nginx-${ID} dtr-nginx-ffffffffffff dtr-phase2 ;;
  "volume ls"*) printf '%s\\n' dtr-rethink-${ID} dtr-rethink-ffffffffffff ;;`)
    expect((await one.run(wipeScript, [ID])).code).toBe(0)
    expect(await one.calls(/ rm /)).toEqual([
      `docker rm --force dtr-nginx-${ID}`,
      `docker volume rm --force dtr-rethink-${ID}`,
    ])
  })
})

it('names every command with its source and versions', () => {
  for (const one of [...quorumRecoveryCommands, ...repairCommands]) {
    expect(one.source).toMatch(/^(docker\/docs |dockerpac\/dr, )/)
    expect(one.versions).not.toBe('')
  }
})
