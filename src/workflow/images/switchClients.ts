import { productsForMigration } from '../../catalog/migrate/products.ts'
import { memberEndpoints } from '../../catalog/migrate/registries.ts'
import type { MigrationPlaybooks } from '../migrationPlaybooks.ts'
import { planAndRun, type RunArgs } from '../planAndRun.ts'
import { checkCustomCertificates } from '../reach/certificates.ts'
import { confirmPlan } from '../terminal/consent.ts'
import { exits, Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'

/** Arguments for `migrate --cutover` and `migrate --back`. */
export interface SwitchClientsArgs extends RunArgs {
  /** Path of the open-source registry's playbook, as the user typed it. */
  readonly to: string
  readonly way: 'cutover' | 'back'
  readonly except: readonly string[]
  readonly yes: boolean
}

/**
 * Switches clients from DTR to the open-source registry, or back. If the run stops before the switch, it is rolled back
 * so that pushes work again.
 */
export async function switchClients(
  both: MigrationPlaybooks,
  args: SwitchClientsArgs,
  io: Io,
): Promise<number> {
  const { old, young, spec } = both
  const { way, to, except } = args
  if (way === 'cutover') requireCertificateForDtrName(both, to)
  const { code } = await planAndRun(
    {
      playbook: old,
      of: productsForMigration({ way, young, spec, also: [], except }),
      by: { verb: 'migrate', way, to, ...(except.length > 0 && { except: except.join(',') }) },
      undoStopped: true,
      agree: report => (args.yes ? undefined : confirmPlan(report, io)),
    },
    { ...args, onFailure: 'rollback' },
    io,
  )
  if (code !== exits.ok || args.dryRun) return code
  const members = Object.entries(memberEndpoints(young, spec)).map(([name, at]) => `      ${name}: ${at}`)
  const print = args.output === 'json' ? io.err : io.out
  print(
    way === 'cutover'
      ? `write this into ${old.file}, or apply refuses to lead the clients back (RB1061):\n  loadBalancer:\n    dtr:\n      servedBy:\n${members.map(line => `  ${line}`).join('\n')}\n`
      : `take 'loadBalancer.dtr.servedBy' out of ${old.file}, if it is there\n`,
  )
  return code
}

/** Checks that the new registry's certificate covers DTR's host name, which clients keep using after the cutover. */
function requireCertificateForDtrName({ old, young, spec }: MigrationPlaybooks, to: string): void {
  const url = old.topology.dtr?.externalUrl ?? ''
  const name = new URL(url).host
  if (spec.certificates === undefined)
    throw new Quit(
      'refused',
      `the clients of ${name} speak TLS, and the open registry has no certificate`,
      `give it 'certificates' in ${to} for ${name}, and apply that`,
    )
  const { loadBalancer: _, ...alone } = young
  const errors = checkCustomCertificates(
    { ...alone, registry: { ...spec, externalUrl: url } },
    old.folder,
  ).filter(({ severity, path }) => severity === 'error' && path[0] === 'registry')
  if (errors.length === 0) return
  throw new Quit(
    'refused',
    `the clients of ${name} would not trust the open registry\n${errors.map(({ code, message }) => `  ${code}: ${message}`).join('\n')}`,
    `have a certificate issued for both names, write it into ${to}, and apply that`,
  )
}
