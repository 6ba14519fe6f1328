# Checks whether DTR uses the given S3 access key, without printing any key. Prints 'none' if the keys cannot be compared.
# Stdin: the expected key on the first line, then a curl config with the login.
port=$1
IFS= read -r wanted || exit
answer=$(curl -sS -k -f --max-time 10 --config - "https://127.0.0.1:$port/api/v0/admin/settings/registry") || exit
has=$(printf '%s' "$answer" | tr -d '\n' | sed -n 's/.*"accesskey" *: *"\([^"]*\)".*/\1/p')
case $wanted$has in *[!A-Za-z0-9_./+=@:-]*) has= ;; esac
case $has in
  '') echo key=none ;;
  "$wanted") echo key=same ;;
  *) echo key=other ;;
esac
echo end=1
