# The Compose file of the kind `volumes`. Each service has a volume, and a variable says where it may run.
version: '3.8'

services:
  db:
    image: postgres:${TAG}
    volumes: ['orders:/var/lib/postgresql/data']
    deploy:
      placement: { constraints: ['${ORDERS_ON}'] }

  files:
    image: nginx:1.27
    ports: ['8000:80']
    volumes: ['uploads:/usr/share/nginx/html']
    deploy:
      placement: { constraints: ['${UPLOADS_ON}'] }

volumes:
  orders:
  uploads:
