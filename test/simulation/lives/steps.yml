# yaml-language-server: $schema=../../schemas/playbook.schema.json
# The playbook of own steps that lives are played with.
runbook: 1
name: steps

hosts:
  w1: { address: 198.51.100.31, roles: [app] }
  w2: { address: 198.51.100.32, roles: [app] }
  w3: { address: 198.51.100.33, roles: [app] }

vars: { release: 1, server: 0.pool.example.org, swappiness: 10, users: [ann], motd: Welcome }

steps:
  - name: Chrony
    package: { names: [chrony] }
  - name: Its server
    file: { path: /etc/chrony/chrony.conf, content: "server ${{ vars.server }}\n" }
  - name: Time service
    service: { name: chrony, state: restarted }
    onChange: [Its server]
  - name: Swapping
    sysctl: { name: vm.swappiness, value: '${{ vars.swappiness }}' }
  - name: Account
    forEach: ${{ vars.users }}
    user: { name: '${{ item }}' }
  - name: Greeting
    file: { path: /etc/motd, content: "${{ vars.motd }}\n" }
  - name: Password
    hosts: [app]
    file: { path: /etc/app/password, content: '${{ secret("env:APP_PASSWORD") }}', mode: '0600' }
  - name: Release
    hosts: [app]
    file: { path: /etc/app/release, content: "${{ vars.release }}\n" }
  - name: Load the release
    hosts: [app]
    command: { argv: [cp, /etc/app/release, /etc/app/loaded] }
    onChange: [Release]
  - name: Migrate once
    hosts: [w1]
    command:
      shell: touch /etc/app/migrated-${{ vars.release }}
      creates: /etc/app/migrated-${{ vars.release }}
