name: shop
memory: 256Mi
instances: {min: 2, max: 100, requests: 50/s}
