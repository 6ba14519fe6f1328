import { createPrivateKey, createPublicKey, type KeyObject, sign } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { CommandError } from '../adapters/terminal/exit.ts'
import { sha256Hex } from '../plan/canonical.ts'
import { pickDrillComplianceFields } from '../plan/drill.ts'
import { toUtf8 } from '../plan/encoding.ts'
import { pickDrillConditions } from './report/content.ts'
import type { DrillReport } from './report/report.ts'

/** Type identifiers that the in-toto attestation and DSSE (signing envelope) specifications prescribe. */
const STATEMENT = 'https://in-toto.io/Statement/v1'
const PREDICATE = 'https://in-toto.io/attestation/test-result/v0.1'
const PAYLOAD_TYPE = 'application/vnd.in-toto+json'

/** Builds an in-toto attestation with one test result per drill objective. An unknown result is a warning, never a pass. */
export function buildInTotoStatement(report: DrillReport, json: string): object {
  const objectivesWith = (met: boolean | null): readonly string[] =>
    report.objectives.filter(result => result.met === met).map(result => result.objective)
  const result = report.passed === null ? 'WARNED' : report.passed ? 'PASSED' : 'FAILED'
  const annotations = { ...pickDrillConditions(report), ...pickDrillComplianceFields(report) }
  return {
    _type: STATEMENT,
    subject: [
      { name: `${report.id}/report.json`, digest: { sha256: sha256Hex(json) } },
      { name: `${report.id}/journal.jsonl`, digest: { sha256: report.journal } },
    ],
    predicateType: PREDICATE,
    predicate: {
      result,
      configuration: [
        { name: 'drill', digest: { sha256: report.file }, annotations },
        { name: 'playbook', digest: { sha256: report.playbook } },
      ],
      passedTests: objectivesWith(true),
      warnedTests: objectivesWith(null),
      failedTests: objectivesWith(false),
    },
  }
}

export function signDsseEnvelope(statement: object, keyFile: string): string {
  const key = readPrivateKey(keyFile)
  const body = Buffer.from(JSON.stringify(statement))
  const preAuthEncoding = Buffer.concat([
    Buffer.from(`DSSEv1 ${PAYLOAD_TYPE.length} ${PAYLOAD_TYPE} ${body.length} `),
    body,
  ])
  const isEdwards = key.asymmetricKeyType === 'ed25519' || key.asymmetricKeyType === 'ed448'
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const sig = sign(isEdwards ? null : 'sha256', preAuthEncoding, key).toString('base64')
  const signatures = [{ keyid: sha256Hex(publicKey), sig }]
  const envelope = { payload: body.toString('base64'), payloadType: PAYLOAD_TYPE, signatures }
  return `${JSON.stringify(envelope, null, 1)}\n`
}

function readPrivateKey(file: string): KeyObject {
  try {
    return createPrivateKey(toUtf8(readFileSync(file)))
  } catch (error) {
    throw new CommandError(
      'usage',
      `${file} is not a readable private key in PEM format: ${error instanceof Error ? error.message : String(error)}`,
      'create a key with `openssl genpkey -algorithm ed25519 -out drill.pem`, or use --sign to sign with an SSH key',
    )
  }
}
