# Small ordered steps on two hosts, for the sweep: they go to their host in one message.
runbook: 1
name: ordered
hosts:
  h1: { address: 198.51.100.11 }
  h2: { address: 198.51.100.12 }
steps:
  - { name: Folder, file: { path: /srv/a, state: directory, mode: '0750' } }
  - { name: Text, file: { path: /srv/a/text, content: "one\n", mode: '0640' } }
  - name: Made from it
    command: { shell: 'cat /srv/a/text > /srv/a/copy', creates: /srv/a/copy, timeoutSeconds: 10 }
  - name: Added to it once
    command:
      { shell: 'echo two >> /srv/a/copy', unless: { shell: 'grep -q two /srv/a/copy' }, timeoutSeconds: 10 }
  # Not declared short, so it is performed by itself, between two messages.
  - {
      name: By itself,
      command: { shell: 'echo three >> /srv/a/copy', unless: { shell: 'grep -q three /srv/a/copy' } },
    }
  - { name: With a secret, file: { path: /srv/a/secret, content: '${{ secret("env:TOKEN") }}' } }
  # No text, as a large file it is streamed, looked at and renamed.
  - { name: Copied, file: { path: /srv/a/blob, source: blob } }
  - { name: Last folder, file: { path: /srv/b, state: directory } }
