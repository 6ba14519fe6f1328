services:
  web:
    image: nginx:1.27
    volumes: ['uploads:/usr/share/nginx/html']
  db:
    image: postgres:17
    volumes: ['orders:/var/lib/postgresql/data']
volumes:
  orders:
  uploads:
