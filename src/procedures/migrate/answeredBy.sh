# Prints whether DTR or another registry answers at a URL. DTR is recognised by the word "Healthy" in `/_ping`.
# It asks three times, because during a switchover the URL may lead to either registry.
url=$1
for try in 1 2 3; do
  ping=$(curl -sk --max-time 4 -w ' %{http_code}' "$url/_ping")
  case $? in 126|127) exit 127 ;; esac
  case $ping in
    *'"Healthy"'*) echo DTR; continue ;;
    *' '[2-4][0-9][0-9]) ;;
    *) echo nobody; break ;;
  esac
  case $(curl -sk --max-time 4 -o /dev/null -w '%{http_code}' "$url/v2/") in
    200|401) echo another registry ;;
    *) echo nobody; break ;;
  esac
done
