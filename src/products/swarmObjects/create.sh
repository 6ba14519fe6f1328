# Creates a service, network or config from the spec on standard input. Any other text there says why it is left out.
# A refusal is only a warning, so that the restore goes on.
kind=$1 name=$2
. ../stacks/api.sh
spec=$(cat) || exit
case $spec in
'') exit 0 ;;
'{'*) answer=$(printf %s "$spec" | api --header 'Content-Type: application/json' --data-binary @- "http://localhost/${kind}s/create") || exit ;;
*) answer=$spec ;;
esac
case $answer in
'{"I'[Dd]'"'*) echo "Created $kind $name" ;;
*) echo "warning[@NOT_BACK@] $kind $name was not created: $answer" >&2 ;;
esac
