# Loads a dump for a trial, in which a skipped statement is a failure.
try_part() {
  . ./load.sh
  [ -z "$complaints" ] || fail "the load of $part continued after errors: $complaints"
}
. ./trialPart.sh
