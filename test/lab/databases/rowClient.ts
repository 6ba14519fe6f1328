import { quote } from '../../../src/plan/quote.ts'
import type { LabHost } from '../harness.ts'
import type { Database } from './databases.ts'

/** Writes a row a second, and tries one member after another. A try that fails may still have written its row. */
const WRITE_ROWS = `n=0
while sleep 1; do
  for address in "$@"; do
    n=$((n + 1))
    if /root/sql "$address" "insert into numbers values ($n)" 2>/dev/null; then echo $n >>/root/acknowledged; continue 2; fi
  done
  echo $n >>/root/failed
done`

/** An application on a host of its own, which writes numbered rows and notes those that were acknowledged. */
export class RowClient {
  readonly #host: LabHost

  constructor(host: LabHost) {
    this.#host = host
  }

  async install({ clientPackage, sql }: Database, password: string): Promise<void> {
    await this.#host.must(
      `DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends ${clientPackage}`,
    )
    const script = `#!/bin/sh\nPASSWORD=${quote(password)}\n${sql}\n`
    await this.#host.must(
      'cat >/root/sql && chmod 700 /root/sql && touch /root/acknowledged /root/failed',
      script,
    )
  }

  async start(addresses: readonly string[]): Promise<void> {
    const create = quote('create table if not exists numbers (n bigint primary key)')
    await this.#host.must(addresses.map(address => `/root/sql ${address} ${create}`).join(' || '))
    await this.#host.must(
      `cat >/root/rows && systemd-run --unit rows sh /root/rows ${addresses.join(' ')}`,
      WRITE_ROWS,
    )
  }

  /** Runs `action` while the client writes nothing. */
  async pauseDuring(action: () => Promise<void>): Promise<void> {
    await this.#host.must('systemctl kill --signal STOP --kill-who main rows')
    await action().finally(() => this.#host.must('systemctl kill --signal CONT --kill-who main rows'))
  }

  ask(address: string, query: string): Promise<string> {
    return this.#host.must(`/root/sql ${address} ${quote(query)}`)
  }

  async listAcknowledged(): Promise<readonly string[]> {
    return (await this.#host.must('cat /root/acknowledged')).split('\n').filter(Boolean)
  }

  async countFailed(): Promise<number> {
    return Number(await this.#host.must('wc -l </root/failed'))
  }

  /** Gives up the rows after the first `count`, up to now. */
  async forgetAfter(count: number): Promise<void> {
    await this.#host.must(`sed -i '${count + 1},$d' /root/acknowledged`)
  }

  async listMissing(address: string, rows: readonly string[]): Promise<readonly string[]> {
    const stored = new Set((await this.ask(address, 'select n from numbers')).split('\n'))
    return rows.filter(row => !stored.has(row))
  }
}
