import { createHash, createPrivateKey, createPublicKey, type KeyObject, sign } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { recordsOf } from '../plan/drill.ts'
import { toUtf8 } from '../plan/encoding.ts'
import { Quit } from '../workflow/terminal/exit.ts'
import type { DrillReport } from './report/report.ts'

/** What is signed and how it is packed [github.com/in-toto/attestation, github.com/secure-systems-lab/dsse]. */
const STATEMENT = 'https://in-toto.io/Statement/v1'
const PREDICATE = 'https://in-toto.io/attestation/test-result/v0.1'
const PAYLOAD_TYPE = 'application/vnd.in-toto+json'

/** A drill as a test result: its objectives are the tests. One that could not be told is a warning, never a pass. */
export function statementOf(report: DrillReport, json: string): object {
  const named = (met: boolean | null): readonly string[] =>
    report.objectives.filter(one => one.met === met).map(one => one.objective)
  const result = report.passed === null ? 'WARNED' : report.passed ? 'PASSED' : 'FAILED'
  const records = recordsOf(report)
  return {
    _type: STATEMENT,
    subject: [
      {
        name: `${report.id}/report.json`,
        digest: { sha256: createHash('sha256').update(json).digest('hex') },
      },
      { name: `${report.id}/journal.jsonl`, digest: { sha256: report.journal } },
    ],
    predicateType: PREDICATE,
    predicate: {
      result,
      configuration: [
        {
          name: 'drill',
          digest: { sha256: report.file },
          ...(Object.keys(records).length > 0 && { annotations: records }),
        },
        { name: 'playbook', digest: { sha256: report.playbook } },
      ],
      passedTests: named(true),
      warnedTests: named(null),
      failedTests: named(false),
    },
  }
}

/** The statement in an envelope, signed with a private key in PEM. @throws Quit when that is none */
export function envelopeOf(statement: object, keyFile: string): string {
  const key = keyIn(keyFile)
  const body = Buffer.from(JSON.stringify(statement))
  const signed = Buffer.concat([
    Buffer.from(`DSSEv1 ${PAYLOAD_TYPE.length} ${PAYLOAD_TYPE} ${body.length} `),
    body,
  ])
  const isEdwards = key.asymmetricKeyType === 'ed25519' || key.asymmetricKeyType === 'ed448'
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const envelope = {
    payload: body.toString('base64'),
    payloadType: PAYLOAD_TYPE,
    signatures: [
      {
        keyid: createHash('sha256').update(publicKey).digest('hex'),
        sig: sign(isEdwards ? null : 'sha256', signed, key).toString('base64'),
      },
    ],
  }
  return `${JSON.stringify(envelope, null, 1)}\n`
}

function keyIn(file: string): KeyObject {
  try {
    return createPrivateKey(toUtf8(readFileSync(file)))
  } catch (error) {
    throw new Quit(
      'usage',
      `${file} is no private key in PEM that can be read: ${error instanceof Error ? error.message : String(error)}`,
      'openssl genpkey -algorithm ed25519 -out drill.pem makes one; SSH keys sign with --sign',
    )
  }
}
