# `warn_of_changes NAME FOLDER SINCE` names the files that have changed since that time, or else the folders that have lost a file.
# tar reports only a file that changes while it is read, and so misses a database that changes between two of its files.
warn_of_changes() {
  entries=$(find "$2/" -newerct "@$3" -printf '%y./%P\0' 2>/dev/null | tr '\n\0' '?\n')
  [ -n "$entries" ] || return 0
  changed=$(printf '%s\n' "$entries" | sed -n 's/^[^d]//p' | sort)
  [ -n "$changed" ] || changed=$(printf '%s\n' "$entries" | sed 's/^d//' | sort)
  names=$(printf '%s\n' "$changed" | awk -v most=5 'NR <= most { printf "%s%s", (NR > 1 ? ", " : ""), $0 }
    END { if (NR > most) printf " and %d more", NR - most }')
  printf '%s\n' "warning[@CHANGED_DURING_COPY@] $1 changed during its copy: $names. A database in this copy may be corrupt. Add 'stop: true', or use 'dump'" >&2
  database=$(printf '%s\n' "$changed" |
    grep -E '/(pg_wal|pg_xlog|#innodb_redo)/|/(pg_control|ibdata1|ib_logfile[0-9]+|WiredTiger[^/]*|db)$|[.](db|sqlite3?|mdb|ibd|wal)$|-(wal|journal)$' | head -n 1)
  [ -z "$database" ] || printf '%s\n' "warning[@DATABASE_CHANGED@] the copy of $1 has a database that changed while it was copied: $database" >&2
}
