// Made from scripts/storedSchemas.ts by `npm run generate`. Do not edit.
interface Validate {
  (data: unknown): boolean
  errors?: readonly { instancePath: string; params?: { missingProperty?: string } }[] | null
}
export declare const record: Validate
export declare const fileRecord: Validate
export declare const backupSet: Validate
export declare const snapshot: Validate
export declare const assessment: Validate
export declare const damage: Validate
export declare const trials: Validate
export declare const lastRestore: Validate
export declare const takeover: Validate
export declare const takeovers: Validate
export declare const inUse: Validate
export declare const backupRecord: Validate
export declare const repositoryHealth: Validate
export declare const lossNote: Validate
export declare const release: Validate
export declare const serviceSpec: Validate
export declare const lease: Validate
export declare const leaseEnding: Validate
export declare const auditEntry: Validate
export declare const runPlan: Validate
export declare const runOrigin: Validate
export declare const runEvent: Validate
