import { parseKeyValueLines, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { Check, Command, HostName } from '../../plan/step.ts'
import type { CertificateSpec, UcpSpec } from '../../playbook/topology.ts'
import { isObjectMissing } from '../dockerMessages.ts'
import { REQUIRE_OPENSSL } from './scripts.ts'

/** Prints the digests of UCP's certificate files, and whether the controller on port $1 serves that certificate. */
export const READ_CERTIFICATE_SCRIPT = `${REQUIRE_OPENSSL}
folder=$(LC_ALL=C docker volume inspect --format '{{.Mountpoint}}' ucp-controller-server-certs) || exit
cd "$folder" || exit
for name in ca.pem cert.pem; do if [ -f "$name" ]; then echo "$name=$(sha256sum < "$name" | cut -d ' ' -f 1)"; fi; done
if [ -s key.pem ]; then echo key.pem=yes; fi
mine=$(openssl x509 -noout -fingerprint -sha256 < cert.pem 2>/dev/null) || mine=
there=$(openssl s_client -connect "127.0.0.1:$1" </dev/null 2>/dev/null | openssl x509 -noout -fingerprint -sha256 2>/dev/null) || there=
if [ -z "$there" ]; then echo served=none; elif [ "$there" = "$mine" ]; then echo served=yes; else echo served=no; fi
echo end=1`

/** Copies each of UCP's certificate files to `.before-$1.NAME`, unless that copy exists. Deletes all earlier backups. */
export const BACKUP_CERTIFICATE_SCRIPT = `set -u; umask 077
folder=$(docker volume inspect --format '{{.Mountpoint}}' ucp-controller-server-certs) || exit
cd "$folder" || exit
for old in .before-*; do case $old in ".before-$1."*|'.before-*') ;; *) rm -f "$old" ;; esac; done
for name in ca.pem cert.pem key.pem; do
  [ -f "$name" ] || continue
  [ -e ".before-$1.$name" ] || { cp -p "$name" ".new.$name" && mv -f ".new.$name" ".before-$1.$name"; } || exit
done`

/** Restores UCP's certificate files from their backup copies, `.before-$1.NAME`. */
export const RESTORE_CERTIFICATE_SCRIPT = `set -u; umask 077
folder=$(docker volume inspect --format '{{.Mountpoint}}' ucp-controller-server-certs) || exit
cd "$folder" || exit
for name in ca.pem cert.pem key.pem; do
  [ -f ".before-$1.$name" ] || { echo "cannot roll back: the certificate files from before $1 are no longer on this host" >&2; exit 1; }
  cp -p ".before-$1.$name" ".new.$name" && mv -f ".new.$name" "$name" || exit
done`

export const customCertificateFact: Fact<{
  readonly ca: string | null
  readonly cert: string | null
  readonly key: boolean
  /** True if the controller serves this certificate; 'none' if the controller does not respond. */
  readonly served: boolean | 'none'
}> = {
  name: 'ucp.owncertificate',
  about:
    "UCP's certificate files on a manager, args {port}: null without their volume, else {ca, cert} as sha256 or null, {key} and {served}: whether the controller serves this certificate ('none': nothing answers).",
  scope: 'cluster',
  probe: args => ({
    argv: ['sh', '-c', READ_CERTIFICATE_SCRIPT, 'runbook-ucp-owncertificate', requireStringArg(args, 'port')],
  }),
  parse(exit) {
    if (exit.code !== 3 && isObjectMissing('noVolume', exit)) return null
    const fields = parseKeyValueLines(exit.stdout)
    if (exit.code !== 0 || fields.get('end') !== '1') return undefined
    const served = fields.get('served') ?? 'none'
    return {
      ca: fields.get('ca.pem') ?? null,
      cert: fields.get('cert.pem') ?? null,
      key: fields.get('key.pem') === 'yes',
      served: served === 'none' ? served : served === 'yes',
    }
  },
}

export function customCertificateQuery({ controllerPort }: UcpSpec, host: HostName) {
  return factQuery(customCertificateFact, host, { port: controllerPort })
}

export function buildCertificateServedCheck(
  ucp: UcpSpec,
  { ca, cert }: CertificateSpec,
  host: HostName,
): Check {
  return {
    ...customCertificateQuery(ucp, host),
    is: { ca: ca.sha256, cert: cert.sha256, key: true, served: true },
  }
}

export const buildBackupCertificateCommand = (backupTag: string): Command => ({
  argv: ['sh', '-c', BACKUP_CERTIFICATE_SCRIPT, 'runbook-ucp-certificate-keep', backupTag],
})

export const buildRestoreCertificateCommand = (backupTag: string): Command => ({
  argv: ['sh', '-c', RESTORE_CERTIFICATE_SCRIPT, 'runbook-ucp-certificate-back', backupTag],
})

/** Restarts the UCP controller so that it loads its new certificate. The controller is down for a few seconds. */
export const restartControllerCommand: Command = {
  argv: ['docker', 'restart', '--time', '10', 'ucp-controller'],
}
