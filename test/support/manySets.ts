import { createHash } from 'node:crypto'
import type { BackupSet } from '../../src/products/backupSets/backupSet.ts'

/** Lists the files of complete, hourly backup sets of a swarm, by their names in the store. Their archives are no real ones. */
export function listFilesOfBackups(
  count: number,
  volumes = ['orders', 'uploads'],
): ReadonlyMap<string, string> {
  return new Map(Array.from({ length: count }, (_, hour) => listFilesOfBackup(hour, volumes)).flat())
}

function listFilesOfBackup(hour: number, volumes: readonly string[]): readonly (readonly [string, string])[] {
  const keptAt = new Date(Date.UTC(2026, 0, 1, hour)).toISOString()
  const name = `${keptAt.slice(0, 19).replaceAll(/[-:]/g, '')}Z-0000`
  const data = volumes.map(
    key =>
      ({ name: `volume ${key}`, file: `volume-${key}.tar`, how: 'copy', host: 'm1', unit: 'files' }) as const,
  )
  const backupSet: BackupSet = {
    format: 'runbook.backup/1',
    set: name,
    cluster: 'shop',
    parts: ['papers', 'swarm'],
    versions: { engine: '26.1.5', ucp: '', dtr: '' },
    swarm: { host: 'm1', address: '198.51.100.11', clusterId: 'swarm' },
    ucp: { encrypted: false },
    data,
  }
  const kept = ['set.json', 'papers.tar', 'swarm.tar', ...data.map(({ file }) => file)].map(file => {
    const text = file === 'set.json' ? JSON.stringify(backupSet, null, 2) : `${name}/${file}`
    return { file, text, sha256: createHash('sha256').update(text).digest('hex') }
  })
  const records = kept.map(({ file, text, sha256 }) => ({
    file: `${file}.record.json`,
    text: JSON.stringify({ format: 'runbook.kept/1', bytes: text.length, sha256, host: 'm1', keptAt }),
  }))
  return [
    ...kept,
    ...records,
    { file: 'SHA256SUMS', text: kept.map(({ file, sha256 }) => `${sha256}  ${file}\n`).join('') },
    { file: 'assessment.json', text: JSON.stringify({ format: 'runbook.assessment/1', marks: [] }) },
  ].map(({ file, text }) => [`${name}/${file}`, text])
}
