import { execFileSync } from 'node:child_process'

const ISSUE = `set -e
: >index
[ -f own-ca.key ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout own-ca.key -subj /CN=ca -days 9000 -out registry-ca.pem
printf '[ca]\\ndefault_ca=c\\n[c]\\ndatabase=index\\nnew_certs_dir=.\\nrand_serial=yes\\ndefault_md=sha256\\npolicy=p\\ncopy_extensions=copy\\n[p]\\ncommonName=supplied\\n' >ca.cnf
openssl req -new -key registry-key.pem -subj "/CN=$1" -addext "subjectAltName=DNS:$1" -out request
openssl ca -batch -notext -config ca.cnf -cert registry-ca.pem -keyfile own-ca.key -in request -startdate 20200101000000Z -enddate "$2" -out registry-cert.pem`

/** Issues a certificate for the registry's key in a folder, always by the same authority. */
export function issueCertificateUntil(folder: string, name: string, endMs: number): void {
  const end = new Date(endMs).toISOString().replaceAll(/[-:T]|\.\d+/g, '')
  execFileSync('sh', ['-c', ISSUE, 'sh', name, end], { cwd: folder, stdio: 'pipe' })
}
