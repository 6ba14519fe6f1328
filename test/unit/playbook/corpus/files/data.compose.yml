version: '3.8'
services:
  db: { image: 'postgres:17', volumes: ['orders:/data'] }
volumes: { orders: {} }
