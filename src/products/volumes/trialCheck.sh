# Counts a trial's loaded data, checks its integrity, and compares it with the live service.
integrity_check=${12}
try_part() {
  . ./check.sh
  measure "$archive"
  [ -z "$integrity_check" ] || run_inside "$integrity_check" </dev/null >"$archive.said" 2>&1 || fail "$part fails its integrity check: $(quote_errors <"$archive.said")"
  . ./compareDatabase.sh
  compare_database "$part"
  pass
}
. ./trialPart.sh
