# Prints the signed, non-secret part of the newest UCP licence in the swarm's configs, or `none=1`.
names=$(docker config ls --format '{{.Name}}') || exit
name=$(printf '%s\n' "$names" | grep -E '^com\.docker\.license(-[0-9]+)?$' | sort -t - -k 2n | tail -n 1)
[ -n "$name" ] || { echo none=1; echo end=1; exit 0; }
data=$(docker config inspect --format '{{json .Spec.Data}}' "$name") || exit
text=$(printf '%s' "$data" | tr -d '"' | base64 -d | tr -d '\n') || exit
case $text in
  eyJ*) echo "signed=$text" ;;
  *) printf '%s\n' "$text" | sed -n 's/.*"authorization": *"\([^"]*\)".*/signed=\1/p' ;;
esac
echo end=1
