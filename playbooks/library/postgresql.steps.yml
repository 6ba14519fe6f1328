# PostgreSQL with a nightly dump. A database has `name`, `owner` and `password`. It listens on localhost only.
vars: { databases: , dumpFolder: /var/backups/postgresql, dumpSchedule: 15 3 * * *, keepDays: 14 }
steps:
  - name: Packages
    package: { names: [postgresql, cron] }
  - name: Service
    service: { name: postgresql }
  - name: Database
    forEach: ${{ vars.databases }}
    steps:
      - name: Owner of
        retries: 3 # while the server starts
        command:
          user: postgres
          env: { PGPASSWORD: "${{ item.password }}" }
          argv: [psql, -qX, -v, ON_ERROR_STOP=1, -v, "owner=${{ item.owner }}"]
          stdin: |
            \set password `printenv PGPASSWORD`
            SELECT format('CREATE ROLE %I', :'owner') WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = :'owner') \gexec
            ALTER ROLE :"owner" LOGIN PASSWORD :'password';
          goal: { argv: [psql, -wX, -h, localhost, -U, "${{ item.owner }}", -c, SELECT 1, postgres] }
      - name: Create
        command:
          user: postgres
          argv: [createdb, --owner, "${{ item.owner }}", "${{ item.name }}"]
          goal: { argv: [psql, -X, -c, SELECT 1, "${{ item.name }}"] }
  - name: Dump folder
    file: { path: "${{ vars.dumpFolder }}", state: directory, owner: postgres, mode: '0700' }
  - name: Dump script
    template: { source: templates/postgresql-dump.liquid, path: /usr/local/bin/postgresql-dump, mode: '0755' }
  - name: Nightly dump
    cron: { name: postgresql-dump, schedule: "${{ vars.dumpSchedule }}", user: postgres, command: /usr/local/bin/postgresql-dump }
