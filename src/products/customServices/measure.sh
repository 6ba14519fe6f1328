# Follows functions.sh. Notes 'healthy', 'empty' or the member's position. A starting member may come up by itself.
# shellcheck disable=SC2154
healthy_command=$1 position_command=$2 identity_command=$3
file="@POSITION_FILE@"
rm -f "$file"
leaves_state activating "$units"
if systemctl is-active --quiet $units && timeout -k 1 @COMMAND_TIMEOUT_SECONDS@ sh -c "$healthy_command" </dev/null >/dev/null 2>&1; then position=healthy
else
  stop_units
  position=$(run "$position_command" </dev/null) || fail "the 'position' command of $name failed, so no member was started"
  position=$(printf %s "$position" | tr -d ' \t\r\n')
  case $position in
  '') position=empty
    id=$(timeout -k 1 @COMMAND_TIMEOUT_SECONDS@ sh -c "$identity_command" </dev/null 2>/dev/null) || id=
    [ -z "$id" ] || fail "the 'position' command of $name prints nothing, although 'identity' shows that this member has data" ;;
  *[!0-9]* | ???????????????????*) fail "the 'position' command of $name must print nothing, or a whole number of at most 18 digits" ;;
  esac
fi
systemctl daemon-reload; systemctl reset-failed $units 2>/dev/null
printf %s "$position" >"$file" && echo "position of $name: $position"
