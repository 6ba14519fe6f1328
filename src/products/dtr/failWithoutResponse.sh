# Reports a failed storage request, and exits. It prints only DTR's error codes, as the response may contain secrets.
# shellcheck disable=SC2154
fail_without_response() {
  reasons=$(printf '%s' "$answer" | grep -oE '"code": *"[A-Z_]+"|InvalidAccessKeyId|SignatureDoesNotMatch|NoSuchBucket|AccessDenied' | sed 's/^"code": *//' | tr -d '"')
  echo "runbook: DTR answered the request for its storage settings with HTTP $code" $reasons "(the rest is not shown, because it can contain keys)" >&2
  exit 22
}
