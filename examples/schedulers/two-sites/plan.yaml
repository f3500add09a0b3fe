datacenters:
  fra: { nodes: 3 }
  ams: { nodes: 4 }
metrics:
  web.demand: !Load { base: 590, peak: 590 }
  web.foreign: !Constant { value: 1 }
  web.running: !Instances { role: web, daemon: web, delay: 5s }
events:
- !Load { at: 5m, for: 10m, datacenter: fra, factor: 2.7 }
- !Site { at: 90m, for: 10m, datacenter: ams }
