# The situations of knowingLess.ts. Each has the events of a life, and then the command whose plan is judged.
# The key says how that plan ends while all queries are answered: refused with this finding, or accepted.
RB0532: ['swarm-ha: set swarm.managers ["m1","m2","m4"]; apply --prune; lose-all-hosts; restore']
RB0534: ['swarm-ha: replace-disk m2; replace-disk m3; restore']
RB0539: ['swarm-ha: stop m1 docker; stop m2 docker; backup create']
RB0806: ['dtr-ha: wipe-replica d1; wipe-replica d2; wipe-replica d3; apply']
RB0809: ['swarm-ha: replace-disk m2; replace-disk m3; apply']
RB0858: ['dtr-ha: set storage.url "nfs://198.51.100.41/export/dtr"; apply']
RB0862:
  - 'swarm-ha: recover swarm-quorum-loss'
  - 'dtr-ha: stop-replica d1; recover dtr-majority-loss'
RB0863:
  - 'swarm-ha: stop m2 docker; stop m3 docker; recover swarm-quorum-loss'
  - 'dtr-ha: stop-replica d2; stop-replica d3; recover dtr-majority-loss'
RB0868: ['volumes: replace-disk m1; backup create']
RB0869: ['swarm-ha: set swarm.managers ["m1","m2","m4"]; days-pass 40; apply --prune']
RB0888:
  [
    'dtr-ha: set dtr.replicas [{"host":"d1"}]; follow-advice; set dtr.replicas [{"host":"d3"},{"host":"d4"},{"host":"d5"}]; apply',
  ]
RB0891: ['dtr-ha: wipe-replica d2; wipe-replica d3; apply']
RB1057: ['registry-ha: set storage.url "nfs://198.51.100.41/export/registry"; apply']
RB1120:
  - 'registry-ha: pause-uploads; lose-storage; collect'
  - 'registry-ha: pause-uploads; lose-storage; apply'
  - 'swarm-ha: lose-all-hosts; apply'
  - 'dtr-ha: lose-all-hosts; apply'
RB1210:
  ['swarm-ha: set swarm.managers ["m1"]; apply --prune; set swarm.managers ["m3","m4","m5"]; apply --prune']
RB1442:
  - 'volumes: set swarm.nodes.w1.availability "drain"; apply'
  - 'volumes: set stacks.store.variables.ORDERS_ON "node.hostname == w2"; apply'
RB1443:
  - 'volumes: replace-disk w1; apply'
  - 'volumes: replace-disk w1; recover worker-loss'
RB1445: ['volumes: replace-disk w2; backup create']
accepted:
  - 'swarm-ha: replace-disk m2; apply'
  - 'swarm-ha: replace-disk m2; replace-disk m3; recover swarm-quorum-loss'
  - 'swarm-ha: set swarm.workers ["w1"]; apply --prune'
  - 'swarm-ha: stop-engines; apply'
  - 'swarm-ha: lose-all-hosts; restore'
  - 'volumes: delete-volume w2 store_uploads; restore'
  - 'volumes: delete-volume w1 store_orders; repair'
  - 'volumes: set stacks.store.variables.TAG "17"; apply --prune'
  - 'volumes: days-pass 40; backup create'
  - 'registry-ha: replace-disk r2; apply --prune'
  - 'registry-ha: stop lb1 haproxy; repair'
  - 'registry-ha: pause-uploads; lose-storage; restore'
  - 'dtr-ha: stop-replica d1; apply --prune'
  - 'dtr-ha: wipe-replica d2; recover dtr-replica-loss'
  - 'dtr-ha: expire-certificates; backup create'
  - 'dtr-ha: replace-disk m1; replace-disk m2; replace-disk m3; restore'
  - 'dtr-ha: set dtr.replicas [{"host":"d1"},{"host":"d2"},{"host":"d3"},{"host":"d4"},{"host":"d5"}]; apply; stop-replica d1; days-pass 2; wipe-replica d3; wipe-replica d4; wipe-replica d5; recover dtr-majority-loss'
  - 'service: stop w1 chrony; set vars.server "1.pool.example.org"; apply'
  - 'database: replace-disk w1; apply'
  - 'database: stop w1 chrony; stop w2 chrony; stop w3 chrony; apply'
