// Holds a trial's copy against the live service. A backup's own count comes from the commands that made it, and shares their mistakes.
import { SERVERS } from './databases.ts'

/** Up to this age of a backup set, growth cannot explain why the live service has twice its data. */
const FRESH_SECONDS = 3600

const RECOGNIZED_SERVERS = Object.entries(SERVERS).filter(([, { files }]) => files.length > 0)

/** The constants by which scripts recognize a server from its arguments, or from the files in its volume. */
export const SERVER_CONSTANTS = {
  TEMPORARY_SERVERS: Object.values(SERVERS)
    .flatMap(({ temporaryServer }) => temporaryServer ?? [])
    .join('|'),
  SERVER_FILES: RECOGNIZED_SERVERS.flatMap(([name, { files }]) => files.map(file => `${name}=${file}`)).join(
    ' ',
  ),
  IS_FILE_OF_STRICT_SERVER: RECOGNIZED_SERVERS.filter(([, server]) => !server.allowsLiveCopy)
    .flatMap(([, { files }]) => files.map(file => `-name ${file}`))
    .join(' -o '),
}

/** Returns the variables of compareDatabase.sh and compareEmptyCopy.sh. @param backupTime in RFC 3339 format */
export function buildEnvToCompareRestoreWithLive(
  liveVolume: string,
  backupTime: string | undefined,
  mustDetectDatabaseType: boolean,
) {
  const rowCountCommandByType: Record<string, string> = Object.fromEntries(
    RECOGNIZED_SERVERS.map(([type, { commands }]) => [`COUNT_${type}`, commands.count] as const),
  )
  const backupSeconds = Math.floor(Date.parse(backupTime ?? '') / 1000)
  const expectSimilarRowCountUntil = Number.isNaN(backupSeconds) ? 0 : backupSeconds + FRESH_SECONDS
  return {
    LIVE: liveVolume,
    FRESH_UNTIL: String(expectSimilarRowCountUntil),
    ...(mustDetectDatabaseType && rowCountCommandByType),
  }
}
