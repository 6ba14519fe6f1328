import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseHaproxyState } from '../../../../src/products/balancer/haproxy.ts'
import { renderHaproxyConfig } from '../../../../src/products/balancer/haproxyConfig.ts'
import { haproxyActivate } from '../../../../src/products/balancer/activation.ts'
import type { Pool } from '../../../../src/products/balancer/pool.ts'
import { haproxySetStateScript, haproxyStateScript } from '../../../../src/products/balancer/scripts.ts'
import { bench } from '../../procedures/sh.ts'
import { whyMissing } from '../../../support/programs.ts'

/** Why these tests cannot run here; undefined if they can. */
export const whyNoHaproxy = whyMissing('haproxy', 'socat')

/** Stands in for systemd. Like the real unit, `reload` only sends a signal. */
const systemctl = `case $1 in
  is-active) [ -e $BENCH/pid ] ;;
  restart) haproxy -W -D -p $BENCH/pid -f $BENCH/haproxy.cfg >>$BENCH/log 2>&1 ;;
  reload*) kill -USR2 $(cat $BENCH/pid) ;;
  stop) kill $(cat $BENCH/pid); rm $BENCH/pid; while echo | socat - UNIX-CONNECT:$BENCH/runbook.sock; do sleep 0.02; done ;;
esac`

/** The installed HAProxy in a folder of its own, driven by the scripts that hosts get. @param programs more stand-ins */
export function realHaproxy(programs: { readonly [name: string]: string } = {}) {
  const host = bench({ systemctl, ...programs })
  const localize = (text: string) => text.replaceAll(/\/(var\/lib|etc)\/haproxy/g, host.dir)
  const run = (script: string, ...words: string[]) => host.run(localize(script), words)
  return {
    dir: host.dir,
    run,
    activate(pools: readonly Pool[], more = '') {
      const text = localize(renderHaproxyConfig('test', pools, more).text).replaceAll(
        /^ {4}(user|group|log) .*\n/gm,
        '',
      )
      writeFileSync(join(host.dir, 'haproxy.cfg.runbook'), text)
      return run(haproxyActivate)
    },
    set: (state: string, server: string) => run(haproxySetStateScript, state, server),
    restart: () => run('systemctl stop; systemctl restart'),
    read: async () => parseHaproxyState((await run(haproxyStateScript)).stdout),
    log: () => readFileSync(join(host.dir, 'log'), 'utf8'),
    async remove() {
      if (existsSync(join(host.dir, 'pid'))) await run('systemctl stop')
      host.done()
    },
  }
}
