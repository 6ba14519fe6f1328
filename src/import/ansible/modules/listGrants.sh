# Prints a GRANT statement for each privilege in $PRIV that the MySQL account does not have yet.
# shellcheck disable=SC2154
{ printf '%s\n' "SHOW GRANTS FOR $account" | sql 2>/dev/null; } | account=$account awk '
function name(word) { gsub(/^\140|\140$/, "", word); if (word == "*") return word; gsub(/\140\140?/, "\140\140", word); return "\140" word "\140" }
{ held[NR] = $0 }
END { for (count = split(ENVIRON["PRIV"], entries, "/"); count > 0; count--) {
  entry = entries[count]; gsub(/^[ \t\n]+|[ \t\n]+$/, "", entry)
  match(entry, /:[^:]*$/); privileges = substr(entry, RSTART + 1); entry = substr(entry, 1, RSTART - 1)
  object = match(entry, /[.][^.]*$/) ? name(substr(entry, 1, RSTART - 1)) "." name(substr(entry, RSTART + 1)) : name(entry)
  has = ","
  for (i in held) if (at = index(held[i], " ON " object " TO ")) has = has substr(held[i], 7, at - 7) (held[i] ~ /GRANT OPTION/ ? ",GRANT," : ",")
  gsub(/, /, ",", has); sub(/ALL PRIVILEGES|CREATE TABLESPACE/, "ALL", has)
  for (i = split(toupper(privileges), wanted, ", *"); i > 0; i--) {
    sub(/ PRIVILEGES/, "", wanted[i])
    if (wanted[i] == "USAGE" || index(has, "," wanted[i] ",") || wanted[i] != "GRANT" && index(has, ",ALL,")) continue
    print "GRANT " (wanted[i] == "GRANT" ? "GRANT OPTION" : wanted[i]) " ON " object " TO " ENVIRON["account"] ";"
  }
} }'
