# nginx with a server for each site. A site has `name` and `domain`, and either `root` (a folder) or `proxy` (a URL).
vars: { sites: , port: 80 }
steps:
  - name: Package
    package: { names: [nginx] }
  - name: Folder
    forEach: ${{ vars.sites.filter(site, has(site.root)) }}
    file: { path: "${{ item.root }}", state: directory }
  - name: Site
    forEach: ${{ vars.sites }}
    template:
      source: 'templates/nginx-${{ has(item.proxy) ? "proxy" : "static" }}.conf.liquid'
      path: /etc/nginx/conf.d/${{ item.name }}.conf
      variables: { site: "${{ item }}" }
  - name: Configuration is valid
    command: { argv: [/usr/sbin/nginx, -t] }
    onChange: [Site]
  - name: Service
    service: { name: nginx, state: reloaded }
    onChange: [Site]
  - name: Open port
    firewall: { ports: ["${{ vars.port }}"] }
