# Runs a command if all units are active. Prints the end of its output, then a line with the units' state and the exit code.
# The three arguments between the command and the units describe the question to simulated hosts.
command=$1; shift 4
for unit do
  state=$(systemctl show --property=LoadState,ActiveState "$unit") || exit
  case $state in
  *=not-found*) echo absent; exit ;;
  *=active* | *=reloading*) ;;
  *=activating*) echo starting; exit ;;
  *) echo stopped; exit ;;
  esac
done
{ timeout -k 1 @COMMAND_TIMEOUT_SECONDS@ sh -c "$command" </dev/null; printf '\nrunning %s\n' $?; } 2>&1 | tail -c 8000
