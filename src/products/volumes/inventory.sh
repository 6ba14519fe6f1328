# The inventory of a database server has a line `ITEM ROWS CHECKSUM STAMP` for each thing in it, with tabs. A later line replaces an earlier one.
# - ITEM is a kind and a name, such as `table shop.orders`. `login WHO` says that a login works over TCP, and `password` that one is wanted.
# - ROWS is a number, empty, or `?` if the item could not be read. CHECKSUM may be empty.
# - STAMP is anything that a write changes, or `busy`. It is `derived` if a load computes the content anew.
# A line `omitted ITEM REASON` names what no dump has, and `note TEXT` what somebody must do after a restore.
# A line `refused VARIABLE` names a password of the service that the server refuses. It is not stored, since a copy is asked itself.
#
# The inventory follows the dump in its file, as comments. So it is encrypted and verified with the dump, and is in no log.
# Its last line gives its size. In there, STAMP is `busy` for what changed during the dump, and empty otherwise.
inventory_end='runbook-inventory/1'
# `merge_inventories BEFORE AFTER` prints what was there both before and after the dump, with the lesser number of rows.
merge_inventories() {
  printf '%s\n=\n%s\n' "$1" "$2" | LC_ALL=C awk -F '\t' -v OFS='\t' '
    !NF || $1 == "refused" { next }
    $0 == "=" { isAfter = 1; next }
    $1 == "omitted" || $1 == "note" { if (isAfter) print; next }
    !isAfter { before[$1] = $0; next }
    $1 in before { if (!($1 in after)) items[++count] = $1; after[$1] = $0 }
    END {
      for (item in after) if (before[item] != after[item] || after[item] ~ /\tbusy$/) isBusy[item] = isServerBusy = 1
      for (i = 1; i <= count; i++) {
        split(before[items[i]], first); split(after[items[i]], last)
        rows = first[2] == "?" || (last[2] != "?" && first[2] + 0 < last[2] + 0) ? first[2] : last[2]
        print items[i], rows, last[3], items[i] in isBusy || (isServerBusy && last[4] == "derived") ? "busy" : ""
      }
    }'
}
# `append_inventory COMMENT_MARK LINES` prints the lines in the form in which they follow a dump.
append_inventory() {
  lines=$(printf '%s\n' "$2" | LC_ALL=C sed "s/^/$1 /") last_words="$1 $inventory_end "
  printf '%s\n%s%012d\n' "$lines" "$last_words" $(($(printf '%s\n%s%012d\n' "$lines" "$last_words" 0 | wc -c)))
}
# `extract_inventory ARCHIVE` copies its inventory to the file ARCHIVE.inventory, which is empty for a dump of an earlier version.
extract_inventory() {
  bytes=$(tail -c 40 "$1" | tr -d '\0' | LC_ALL=C sed -n "\$ s|.* $inventory_end 0*\([0-9]\{1,9\}\)\$|\1|p")
  (umask 077 && tail -c "${bytes:-0}" "$1" >"$1.inventory")
}
read_inventory() { LC_ALL=C sed '$d; s/^[^ ]* //' "$1.inventory"; }
# Joins the first three lines of its input, and says how many more there are.
summarize() { awk 'NF && ++count <= 3 { text = text (count > 1 ? "; " : "") substr($0, 1, 200) } END { printf "%s%s", text, (count > 3 ? "; and " count - 3 " more" : "") }'; }
# `warn_of_refused_logins PART LINES` also sets `$refused` to their variables.
warn_of_refused_logins() {
  refused=$(printf '%s\n' "$2" | sed -n 's/^refused\t//p' | summarize)
  [ -z "$refused" ] || echo "warning[@LOGIN_REFUSED@] the server of $1 refuses the service's $refused. Clients with that password cannot log in. Give the account that password, and make a new backup" >&2
}
